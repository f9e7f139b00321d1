package cluster

import (
	"slices"

	"ticketing/client/wire"
	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/sim/engine/clock"
	"ticketing/sim/engine/server"
)

// This file implements the faults for the checker self-test, which make the server deliberately violate an assumption
// in client/PROTOCOL.md. Only dedicated scenarios enable them; in other runs, these functions have no effect. The
// assumptions are:
//
//   - a-token: tokens strictly increase and are never reused.
//   - a-lease: every lease eventually expires, but never early.
//   - a-final: T (timed out), B (busy) and N (not found) replies are final, and T is never sent before the wait ends.
//   - a-line: an incomplete frame is never executed.
//
// It is an internal error for the invariants to miss one of these faults, so each is injected only when it is certain
// to violate its assumption, whatever the client does next.

// selfTest holds the server state for the checker self-test's faults. Model checker scopes never enable these faults.
type selfTest struct {
	lastToken    uint64 // the token of the latest grant
	deniedQueued bool   // a denied acquire was queued anyway (GrantAfterDenial)
	deniedOwner  uint64 // the owner of the acquire that was denied and queued
}

// drawLostTokens returns how far the leader rewinds the token counter before a grant, as if restoring it from a stale
// backup (TokenFromBackup, which violates a-token). A result of 1 reissues the latest token, and 0 means the fault was
// not injected.
func (s *servers) drawLostTokens() uint64 {
	if s.server.Changes < 2 { // Changes counts elections. The first leader has no backup to restore.
		return 0
	}
	if s.server.Token == s.p.Server.FirstToken { // No token has been granted yet.
		return 0
	}
	if s.server.Token != s.selfTest.lastToken {
		// A forged reply advanced the counter past the latest grant. A rewound counter might still exceed every granted
		// token, in which case no assumption would be violated.
		return 0
	}
	if !s.maybeInject(fault.TokenFromBackup, noTarget) {
		return 0
	}
	return 1 + uint64(s.choose("assumption.backup", s.recentTokens()))
}

// recentTokens returns the number of recent tokens a fault can choose from when reusing one. This is the number of
// grants so far, capped at 8, so the chosen token is always above FirstToken.
//
// The number of grants is estimated from the counter, which advances by 1+TokenStep per grant. Random gaps and forged
// replies also advance it, so a fault may choose a token that was never granted.
func (s *servers) recentTokens() int {
	perGrant := 1 + s.p.Server.TokenStep
	advanced := s.server.Token - s.p.Server.FirstToken
	grants := (advanced + perGrant - 1) / perGrant
	return int(min(grants, 8))
}

// maybeLoseGrants may make the incoming leader n free locks before their leases expire (GrantsLost, which violates
// a-lease).
func (s *servers) maybeLoseGrants(n int16) {
	for key := range s.server.Locks {
		if s.leaseHasTimeLeft(s.server.Locks[key]) && s.maybeInject(fault.GrantsLost, noTarget) {
			s.server.Free(n, int32(key), false)
		}
	}
}

// leaseHasTimeLeft reports whether l is held with enough time left that ending the lease now would violate a-lease. It
// excludes the last tenth of the lease, because clock drift could explain a slightly early expiry.
func (s *servers) leaseHasTimeLeft(l server.Lock) bool {
	return l.Held && s.queue.Now()-l.Began < clock.Time(l.Lease)*clock.Millisecond*9/10
}

