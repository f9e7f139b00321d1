package workload

import (
	"math"
	"slices"

	"ticketing/model/trace"
	"ticketing/sim/engine/clock"
	"ticketing/sim/internal/cluster/config"
)

// The recovery phase checks that the clients work again after the faults have stopped. It is similar to the liveness
// mode of TigerBeetle's simulator, and it starts once all other work is done. Every open client must first acquire a
// free lock (the "recovers" guarantee) and then serve a short, ordinary workload.
//
// The phase needs no checker of its own, because the regular checkers enforce every requirement once faults stop
// affecting a client. A client may still run into leftover damage, such as a connection that died unnoticed. In that
// case the usual exemptions apply and the phase continues.
//
// By the end of that workload, a connection has carried every kind of reply and has been idle, like a connection in
// production. Fault bursts seldom find one with such a history, so some runs go on to freeze the leader during a long
// wait. A client whose timers or counters went wrong along the way then fails to notice the frozen node.
//
// The phase is divided into stages, and each stage into turns. In each turn, every client makes one call or a batch of
// concurrent calls. The next turn starts only when all clients are done, so that one client's load cannot starve
// another.

// A stage is a part of the recovery phase.
type stage uint8

// The recovery stages, in order. Each client has its own reserved key at the end of Params.Keys.
const (
	beforeRecovery stage = iota
	gettingLock          // acquire the reserved key, retrying until granted, and keep the grant
	releasingKept        // let the client's timers and the reserved key's lease expire, then release kept grants
	revisitingKeys       // acquire and release each key on which a call recently failed
	blockingKey          // acquire the reserved key and keep the grant
	crowding             // start Params.Crowd concurrent acquires of the reserved key, which all time out
	unblockingKey        // release the reserved key
	beingRefused         // try to acquire the reserved key while the leader replies B (busy)

	// The remaining stages run only if Params.FreezeIn is set.
	blockingAgain   // like blockingKey, possibly after an idle period
	freezingLeader  // start long waits for the reserved key, during which the leader freezes
	unblockingAgain // release the reserved key at the new leader

	afterRecovery
)

// Waits and leases used in the recovery phase, in milliseconds.
const (
	attemptWait   = 20_000 // outlasts the lease from an earlier attempt whose grant was lost
	recoveryWait  = 1000
	recoveryLease = 1000
	blockingLease = 10_000 // outlasts the waits in the crowding stage
)

// recovery is the state of the recovery phase.
type recovery struct {
	stage   stage
	turn    int  // number of turns started in this stage
	settled bool // a turn after gettingLock has begun; only the first such turn waits for the clients to settle
	clients [trace.MaxClients]clientRecovery
}

// clientRecovery is the per-client state of the recovery phase.
type clientRecovery struct {
	keys    [config.FailedKeysMax]int16 // keys of the most recent failed calls, newest first
	numKeys int
	kept    int  // number of grants kept for the recovery phase; see keepForRecovery
	forgot  bool // one of the kept grants was abandoned without a release attempt
	served  bool // the client has acquired its reserved key

	triedAt  clock.Time // start time of the latest attempt to acquire the reserved key
	repeated bool       // the latest attempt was a retry after an immediate refusal
}

// inProgress reports whether the recovery phase has started but not yet ended.
func (r *recovery) inProgress() bool { return r.stage != beforeRecovery && r.stage != afterRecovery }

// frozenWait returns the wait of an acquire in the freezingLeader stage, in milliseconds. If the wire format allows,
// it lasts twice as long after the freeze as the client may take to notice.
func (w *Workload) frozenWait() uint32 {
	return uint32(min(w.p.FreezeIn+2*w.p.Traits.FrozenLimit(), w.p.Traits.Wire.MaxWait()) / clock.Millisecond)
}

// recoveryGap returns the delay between calls in the recovery phase. The delay gives the client time to finish handling
// one reply before the next call starts, even if its clock runs slow.
func (w *Workload) recoveryGap() clock.Time { return 2*w.p.Traits.Slack + 4*clock.Millisecond }

// numSharedKeys returns the number of keys available to ordinary acquires. These keys come first in Params.Keys.
func (w *Workload) numSharedKeys() int {
	if w.p.Recovery {
		return len(w.p.Keys) - w.p.Clients
	}
	return len(w.p.Keys)
}

// reservedKey returns the index of the key reserved for client c in the recovery phase.
func (w *Workload) reservedKey(c int) int16 { return int16(w.numSharedKeys() + c) }

// callFailed reports whether outcome is a failure unrelated to the state of the lock.
func callFailed(outcome trace.Outcome) bool {
	switch outcome {
	case trace.Granted, trace.TimedOut, trace.Released, trace.NotFound:
		return false
	default:
		return true
	}
}

