package servers

import (
	"slices"

	"ticketing/client/wire"
	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/sim/engine/clock"
	"ticketing/sim/engine/server"
	"ticketing/sim/internal/cluster/env"
)

// This file implements the faults used in the checker self-test. Each fault makes the server violate an assumption in
// client/PROTOCOL.md, and the invariant checker must notice. Only dedicated scenarios enable these faults. The
// assumptions are:
//
//   - a-token: tokens strictly increase and are never reused.
//   - a-lease: every lease eventually expires, but never early.
//   - a-final: T (timed out), B (busy) and N (not found) replies are final, and T is never sent before the wait ends.
//   - a-line: an incomplete frame is never executed.
//
// If a fault is injected and the checker finds nothing, the simulator reports an internal error. A fault is therefore
// injected only when it is certain to cause a violation, no matter what the client does next.

// selfTest holds the server state for the checker self-test's faults. Model checker scopes never enable these faults.
type selfTest struct {
	lastToken    uint64 // the token of the latest grant
	deniedQueued bool   // a denied acquire was queued anyway (GrantAfterDenial)
	deniedOwner  uint64 // the owner of the acquire that was denied and queued
}

// drawLostTokens implements the TokenFromBackup fault, in which the leader restores its token counter from a stale
// backup and starts reusing tokens (assumption a-token). It returns how far to rewind the counter before the next
// grant, or 0 if the fault does not occur. Rewinding by 1 reissues the latest token.
func (s *Servers) drawLostTokens() uint64 {
	if s.server.Changes < 2 { // Changes counts elections. The first leader has no backup to restore.
		return 0
	}
	if s.server.Token == s.p.Server.FirstToken { // No token has been granted yet.
		return 0
	}
	if s.server.Token != s.selfTest.lastToken {
		// The counter has skipped ahead to avoid a forged token, so it no longer equals the latest grant's token. A
		// short rewind might undo only that skip. The next token would then still be higher than any granted so far,
		// and the checker would find no violation.
		return 0
	}
	if !s.env.MaybeInject(fault.TokenFromBackup, env.NoTarget) {
		return 0
	}
	return 1 + uint64(s.env.Choose("assumption.backup", s.RecentTokens()))
}

// RecentTokens returns the number of recent tokens that a fault may reuse: one for each grant so far, up to 8.
//
// We estimate the number of grants from the token counter, which normally advances by 1+TokenStep per grant. The
// counter sometimes skips ahead, so a fault may pick a token that was never granted.
func (s *Servers) RecentTokens() int {
	perGrant := 1 + s.p.Server.TokenStep
	advanced := s.server.Token - s.p.Server.FirstToken
	grants := (advanced + perGrant - 1) / perGrant
	return int(min(grants, 8))
}

// maybeLoseGrants implements the GrantsLost fault, in which the newly elected leader n forgets some of the held locks.
// Those locks become free before their leases expire, violating the "a-lease" assumption.
func (s *Servers) maybeLoseGrants(n int16) {
	for key := range s.server.Locks {
		if s.leaseHasTimeLeft(s.server.Locks[key]) && s.env.MaybeInject(fault.GrantsLost, env.NoTarget) {
			s.server.Free(n, int32(key), false)
		}
	}
}

// leaseHasTimeLeft reports whether the lock is held and more than a tenth of its lease remains. Faults that end a lease
// early need this margin, because a slightly early expiry is indistinguishable from normal clock drift.
func (s *Servers) leaseHasTimeLeft(l server.Lock) bool {
	return l.Held && s.env.Now()-l.Began < clock.Time(l.Lease)*clock.Millisecond*9/10
}

// JumpLeaderClock implements the LeaseEndsEarly fault. It moves the leader's clock forward so that an active lease
// expires immediately, violating the "a-lease" assumption. It does nothing if there is no leader or no suitable lease.
func (s *Servers) JumpLeaderClock() {
	n := s.server.Leader
	key := slices.IndexFunc(s.server.Locks, s.leaseHasTimeLeft)
	if n < 0 || key < 0 {
		return
	}

	now := s.env.Now()
	leaderClock := &s.server.Nodes[n].Clock
	by := s.server.Locks[key].Ends - leaderClock.Local(now)
	leaderClock.Jump(now, by)
	s.begin(trace.ClockJumped, n).Jump = by
	s.env.Inject(fault.LeaseEndsEarly)
	s.server.ExpireAll(now)
	s.armTimer()
}

// maybeQueueDenied implements the GrantAfterDenial fault, which violates the assumption that denials are final
// (a-final). It may put an acquire that was just denied into the lock's wait queue, so that the server grants it later
// anyway. At most one such acquire is queued at a time.
//
// We don't record the fault yet, because the connection or the leader may fail before the lock is granted. See
// noteGrant.
func (s *Servers) maybeQueueDenied(key int32, owner uint64, lease uint32, reply server.ReplyTo) {
	l := &s.server.Locks[key]
	canWait := l.Held && len(l.Queue) < s.p.Server.QueueMax
	if s.selfTest.deniedQueued || !canWait {
		return
	}
	if !s.env.Draws(fault.GrantAfterDenial) {
		return
	}

	s.selfTest.deniedQueued = true
	s.selfTest.deniedOwner = owner
	s.server.Enqueue(&server.Waiter{Key: key, Owner: owner, Lease: lease, Reply: reply, Ends: clock.Never})
}

