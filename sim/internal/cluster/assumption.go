package cluster

import (
	"slices"

	"ticketing/client/wire"
	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/sim/clock"
	"ticketing/sim/server"
)

// An AssumptionFault makes the server deliberately violate one of the assumptions in client/PROTOCOL.md. The checkers
// must detect the violation and must not blame the client.
type AssumptionFault uint8

// The faults, each with the ID of the assumption that it violates.
const (
	NoAssumptionFault  AssumptionFault = iota
	TokenFromBackup                    // a-token: a new leader restores a backup and reuses tokens
	LeaseEndsEarly                     // a-lease: the leader's clock jumps ahead
	LeaseNeverEnds                     // a-lease: a lease never expires
	GrantByOldLeader                   // a-lease: a deposed leader still grants locks (split brain)
	GrantsLost                         // a-lease: a new leader does not know committed grants
	GrantAfterDenial                   // a-final: an acquire is queued although it was answered T or B
	DenialTooEarly                     // a-final: T is sent before the wait has elapsed
	HeldGrantNotFound                  // a-final: the release of a held lock gets N and has no effect
	DenialByOldLeader                  // a-final: a deposed leader sends T for acquires that remain queued
	UnfinishedExecuted                 // a-line: a truncated request is executed
)

// violates draws whether fault f strikes now. It returns false unless f is the fault of this run. Ask only where
// the fault is sure to take effect: a sweep counts these runs, and the checker must catch every one.
func (s *servers) violates(f AssumptionFault) bool {
	p := &s.p.Server
	return p.AssumptionFault == f && s.fault(fault.BrokenAssumption, p.ViolateProb)
}

// tokensLost may draw how many tokens a new leader has forgotten, and so uses again (TokenFromBackup).
func (s *servers) tokensLost() uint64 {
	if s.server.Changes > 1 && s.server.Token > s.p.Server.FirstToken && s.violates(TokenFromBackup) {
		return 1 + uint64(s.choose("assumption.backup", s.recentTokens()))
	}
	return 0
}

// recentTokens returns how many of the latest tokens a fault may reuse, at most 8.
func (s *servers) recentTokens() int {
	step := s.p.Server.TokenStep
	return int(min((s.server.Token-s.p.Server.FirstToken+step)/(1+step), 8))
}

// loseGrants may free locks before their leases expire (GrantsLost).
func (s *servers) loseGrants(n int16) {
	for key := range s.server.Locks {
		if s.leaseRuns(s.server.Locks[key]) && s.violates(GrantsLost) {
			s.server.Free(n, int32(key), false)
		}
	}
}

// leaseRuns reports whether ending l now would violate a-lease. The last tenth of the lease covers any clock drift.
func (s *servers) leaseRuns(l server.Lock) bool {
	return l.Held && s.queue.Now()-l.Began < clock.Time(l.Lease)*clock.Millisecond*9/10
}

// jumpLeaderClock may advance the leader's clock to the end of a lease (LeaseEndsEarly).
func (s *servers) jumpLeaderClock() {
	n := s.server.Leader
	if n < 0 || s.p.Server.AssumptionFault != LeaseEndsEarly {
		return
	}
	key := slices.IndexFunc(s.server.Locks, s.leaseRuns)
	if key < 0 || !s.violates(LeaseEndsEarly) {
		return
	}

	now, leader := s.queue.Now(), &s.server.Nodes[n].Clock
	by := s.server.Locks[key].Ends - leader.Local(now)
	leader.Jump(now, by)
	s.begin(trace.ClockJumped, n).Jump = by
	s.emit()
	s.server.ExpireAll(now)
	s.armTimer()
}

// queueDenied may queue an acquire that has just been denied (GrantAfterDenial).
func (s *servers) queueDenied(key int32, owner uint64, lease uint32, reply server.ReplyTo) {
	if l := &s.server.Locks[key]; !l.Held || len(l.Queue) >= s.p.Server.QueueMax || !s.violates(GrantAfterDenial) {
		return
	}
	s.server.Enqueue(&server.Waiter{Key: key, Owner: owner, Lease: lease, Reply: reply, Ends: clock.Never})
}

// denyAsOldLeader may make leaders that n has deposed send T for queued acquires (DenialByOldLeader).
func (s *servers) denyAsOldLeader(n int16) {
	if s.p.Server.AssumptionFault != DenialByOldLeader {
		return
	}
	for w := range s.server.Waiters {
		v := &s.server.Sessions[w.Reply.Conn]
		connected := v.Open && v.Incarnation == w.Reply.Incarnation
		deposed := v.Node != n && s.server.Nodes[v.Node].Leads
		if connected && deposed && !s.paused.node(v.Node) && s.violates(DenialByOldLeader) {
			s.server.Deny(v.Node, wire.OpTimedOut, w.Key, w.Owner, w.Reply)
		}
	}
}

// grantAsOldLeader may make the deposed leader n grant its oldest proposal (GrantByOldLeader). It reports whether it
// did.
func (s *servers) grantAsOldLeader(n int16) bool {
	p := s.server.Nodes[n].Proposals[0]
	if p.Op != wire.OpAcquire || p.Refuse || !s.violates(GrantByOldLeader) {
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
	if s.p.Server.AssumptionFault != UnfinishedExecuted || !s.server.Nodes[v.Node].Leads {
		return
	}

	r := &s.parsed
	s.scratch = append(append(s.scratch[:0], partial...), s.dialect.lastByte(s.p.Keys[0]))
	n, err := s.dialect.parseRequest(v.Read, s.scratch, r)
	if err != nil || n != len(s.scratch) || s.keyOf(r.Key) < 0 || !s.violates(UnfinishedExecuted) {
		return
	}

	e := s.beginRequest(c, r)
	e.Unfinished = true
	s.emit()
	s.server.Propose(c, int32(e.Key), r)
}