// noteFailedKey records the key of v's failed call so that the revisitingKeys stage can try it again.
func (w *Workload) noteFailedKey(v *caller) {
	t := &w.recovery.clients[v.client]
	if !w.p.Recovery || w.recovery.stage != beforeRecovery || slices.Contains(t.keys[:t.numKeys], v.key) {
		return
	}
	copy(t.keys[1:], t.keys[:])
	t.keys[0] = v.key
	t.numKeys = min(t.numKeys+1, config.FailedKeysMax)
}

// keepForRecovery may save a caller's unreleased grant so that the recovery phase can release it later. It is called
// when a release fails or the caller forgets to release.
//
// An adapter can release only a caller's most recent grant, so a caller whose grant is saved must stop acquiring locks.
// In that case keepForRecovery returns a spare caller to take over the remaining work. Otherwise it returns v.
func (w *Workload) keepForRecovery(v *caller, forgotten bool) (next *caller) {
	t := &w.recovery.clients[v.client]
	switch {
	case !w.p.Recovery || w.recovery.stage != beforeRecovery || w.clients.IsClosing(v.client):
		return v
	case t.kept == config.KeptMax:
		return v
	case forgotten && t.forgot:
		// Keep only one forgotten grant, so that the other kept grants can be ones whose release failed.
		return v
	case !forgotten && !w.p.Traits.RepeatedRelease:
		return v
	}

	t.kept++
	t.forgot = t.forgot || forgotten
	next = w.findCaller(v.client, (*caller).isSpare)
	w.stop(v)
	v.keeps, v.joins, v.repeating = true, 0, false
	return next
}

// isSpare reports whether v is free for new work: it has finished and is not keeping a grant.
func (v *caller) isSpare() bool { return v.state == finished && !v.keeps }

// advanceRecovery starts the next turn of the recovery phase once every open client has finished its calls. After the
// last turn, it schedules a Close for each open client.
func (w *Workload) advanceRecovery() {
	r := &w.recovery
	for c := range w.p.Clients {
		if w.working[c] > 0 && !w.clients.IsClosing(c) {
			return
		}
	}

	for r.stage != afterRecovery {
		if w.beginTurn() {
			r.turn++
			r.settled = r.stage > gettingLock
			return
		}
		r.stage++
		r.turn = 0
		w.servers.SetBusy(r.stage == beingRefused)
	}
	for c := range w.p.Clients {
		if !w.clients.IsClosing(c) {
			w.scheduleClose(w.of(c, 0))
		}
	}
}

// beginTurn schedules the next turn's calls. It returns false if the current stage has no calls left.
func (w *Workload) beginTurn() (begun bool) {
	eligible := (*caller).isSpare
	if s := w.recovery.stage; s == releasingKept || s == unblockingKey || s == unblockingAgain {
		eligible = func(v *caller) bool { return v.keeps && v.state == finished }
	}

	delay, gap := w.delayOfTurn(), clock.Time(0)
	if w.recovery.stage == freezingLeader && w.p.FreezeCalls > 1 {
		gap = (w.p.FreezeIn + w.p.Traits.FrozenLimit() + w.p.Traits.LongestTimeout) / clock.Time(w.p.FreezeCalls)
	}
	for c := range w.p.Clients {
		calls, at := w.callsInTurn(c), delay
		for k := 0; k < w.perClient && calls > 0; k++ {
			if v := w.of(c, k); eligible(v) {
				v.state = recovering
				w.schedule(v, config.Exactly(at))
				at += gap
				w.working[c]++
				calls--
				begun = true
			}
		}
	}
	if begun {
		w.env.ExpectWorkUntil(w.env.Now() + delay)
	}
	if begun && w.recovery.stage == freezingLeader {
		w.servers.FreezeLeaderIn(delay + w.p.FreezeIn)
	}
	return begun
}

// callsInTurn returns the maximum number of calls client c makes in the next turn.
func (w *Workload) callsInTurn(c int) int {
	r := &w.recovery
	t := &r.clients[c]
	turns, calls := 1, 1
	switch {
	case w.clients.IsClosing(c), r.stage >= blockingAgain && w.p.FreezeIn == 0:
		return 0
	case r.stage == gettingLock && !t.served:
		turns = w.p.RecoveryAttempts()
	case r.stage == gettingLock || !t.served: // A client that never got its lock has failed, so it skips later stages.
		return 0
	case r.stage == releasingKept:
		turns = config.KeptMax + 1
	case r.stage == revisitingKeys:
		turns = t.numKeys
	case r.stage == crowding:
		calls = w.p.Crowd
	case r.stage == freezingLeader:
		calls = w.p.FreezeCalls
	}
	if r.turn >= turns {
		return 0
	}
	return calls
}

