package cluster

import (
	"slices"

	"ticketing/client/wire"
	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/sim/engine/clock"
	"ticketing/sim/engine/server"
)

// This file has the faults of the self-test, with which the server breaks an assumption of client/PROTOCOL.md on
// purpose. They are on only in scenarios of their own, so in any other run the functions here change nothing. The
// assumptions are:
//
//   - a-token: tokens strictly increase and are never reused.
//   - a-lease: every lease expires eventually, and never early.
//   - a-final: the replies T, B and N are final, and T does not come before the wait is over.
//   - a-line: an incomplete frame is never executed.
//
// A run in which the invariants miss such a fault is an internal error. So each is injected only where it is sure to
// break its assumption, whatever the client does next.

// selfTest is what the servers remember for the faults of the self-test. No scope has these faults.
type selfTest struct {
	lastToken    uint64 // the token of the latest grant
	deniedQueued bool   // an acquire has been put in a queue although it was denied (GrantAfterDenial)
	deniedOwner  uint64 // the owner of the acquire that was denied and queued
}

// drawLostTokens returns by how much the leader sets the token counter back before a grant, as if it had restored the
// counter from a stale backup (TokenFromBackup, which breaks a-token). With 1, the latest token is granted again. It
// returns 0 if the fault does not strike.
func (s *servers) drawLostTokens() uint64 {
	if s.server.Changes < 2 { // Changes counts the elections, and the first leader has no backup to restore.
		return 0
	}
	if s.server.Token == s.p.Server.FirstToken { // No token has been granted yet.
		return 0
	}
	if s.server.Token != s.selfTest.lastToken {
		// A forged reply has moved the counter past the latest grant. Going back from there could end at a token that
		// is still higher than all that were granted, which would break nothing.
		return 0
	}
	if !s.strikes(fault.TokenFromBackup, nowhere) {
		return 0
	}
	return 1 + uint64(s.choose("assumption.backup", s.recentTokens()))
}

// recentTokens returns among how many of the latest tokens a fault may choose one to use again: as many as there have
// been grants, but at most 8. That keeps the choice above FirstToken.
//
// The number of grants is estimated from the counter, which each grant advances by 1+TokenStep. Random gaps and forged
// replies advance it further, so the token that a fault chooses may be one that was skipped.
func (s *servers) recentTokens() int {
	perGrant := 1 + s.p.Server.TokenStep
	advanced := s.server.Token - s.p.Server.FirstToken
	grants := (advanced + perGrant - 1) / perGrant
	return int(min(grants, 8))
}

// maybeLoseGrants may make node n, which is becoming the leader, free locks before their leases expire (GrantsLost,
// which breaks a-lease).
func (s *servers) maybeLoseGrants(n int16) {
	for key := range s.server.Locks {
		if s.leaseSurelyRuns(s.server.Locks[key]) && s.strikes(fault.GrantsLost, nowhere) {
			s.server.Free(n, int32(key), false)
		}
	}
}

// leaseSurelyRuns reports whether l is held with so much of its lease left that to end it now would break a-lease. The
// last tenth of the lease does not count, because clock drift could explain an end that is only slightly early.
func (s *servers) leaseSurelyRuns(l server.Lock) bool {
	return l.Held && s.queue.Now()-l.Began < clock.Time(l.Lease)*clock.Millisecond*9/10
}

// jumpLeaderClock advances the leader's clock to the end of a running lease, which therefore expires at once
// (LeaseEndsEarly, which breaks a-lease). It does nothing if there is no leader or no such lease.
func (s *servers) jumpLeaderClock() {
	n := s.server.Leader
	key := slices.IndexFunc(s.server.Locks, s.leaseSurelyRuns)
	if n < 0 || key < 0 {
		return
	}

	now := s.queue.Now()
	leaderClock := &s.server.Nodes[n].Clock
	by := s.server.Locks[key].Ends - leaderClock.Local(now)
	leaderClock.Jump(now, by)
	s.begin(trace.ClockJumped, n).Jump = by
	s.inject(fault.LeaseEndsEarly)
	s.server.ExpireAll(now)
	s.armTimer()
}

// maybeQueueDenied may put an acquire that has just been denied in the queue of its lock, so that it is granted later
// (GrantAfterDenial, which breaks a-final). It does so for one acquire at a time.
//
// The acquire can still be lost with its connection or its leader, and then no assumption is broken. So the fault is
// only drawn here, and noteGrant injects it when the acquire is granted.
func (s *servers) maybeQueueDenied(key int32, owner uint64, lease uint32, reply server.ReplyTo) {
	l := &s.server.Locks[key]
	canWait := l.Held && len(l.Queue) < s.p.Server.QueueMax
	if s.selfTest.deniedQueued || !canWait {
		return
	}
	if !s.draws(fault.GrantAfterDenial) {
		return
	}

	s.selfTest.deniedQueued = true
	s.selfTest.deniedOwner = owner
	s.server.Enqueue(&server.Waiter{Key: key, Owner: owner, Lease: lease, Reply: reply, Ends: clock.Never})
}