// noteGrant records the token of a new grant. If the acquire had previously been denied (see maybeQueueDenied),
// noteGrant also records the GrantAfterDenial fault. Call it before emitting the grant event, so that the trace shows
// the fault before its effect.
func (s *Servers) noteGrant(e *server.Event) {
	s.selfTest.lastToken = e.Token
	if s.selfTest.deniedQueued && s.selfTest.deniedOwner == e.Owner {
		s.selfTest.deniedQueued = false
		s.env.InjectAt(fault.GrantAfterDenial, env.AtNode(e.Node))
	}
}

// LeaseTime returns how long a grant actually lasts, which is normally the requested lease. The LeaseNeverEnds fault
// makes the grant last forever, violating the "a-lease" assumption.
func (s host) LeaseTime(_ uint64, lease clock.Time) clock.Time {
	if s.env.MaybeInject(fault.LeaseNeverEnds, env.NoTarget) {
		return clock.Never
	}
	return lease
}

// maybeIgnoreRelease discards node n's oldest uncommitted request if it would release a lock with an infinite lease.
// Releasing the lock would hide the LeaseNeverEnds fault from the checker. The result reports whether the request was
// discarded.
func (s *Servers) maybeIgnoreRelease(n int16) (ignored bool) {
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

// maybeDenyAsOldLeader implements the DenialByOldLeader fault, in which a deposed leader tells its waiting clients that
// their acquires have timed out. In fact the acquires are still queued, and the new leader can grant them. This
// violates the assumption that denials are final (a-final).
func (s *Servers) maybeDenyAsOldLeader(newLeader int16) {
	if !s.env.Enabled(fault.DenialByOldLeader) {
		return
	}
	for w := range s.server.Waiters {
		session := &s.server.Sessions[w.Reply.Conn]
		if !session.Open || session.Incarnation != w.Reply.Incarnation { // The waiter's connection is gone.
			continue
		}
		node := session.Node
		deposed := node != newLeader && s.server.Nodes[node].Leads
		if !deposed || s.env.IsNodePaused(node) {
			continue
		}
		if s.env.MaybeInject(fault.DenialByOldLeader, env.NoTarget) {
			s.server.Deny(node, wire.OpTimedOut, w.Key, w.Owner, w.Reply)
		}
	}
}

// maybeGrantAsOldLeader implements the GrantByOldLeader fault and reports whether the fault occurred. The deposed
// leader n grants its oldest pending acquire without committing it. The real leader knows nothing about this grant and
// may give the lock to someone else before the lease ends, violating the "a-lease" assumption.
func (s *Servers) maybeGrantAsOldLeader(n int16) (granted bool) {
	p := s.server.Nodes[n].Proposals[0]
	if p.Op != wire.OpAcquire {
		return false
	}
	if p.Refuse { // The node was full when the acquire arrived, so even a real leader would reply B (busy).
		return false
	}
	if !s.env.MaybeInject(fault.GrantByOldLeader, env.NoTarget) {
		return false
	}

	s.server.TakeProposal(n)
	s.server.Token++
	s.emitLockEvent(&server.Event{Kind: server.EventGranted, Node: n, Key: p.Key, Owner: p.Owner,
		Token: s.server.Token, Lease: p.Lease})
	s.server.Reply(n, p.Reply, p.Key, wire.Message{Op: wire.OpGranted, Owner: p.Owner, Token: s.server.Token})
	return true
}

// maybeExecuteUnfinished implements the UnfinishedExecuted fault, in which the leader executes a partial request after
// connection c ends. This violates the "a-line" assumption. The request must be exactly one byte short and must be for
// one of the workload's keys.
func (s *Servers) maybeExecuteUnfinished(c int32, partial []byte) {
	session := &s.server.Sessions[c]
	if !s.env.Enabled(fault.UnfinishedExecuted) || !s.server.Nodes[session.Node].Leads {
		return
	}

	// Supply the missing byte. A wire 0.3 request always ends with a line feed. A wire 0.4 request ends with its key,
	// so guess that the client was sending the workload's first key.
	missing := byte('\n')
	if key := s.p.Keys[0]; s.p.Server.Wire04 {
		missing = key[len(key)-1]
	}
	s.scratch = append(append(s.scratch[:0], partial...), missing)
	request := new(wire.Message)
	n, err := s.env.Frames.ParseRequest(session.Read, s.scratch, request)
	if err != nil || n != len(s.scratch) || s.env.Frames.KeyOf(request.Key) == trace.None {
		return
	}
	if !s.env.MaybeInject(fault.UnfinishedExecuted, env.NoTarget) {
		return
	}

	s.env.Frames.FillInOwner(request, s.readPosition(c))
	e := s.beginRequestRead(c, request)
	e.Unfinished = true
	s.env.Emit()
	s.server.Propose(c, int32(e.Key), request)
}
