package cluster

import (
	"slices"

	"ticketing/client/wire"
	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/sim/clock"
	"ticketing/sim/server"
)

// With the faults in this file, the server breaks an assumption of client/PROTOCOL.md on purpose. A run in which the
// invariants miss such a fault is an internal error. So each is injected only where it is sure to break its assumption,
// whatever the client does next.

// selfTest is what the servers remember of these faults. No scope has them.
type selfTest struct {
	lastToken uint64 // of the latest grant
	queued    bool   // an acquire is in a queue although it was denied (GrantAfterDenial)
	owner     uint64 // of that acquire
}

// tokensLost may draw how many tokens a new leader has forgotten, and so uses again (TokenFromBackup).
func (s *servers) tokensLost() uint64 {
	// A forged reply makes the server skip tokens, and to use one of those would break nothing.
	if s.server.Changes < 2 || s.server.Token == s.p.Server.FirstToken || s.server.Token != s.selfTest.lastToken {
		return 0
	}
	if !s.strikes(fault.TokenFromBackup, nowhere) {
		return 0
	}
	return 1 + uint64(s.choose("assumption.backup", s.recentTokens()))
}

// recentTokens returns how many of the latest tokens a fault may reuse, at most 8.
func (s *servers) recentTokens() int {
	step := s.p.Server.TokenStep
	return int(min((s.server.Token-s.p.Server.FirstToken+step)/(1+step), 8))
}

// loseGrants may free locks before their leases expire (GrantsLost).
func (s *servers) loseGrants(n int16) {
	for key := range s.server.Locks {
		if s.leaseRuns(s.server.Locks[key]) && s.strikes(fault.GrantsLost, nowhere) {
			s.server.Free(n, int32(key), false)
		}
	}
}

// leaseRuns reports whether ending l now would violate a-lease. The last tenth of the lease covers any clock drift.
func (s *servers) leaseRuns(l server.Lock) bool {
	return l.Held && s.queue.Now()-l.Began < clock.Time(l.Lease)*clock.Millisecond*9/10
}

// jumpLeaderClock advances the leader's clock to the end of a lease (LeaseEndsEarly).
func (s *servers) jumpLeaderClock() {
	n := s.server.Leader
	key := slices.IndexFunc(s.server.Locks, s.leaseRuns)
	if n < 0 || key < 0 {
		return
	}

	now, leader := s.queue.Now(), &s.server.Nodes[n].Clock
	by := s.server.Locks[key].Ends - leader.Local(now)
	leader.Jump(now, by)
	s.begin(trace.ClockJumped, n).Jump = by
	s.inject(fault.LeaseEndsEarly)
	s.server.ExpireAll(now)
	s.armTimer()
}

// queueDenied may queue an acquire that has just been denied (GrantAfterDenial). The acquire can still be lost with its
// connection or its leader, so the fault is injected only when it is granted; see noteGrant.
func (s *servers) queueDenied(key int32, owner uint64, lease uint32, reply server.ReplyTo) {
	l := &s.server.Locks[key]
	wouldWait := l.Held && len(l.Queue) < s.p.Server.QueueMax
	if s.selfTest.queued || !wouldWait || !s.draws(fault.GrantAfterDenial) {
		return
	}
	s.selfTest.queued, s.selfTest.owner = true, owner
	s.server.Enqueue(&server.Waiter{Key: key, Owner: owner, Lease: lease, Reply: reply, Ends: clock.Never})
}

// noteGrant applies to every grant, before its event.
func (s *servers) noteGrant(e *server.Event) {
	s.selfTest.lastToken = e.Token
	if s.selfTest.queued && s.selfTest.owner == e.Owner {
		s.selfTest.queued = false
		s.injectAt(fault.GrantAfterDenial, atNode(e.Node))
	}
}

// LeaseTime returns lease, unless the fault LeaseNeverEnds strikes.
func (s *servers) LeaseTime(_ uint64, lease clock.Time) clock.Time {
	if s.strikes(fault.LeaseNeverEnds, nowhere) {
		return clock.Never
	}
	return lease
}

// ignoreRelease discards the oldest proposal of node n if that is the release of a lease that never ends, and reports
// whether it did. A release in time would hide the fault.
func (s *servers) ignoreRelease(n int16) bool {
	p := &s.server.Nodes[n].Proposals[0]
	if p.Op != wire.OpRelease || p.Key == server.NoKey {
		return false
	}
	if l := &s.server.Locks[p.Key]; !l.Held || l.Token != p.Token || l.Ends != clock.Never {
		return false
	}
	s.server.TakeProposal(n)
	return true
}

// denyAsOldLeader may make leaders that n has deposed send T for queued acquires (DenialByOldLeader).
func (s *servers) denyAsOldLeader(n int16) {
	if !s.enabled(fault.DenialByOldLeader) {
		return
	}
	for w := range s.server.Waiters {
		v := &s.server.Sessions[w.Reply.Conn]
		connected := v.Open && v.Incarnation == w.Reply.Incarnation
		deposed := v.Node != n && s.server.Nodes[v.Node].Leads
		if connected && deposed && !s.paused.node(v.Node) && s.strikes(fault.DenialByOldLeader, nowhere) {
			s.server.Deny(v.Node, wire.OpTimedOut, w.Key, w.Owner, w.Reply)
		}
	}
}

// grantAsOldLeader may make the deposed leader n grant its oldest proposal (GrantByOldLeader). It reports whether it
// did.
func (s *servers) grantAsOldLeader(n int16) bool {
	p := s.server.Nodes[n].Proposals[0]
	if p.Op != wire.OpAcquire || p.Refuse || !s.strikes(fault.GrantByOldLeader, nowhere) {
		return false
	}

	s.server.TakeProposal(n)
	s.server.Token++
	s.committed(&server.Event{Kind: server.EventGranted, Node: n, Key: p.Key, Owner: p.Owner,
		Token: s.server.Token, Lease: p.Lease})
	s.server.Reply(n, p.Reply, p.Key, wire.Message{Op: wire.OpGranted, Owner: p.Owner, Token: s.server.Token})
	return true
}

// executeUnfinished may execute a frame that was cut off when connection c ended, if it parses as a request
// (UnfinishedExecuted).
func (s *servers) executeUnfinished(c int32, partial []byte) {
	v := &s.server.Sessions[c]
	if !s.enabled(fault.UnfinishedExecuted) || !s.server.Nodes[v.Node].Leads {
		return
	}

	r := &s.parsed
	s.scratch = append(append(s.scratch[:0], partial...), s.dialect.lastByte(s.p.Keys[0]))
	n, err := s.dialect.parseRequest(v.Read, s.scratch, r)
	if err != nil || n != len(s.scratch) || s.keyOf(r.Key) < 0 || !s.strikes(fault.UnfinishedExecuted, nowhere) {
		return
	}

	e := s.beginRequest(c, r)
	e.Unfinished = true
	s.emit()
	s.server.Propose(c, int32(e.Key), r)
}