// delayOfTurn returns how long to wait before making the next turn's calls.
func (w *Workload) delayOfTurn() clock.Time {
	switch r := &w.recovery; {
	case r.stage == gettingLock && r.turn == 0:
		return w.env.BurstEnd() - w.env.Now() + clock.Millisecond
	case r.stage == gettingLock:
		// Wait out any backoff, dial timeout or other timer, even on a slow clock. Otherwise a client that fails fast
		// while disconnected would use up its attempts before it could connect.
		return 2 * w.p.Overrun()
	case !r.settled:
		// One successful call does not mean that the client has fully recovered. It may still reject calls until its
		// longest timeout has passed since the last disturbance, so wait at least that long.
		return w.p.Overrun()
	case r.stage == blockingAgain && r.turn == 0 && w.p.FreezeIn > 0:
		// Do not always wait, because a client that closes idle connections would start again without a history.
		if w.env.Choose("caller.idle-before-freeze", 2) == 1 {
			return w.p.Overrun()
		}
	}
	return w.recoveryGap()
}

// callInRecovery makes v's call for the current turn of the recovery phase.
func (w *Workload) callInRecovery(v *caller) {
	r := &w.recovery
	if v.keeps {
		v.keeps = false
		w.endHold(v)
		return
	}

	v.key = w.reservedKey(v.client)
	wait, lease := uint32(recoveryWait), uint32(recoveryLease)
	attemptsLeft := 0
	switch r.stage {
	case gettingLock:
		wait = w.drawAttemptWait()
		attemptsLeft = w.p.RecoveryAttempts() - r.turn + 1
		r.clients[v.client].triedAt = w.env.Now()
	case revisitingKeys:
		v.key = r.clients[v.client].keys[r.turn-1]
	case blockingKey:
		lease = blockingLease
	case crowding:
		lease += 1000 * uint32(v.index) // Start with distinct leases so that uniqueLease need not search.
	case beingRefused:
		// Sometimes wait longer, so that a retry helper can use up its attempts before the wait ends.
		wait <<= 2 * w.env.Choose("caller.refused-wait", 3)
	case blockingAgain:
		lease = blockingLease + uint32(w.p.FreezeIn/clock.Millisecond)
	case freezingLeader:
		wait = w.frozenWait()
		// A client that does not notice the freeze stays busy for the whole wait, so extend the run.
		w.env.ExpectWorkUntil(w.env.Now() + 2*clock.Time(wait)*clock.Millisecond)
	default:
	}

	// Record the remaining attempts so that the invariant checker can tell when the last one fails.
	args := w.beginAcquire(v, wait, lease)
	args.recovery = uint8(min(attemptsLeft, math.MaxUint8))

	// Allow time for a lost grant to expire.
	w.env.ExpectWorkUntil(w.env.Now() + 2*clock.Time(v.lease)*clock.Millisecond)
	w.makeCall(v, &args)
}

// drawAttemptWait returns the wait of an acquire in the gettingLock stage, in milliseconds. Retries vary it, because on
// a slow network each attempt could otherwise connect just as its wait ends, with too little time left for the reply.
func (w *Workload) drawAttemptWait() uint32 {
	if w.recovery.turn == 1 {
		return attemptWait
	}
	return attemptWait + 5000*uint32(w.env.Choose("caller.attempt-wait", 2))
}

// holdInRecovery handles a lock granted during the recovery phase. It either schedules the release or keeps the lock
// for a later stage. If mayRelease is false, the token is a duplicate that the client cannot release again, so we
// abandon the lock.
func (w *Workload) holdInRecovery(v *caller, mayRelease bool) {
	r := &w.recovery
	r.clients[v.client].served = true
	keeps := r.stage == blockingKey || r.stage == blockingAgain || r.stage == gettingLock && !w.p.NoExpiry
	if mayRelease && !keeps {
		w.schedule(v, config.Exactly(w.recoveryGap()))
		return
	}
	v.keeps = mayRelease
	w.finish(v)
}

// maybeRepeatAttempt schedules one quick retry if the client immediately rejected an acquire in the gettingLock stage.
// It reports whether it scheduled a retry.
//
// A disconnected client may reject a call and start dialing in the background. If it also closes idle connections, it
// will be disconnected again by the next regular attempt. We therefore retry after the dial has had time to complete,
// which takes up to six messages, but before any of the client's timeouts can expire.
func (w *Workload) maybeRepeatAttempt(v *caller) (scheduled bool) {
	r := &w.recovery
	t := &r.clients[v.client]
	if r.stage != gettingLock || w.clients.IsClosing(v.client) {
		return false
	}

	immediate := w.env.Now()-t.triedAt <= w.recoveryGap()
	t.repeated = r.turn < w.p.RecoveryAttempts() && immediate && !t.repeated
	if t.repeated {
		delay := w.servers.LeaderDelay() + max(w.p.Traits.ShortestTimeout/2, 6*w.p.Net.DelayMax)
		v.state = recovering
		w.schedule(v, config.Exactly(delay))
	}
	return t.repeated
}