// jumpLeaderClock advances the leader's clock to the end of an active lease, making it expire immediately
// (LeaseEndsEarly, which violates a-lease). It does nothing if there is no leader or no suitable lease.
func (s *servers) jumpLeaderClock() {
	n := s.server.Leader
	key := slices.IndexFunc(s.server.Locks, s.leaseHasTimeLeft)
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

// maybeQueueDenied may add a just-denied acquire to its lock's queue, so that it is granted later anyway
// (GrantAfterDenial, which violates a-final). At most one such acquire is queued at a time.
//
// The fault is not recorded until noteGrant sees the grant. If the connection or the leader fails first, the acquire
// may be dropped without violating any assumption.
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

// noteGrant records a grant's token, and injects GrantAfterDenial if the grant is for the acquire queued by
// maybeQueueDenied. Call it before emitting the grant event, so that the fault precedes its effect in the trace.
func (s *servers) noteGrant(e *server.Event) {
	s.selfTest.lastToken = e.Token
	if s.selfTest.deniedQueued && s.selfTest.deniedOwner == e.Owner {
		s.selfTest.deniedQueued = false
		s.injectAt(fault.GrantAfterDenial, atNode(e.Node))
	}
}

// LeaseTime returns how long a grant actually lasts: normally the requested lease, but forever under the LeaseNeverEnds
// fault, which violates a-lease.
func (s *servers) LeaseTime(_ uint64, lease clock.Time) clock.Time {
	if s.maybeInject(fault.LeaseNeverEnds, noTarget) {
		return clock.Never
	}
	return lease
}

// maybeIgnoreRelease discards node n's oldest proposal if it would release a grant affected by LeaseNeverEnds, and
// reports whether it did. A timely release would hide the fact that the lease never expires.
func (s *servers) maybeIgnoreRelease(n int16) (ignored bool) {
	p := &s.server.Nodes[n].Proposals[0]
	if p.Op != wire.OpRelease || p.Key == server.NoKey { // A release with NoKey is a leader check.
		return false
	}
	l := &s.server.Locks[p.Key]
	if !l.Held || l.Token != p.Token || l.Ends != clock.Never {
		return false
	}
	s.server.TakeProposal(n)
	return true
}

// maybeDenyAsOldLeader may make a deposed leader reply T (timed out) to the acquires it queued before newLeader was
// elected (DenialByOldLeader). This violates a-final, because their waits have not expired and the new leader can still
// grant them.
func (s *servers) maybeDenyAsOldLeader(newLeader int16) {
	if !s.enabled(fault.DenialByOldLeader) {
		return
	}
	for w := range s.server.Waiters {
		session := &s.server.Sessions[w.Reply.Conn]
		if !session.Open || session.Incarnation != w.Reply.Incarnation { // The waiter's connection is gone.
			continue
		}
		node := session.Node
		deposed := node != newLeader && s.server.Nodes[node].Leads
		if !deposed || s.paused.hasNode(node) {
			continue
		}
		if s.maybeInject(fault.DenialByOldLeader, noTarget) {
			s.server.Deny(node, wire.OpTimedOut, w.Key, w.Owner, w.Reply)
		}
	}
}

// maybeGrantAsOldLeader may make the deposed leader n grant its oldest pending request (GrantByOldLeader), and reports
// whether it did. The grant is never committed, so the real leader can give the lock to another owner before the lease
// ends, violating a-lease.
func (s *servers) maybeGrantAsOldLeader(n int16) (granted bool) {
	p := s.server.Nodes[n].Proposals[0]
	if p.Op != wire.OpAcquire {
		return false
	}
	if p.Refuse { // The node was full when the acquire arrived, so even a real leader would reply B (busy).
		return false
	}
	if !s.maybeInject(fault.GrantByOldLeader, noTarget) {
		return false
	}

	s.server.TakeProposal(n)
	s.server.Token++
	s.emitLockEvent(&server.Event{Kind: server.EventGranted, Node: n, Key: p.Key, Owner: p.Owner,
		Token: s.server.Token, Lease: p.Lease})
	s.server.Reply(n, p.Reply, p.Key, wire.Message{Op: wire.OpGranted, Owner: p.Owner, Token: s.server.Token})
	return true
}

// maybeExecuteUnfinished may execute the partial frame left over when connection c ended (UnfinishedExecuted, which
// violates a-line). The frame must be exactly one byte short of a valid request for one of the workload's keys.
func (s *servers) maybeExecuteUnfinished(c int32, partial []byte) {
	session := &s.server.Sessions[c]
	if !s.enabled(fault.UnfinishedExecuted) || !s.server.Nodes[session.Node].Leads {
		return
	}

	// On wire 0.3, the missing byte is a line feed. On wire 0.4, it is the last byte of the key, so assume the request
	// is for the workload's first key.
	s.scratch = append(s.scratch[:0], partial...)
	s.scratch = append(s.scratch, s.dialect.lastByte(s.p.Keys[0]))
	request := &s.parsed
	n, err := s.dialect.parseRequest(session.Read, s.scratch, request)
	if err != nil || n != len(s.scratch) || s.keyOf(request.Key) == trace.None {
		return
	}
	if !s.maybeInject(fault.UnfinishedExecuted, noTarget) {
		return
	}

	s.fillInOwner(request, s.readPosition(c))
	e := s.beginRequestRead(c, request)
	e.Unfinished = true
	s.emit()
	s.server.Propose(c, int32(e.Key), request)
}