// noteGrant remembers the token of a grant. If the grant goes to the acquire that maybeQueueDenied has queued, it also
// injects GrantAfterDenial. It must be called before the event of the grant is emitted, so that the fault precedes its
// effect in the trace.
func (s *servers) noteGrant(e *server.Event) {
	s.selfTest.lastToken = e.Token
	if s.selfTest.deniedQueued && s.selfTest.deniedOwner == e.Owner {
		s.selfTest.deniedQueued = false
		s.injectAt(fault.GrantAfterDenial, atNode(e.Node))
	}
}

// LeaseTime tells the server how long a grant really lasts. That is the lease that was asked for, unless the fault
// LeaseNeverEnds strikes, which breaks a-lease.
func (s *servers) LeaseTime(_ uint64, lease clock.Time) clock.Time {
	if s.strikes(fault.LeaseNeverEnds, nowhere) {
		return clock.Never
	}
	return lease
}

// maybeIgnoreRelease discards the oldest proposal of node n if it is the release of a grant that LeaseNeverEnds has
// struck, and reports whether it did. If the lock were released in time, nothing would show that its lease is endless.
func (s *servers) maybeIgnoreRelease(n int16) (ignored bool) {
	p := &s.server.Nodes[n].Proposals[0]
	if p.Op != wire.OpRelease || p.Key == server.NoKey { // A release that names no lock is a leader check.
		return false
	}
	l := &s.server.Locks[p.Key]
	if !l.Held || l.Token != p.Token || l.Ends != clock.Never {
		return false
	}
	s.server.TakeProposal(n)
	return true
}

// maybeDenyAsOldLeader is called when newLeader has been elected. It may make a deposed leader answer T to acquires
// that reached the queue through it (DenialByOldLeader). That breaks a-final, because their waits are not over, and
// the new leader can still grant them.
func (s *servers) maybeDenyAsOldLeader(newLeader int16) {
	if !s.enabled(fault.DenialByOldLeader) {
		return
	}
	for w := range s.server.Waiters {
		session := &s.server.Sessions[w.Reply.Conn]
		if !session.Open || session.Incarnation != w.Reply.Incarnation { // The connection of the acquire has ended.
			continue
		}
		node := session.Node
		deposed := node != newLeader && s.server.Nodes[node].Leads
		if !deposed || s.paused.hasNode(node) {
			continue
		}
		if s.strikes(fault.DenialByOldLeader, nowhere) {
			s.server.Deny(node, wire.OpTimedOut, w.Key, w.Owner, w.Reply)
		}
	}
}

// maybeGrantAsOldLeader may make the deposed leader n grant its oldest proposal, and reports whether it did
// (GrantByOldLeader). The committed state does not record the grant, so the real leader can give the lock to another
// while the lease runs, which breaks a-lease.
func (s *servers) maybeGrantAsOldLeader(n int16) (granted bool) {
	p := s.server.Nodes[n].Proposals[0]
	if p.Op != wire.OpAcquire {
		return false
	}
	if p.Refuse { // The node was full when the acquire arrived, so even as the leader it would answer B.
		return false
	}
	if !s.strikes(fault.GrantByOldLeader, nowhere) {
		return false
	}

	s.server.TakeProposal(n)
	s.server.Token++
	s.emitLockEvent(&server.Event{Kind: server.EventGranted, Node: n, Key: p.Key, Owner: p.Owner,
		Token: s.server.Token, Lease: p.Lease})
	s.server.Reply(n, p.Reply, p.Key, wire.Message{Op: wire.OpGranted, Owner: p.Owner, Token: s.server.Token})
	return true
}

// maybeExecuteUnfinished may execute the partial frame that was left when connection c ended (UnfinishedExecuted, which
// breaks a-line). It can do so only if one more byte turns the frame into a request for a key of the workload.
func (s *servers) maybeExecuteUnfinished(c int32, partial []byte) {
	session := &s.server.Sessions[c]
	if !s.enabled(fault.UnfinishedExecuted) || !s.server.Nodes[session.Node].Leads {
		return
	}

	// On wire 0.3 the missing byte is a line feed. On wire 0.4 a request ends with its key, and the node guesses that
	// this is the first key of the workload.
	s.scratch = append(s.scratch[:0], partial...)
	s.scratch = append(s.scratch, s.dialect.lastByte(s.p.Keys[0]))
	request := &s.parsed
	n, err := s.dialect.parseRequest(session.Read, s.scratch, request)
	if err != nil || n != len(s.scratch) || s.keyOf(request.Key) == trace.None {
		return
	}
	if !s.strikes(fault.UnfinishedExecuted, nowhere) {
		return
	}

	s.fillInOwner(request, s.readPosition(c))
	e := s.beginRequestRead(c, request)
	e.Unfinished = true
	s.emit()
	s.server.Propose(c, int32(e.Key), request)
}
