package cluster

import (
	"math/bits"
	"slices"

	"ticketing/model/trace"
	"ticketing/sim/engine/clock"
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

// Per-client limits on the failed keys and unreleased grants that the recovery phase revisits.
const (
	failedKeysMax = 4
	keptMax       = 3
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
	keys    [failedKeysMax]int16 // keys of the most recent failed calls, newest first
	numKeys int
	kept    int  // number of grants kept for the recovery phase; see keepForRecovery
	forgot  bool // one of the kept grants was abandoned without a release attempt
	served  bool // the client has acquired its reserved key

	triedAt  clock.Time // start time of the latest attempt to acquire the reserved key
	repeated bool       // the latest attempt was a retry after an immediate refusal
}

// inProgress reports whether the recovery phase has started but not yet ended.
func (r *recovery) inProgress() bool { return r.stage != beforeRecovery && r.stage != afterRecovery }

// allCallers returns the number of callers per client, including spares for the recovery phase. We need spares for two
// reasons:
//
//   - Up to keptMax callers stop early and must be replaced; see keepForRecovery.
//   - During recovery, one caller holds a lock while p.Crowd or p.FreezeCalls others wait for it.
func (p *Params) allCallers() int {
	if !p.Recovery {
		return p.Callers
	}
	return max(p.Callers+keptMax, p.Crowd+1, p.FreezeCalls+1)
}

// recoveryAttempts returns how many attempts a client gets to acquire a free lock in the recovery phase. A correct
// client may waste two attempts on each node: one on a connection that died silently, and one to learn that the node is
// not the leader. Four more are added as a safety margin.
func (p *Params) recoveryAttempts() int {
	attempts := 4 + 2*p.Nodes
	if p.Server.Admission == 0 {
		return attempts
	}

	// The leader's handshake is slow, so the client's dials may time out until it has doubled its dial timeout enough
	// times. After each timeout it may have to find the leader again, so allow a full set of attempts per doubling.
	doublings := bits.Len64(uint64(2 * p.Traits.SlowLeader / p.Traits.ShortestTimeout))
	return attempts * (1 + doublings)
}

// recoveryAcquires returns the maximum number of acquires per client in the recovery phase.
func (p *Params) recoveryAcquires() int {
	if !p.Recovery {
		return 0
	}
	return 2*p.recoveryAttempts() + failedKeysMax + 1 + p.Crowd + 1 + 1 + p.FreezeCalls
}

// frozenWait returns the wait of an acquire in the freezingLeader stage, in milliseconds. If the wire format allows,
// it lasts twice as long after the freeze as the client may take to notice.
func (p *Params) frozenWait() uint32 {
	return uint32(min(p.FreezeIn+2*p.Traits.FrozenLimit(), p.Traits.Wire.MaxWait()) / clock.Millisecond)
}

// Overrun returns how long a call can normally continue after its requested wait has elapsed, assuming a correct
// client. The result is measured on the client's clock and is the sum of:
//
//   - one timeout to connect and another to receive the reply;
//   - two seconds, because the wait is rounded up once when the call is made and again when the request is encoded;
//   - the time the client is allowed for reacting to an input (its slack).
func (p *Params) Overrun() clock.Time {
	return 2*p.Traits.LongestTimeout + 2*clock.Second + p.Traits.Slack
}

// recoveryGap returns the delay between calls in the recovery phase. The delay gives the client time to finish handling
// one reply before the next call starts, even if its clock runs slow.
func (p *Params) recoveryGap() clock.Time { return 2*p.Traits.Slack + 4*clock.Millisecond }

// numSharedKeys returns the number of keys available to ordinary acquires. These keys come first in Params.Keys.
func (p *Params) numSharedKeys() int {
	if p.Recovery {
		return len(p.Keys) - p.Clients
	}
	return len(p.Keys)
}

// reservedKey returns the index of the key reserved for client c in the recovery phase.
func (p *Params) reservedKey(c int) int16 { return int16(p.numSharedKeys() + c) }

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
func (w *workload) noteFailedKey(v *caller) {
	t := &w.recovery.clients[v.client]
	if !w.p.Recovery || w.recovery.stage != beforeRecovery || slices.Contains(t.keys[:t.numKeys], v.key) {
		return
	}
	copy(t.keys[1:], t.keys[:])
	t.keys[0] = v.key
	t.numKeys = min(t.numKeys+1, failedKeysMax)
}

// keepForRecovery may save a caller's unreleased grant so that the recovery phase can release it later. It is called
// when a release fails or the caller forgets to release.
//
// An adapter can release only a caller's most recent grant, so a caller whose grant is saved must stop acquiring locks.
// In that case keepForRecovery returns a spare caller to take over the remaining work. Otherwise it returns v.
func (w *workload) keepForRecovery(v *caller, forgotten bool) (next *caller) {
	t := &w.recovery.clients[v.client]
	switch {
	case !w.p.Recovery || w.recovery.stage != beforeRecovery || w.clients.all[v.client].closing:
		return v
	case t.kept == keptMax:
		return v
	case forgotten && t.forgot:
		// Keep only one forgotten grant, so that the rest of the keptMax grants can be ones whose release failed.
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

// findCaller returns client c's first caller that satisfies match, or nil.
func (w *workload) findCaller(c int, match func(*caller) bool) *caller {
	for k := range w.perClient {
		if v := w.of(c, k); match(v) {
			return v
		}
	}
	return nil
}

// advanceRecovery starts the next turn of the recovery phase once every open client has finished its calls. After the
// last turn, it schedules a Close for each open client.
func (w *workload) advanceRecovery() {
	r := &w.recovery
	for c := range w.p.Clients {
		if w.working[c] > 0 && !w.clients.all[c].closing {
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
	}
	for c := range w.p.Clients {
		if !w.clients.all[c].closing {
			w.scheduleClose(w.of(c, 0))
		}
	}
}

// beginTurn schedules the next turn's calls. It returns false if the current stage has no calls left.
func (w *workload) beginTurn() (begun bool) {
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
				w.schedule(v, exactly(at))
				at += gap
				w.working[c]++
				calls--
				begun = true
			}
		}
	}
	if begun {
		w.expectWorkUntil(w.queue.Now() + delay)
	}
	if begun && w.recovery.stage == freezingLeader {
		w.arm(w.firstSlot[leaderFreeze], exactly(delay+w.p.FreezeIn))
	}
	return begun
}

// callsInTurn returns the maximum number of calls client c makes in the next turn.
func (w *workload) callsInTurn(c int) int {
	r := &w.recovery
	t := &r.clients[c]
	turns, calls := 1, 1
	switch {
	case w.clients.all[c].closing, r.stage >= blockingAgain && w.p.FreezeIn == 0:
		return 0
	case r.stage == gettingLock && !t.served:
		turns = w.p.recoveryAttempts()
	case r.stage == gettingLock || !t.served: // A client that never got its lock has failed, so it skips later stages.
		return 0
	case r.stage == releasingKept:
		turns = keptMax + 1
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
func (w *workload) delayOfTurn() clock.Time {
	switch r := &w.recovery; {
	case r.stage == gettingLock && r.turn == 0:
		return w.nemesis.burstEnd() - w.queue.Now() + clock.Millisecond
	case r.stage == gettingLock:
		// Wait out any backoff, dial timeout or other timer, even on a slow clock. Otherwise a client that fails fast
		// while disconnected would use up its attempts before it could connect.
		return 2 * w.p.Overrun()
	case !r.settled:
		// One successful call does not mean that the client has fully recovered. It may still reject calls until its
		// longest timeout has passed since the last disturbance, so wait at least that long.
		return w.p.Overrun()
	case r.stage == blockingAgain && r.turn == 0 && w.p.FreezeIn > 0 && w.choose("caller.idle-before-freeze", 2) == 1:
		// Do not always wait, because a client that closes idle connections would start again without a history.
		return w.p.Overrun()
	}
	return w.p.recoveryGap()
}

// callInRecovery makes v's call for the current turn of the recovery phase.
func (w *workload) callInRecovery(v *caller) {
	r := &w.recovery
	if v.keeps {
		v.keeps = false
		w.endHold(v)
		return
	}

	v.key = w.p.reservedKey(v.client)
	wait, lease := uint32(recoveryWait), uint32(recoveryLease)
	attemptsLeft := 0
	switch r.stage {
	case gettingLock:
		wait = attemptWait
		attemptsLeft = w.p.recoveryAttempts() - r.turn + 1
		r.clients[v.client].triedAt = w.queue.Now()
	case revisitingKeys:
		v.key = r.clients[v.client].keys[r.turn-1]
	case blockingKey:
		lease = blockingLease
	case crowding:
		lease += 1000 * uint32(v.index) // Start with distinct leases so that uniqueLease need not search.
	case beingRefused:
		// Sometimes wait longer, so that a retry helper can use up its attempts before the wait ends.
		wait <<= 2 * w.choose("caller.refused-wait", 3)
	case blockingAgain:
		lease = blockingLease + uint32(w.p.FreezeIn/clock.Millisecond)
	case freezingLeader:
		wait = w.p.frozenWait()
		// A client that does not notice the freeze stays busy for the whole wait, so extend the run.
		w.expectWorkUntil(w.queue.Now() + 2*clock.Time(wait)*clock.Millisecond)
	default:
	}

	// Record the remaining attempts so that the invariant checker can tell when the last one fails.
	e, _ := w.beginAcquire(v, wait, lease)
	e.Recovery = uint8(attemptsLeft)
	w.expectWorkUntil(w.queue.Now() + 2*clock.Time(v.lease)*clock.Millisecond) // Allow time for a lost grant to expire.
	w.emit()
	w.clients.step(v.client)
}

// holdInRecovery handles a lock granted during the recovery phase. It either schedules the release or keeps the lock
// for a later stage. If mayRelease is false, the token is a duplicate that the client cannot release again, so we
// abandon the lock.
func (w *workload) holdInRecovery(v *caller, mayRelease bool) {
	r := &w.recovery
	r.clients[v.client].served = true
	keeps := r.stage == blockingKey || r.stage == blockingAgain || r.stage == gettingLock && !w.p.NoExpiry
	if mayRelease && !keeps {
		w.schedule(v, exactly(w.p.recoveryGap()))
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
// but before any of the client's timeouts can expire.
func (w *workload) maybeRepeatAttempt(v *caller) (scheduled bool) {
	r := &w.recovery
	t := &r.clients[v.client]
	if r.stage != gettingLock || w.clients.all[v.client].closing {
		return false
	}

	immediate := w.queue.Now()-t.triedAt <= w.p.recoveryGap()
	t.repeated = r.turn < w.p.recoveryAttempts() && immediate && !t.repeated
	if t.repeated {
		delay := w.p.Server.Admission + w.p.Traits.ShortestTimeout/2
		v.state = recovering
		w.schedule(v, exactly(delay))
	}
	return t.repeated
}
