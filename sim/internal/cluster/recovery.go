package cluster

import (
	"math/bits"
	"slices"

	"ticketing/model/trace"
	"ticketing/sim/engine/clock"
)

// In the recovery phase, the clients must show that the faults did them no lasting harm, as in the liveness mode of
// TigerBeetle's simulator. It begins when the faults have stopped and all other work is done. Every client that is
// still open must first get a free lock (guarantee recovers). After that it serves a short, ordinary workload.
//
// That workload needs no check of its own. During faults a client has an excuse for nearly everything. Here nothing
// disturbs its calls, so the contract judges each of them. If the client does meet trouble, such as a connection that
// has died unnoticed, the contract excuses it as at any other time, and the phase goes on.
//
// The phase consists of stages, and a stage of turns. In a turn, each client makes one call, or a whole crowd of them.
// The next turn begins when all clients are done, so that the load of one cannot keep another from its lock.

// A stage is a part of the recovery phase.
type stage uint8

// The stages, in their order. Each client has a key of its own for them, at the end of Params.Keys.
const (
	beforeRecovery stage = iota
	gettingLock          // acquire the own key until that is granted, and keep the grant
	releasingKept        // once the client's timers have run out, release the kept grants; the own one has expired
	revisitingKeys       // acquire and release each key that has had trouble
	blockingKey          // acquire the own key, and keep the grant
	crowding             // acquire the own key with Params.Crowd callers at once, whose waits expire
	unblockingKey        // release the own key
	beingRefused         // acquire the own key from a leader that answers B
	afterRecovery
)

// The waits and the leases of the phase, in milliseconds.
const (
	attemptWait   = 20_000 // It outlasts the lease of an earlier attempt whose grant was lost.
	recoveryWait  = 1000
	recoveryLease = 1000
	blockingLease = 10_000 // It outlasts the waits of the crowd.
)

// How much of its trouble a client goes through again.
const (
	troubledKeysMax = 4
	keptMax         = 3
)

// recovery is the state of the recovery phase.
type recovery struct {
	stage   stage
	turn    int  // how many turns the stage has begun
	settled bool // the pause after gettingLock has begun
	clients [trace.MaxClients]trouble
}

// trouble is what the recovery phase remembers of one client.
type trouble struct {
	keys    [troubledKeysMax]int16 // the latest keys for which a call has ended without a result, the newest first
	numKeys int
	kept    int  // how many of its callers keep a grant from before the phase; see keepForRecovery
	forgot  bool // one of those grants was never released
	served  bool // it has got its free lock

	triedAt  clock.Time // when its latest attempt began
	repeated bool       // that was the repetition of one which it had refused at once
}

// isUnderWay reports whether the recovery phase has begun and not ended.
func (r *recovery) isUnderWay() bool { return r.stage != beforeRecovery && r.stage != afterRecovery }

// allCallers returns the number of callers of a client, including those that only the recovery phase needs: one in
// place of each that keeps a grant, or else the crowd and the holder of its lock.
func (p *Params) allCallers() int {
	if !p.Recovery {
		return p.Callers
	}
	return max(p.Callers+keptMax, p.Crowd+1)
}

// recoveryAttempts returns how many attempts a client gets for its free lock. Each node may cost one attempt for a
// connection that died silently, and one for not being the leader. Four more are a margin.
func (p *Params) recoveryAttempts() int {
	attempts := 4 + 2*p.Nodes
	if p.Server.Admission == 0 {
		return attempts
	}

	// That is enough to reach the leader once. One that is slow to admit clients has to be reached again for each time
	// that the client doubles its limit for a dial.
	doublings := bits.Len64(uint64(2 * p.Traits.SlowLeader / p.Traits.ShortestTimeout))
	return attempts * (1 + doublings)
}

// recoveryAcquires returns the most acquires that one client makes in the recovery phase.
func (p *Params) recoveryAcquires() int {
	if !p.Recovery {
		return 0
	}
	return 2*p.recoveryAttempts() + troubledKeysMax + 1 + p.Crowd + 1
}

// Overrun returns how much longer than its wait a call of a correct client usually takes at most, on the client's
// clock: a timeout for finding a connection, and one for the reply. Its wait is rounded up at the call, and again in
// the frame.
func (p *Params) Overrun() clock.Time {
	return 2*p.Traits.LongestTimeout + 2*clock.Second + p.Traits.Slack
}

// recoveryGap returns the time between two calls of the recovery phase. It exceeds the slack of the client even on a
// slow clock, so that no call races with the reply to the one before.
func (p *Params) recoveryGap() clock.Time { return 2*p.Traits.Slack + 4*clock.Millisecond }

// numSharedKeys returns how many keys, from the start of Params.Keys, ordinary acquires use.
func (p *Params) numSharedKeys() int {
	if p.Recovery {
		return len(p.Keys) - p.Clients
	}
	return len(p.Keys)
}

// ownKey returns the index of the key that the recovery phase reserves for client c.
func (p *Params) ownKey(c int) int16 { return int16(p.numSharedKeys() + c) }

// hadTrouble reports whether a call with this outcome has failed for another reason than the state of its lock.
func hadTrouble(outcome trace.Outcome) bool {
	switch outcome {
	case trace.Granted, trace.TimedOut, trace.Released, trace.NotFound:
		return false
	default:
		return true
	}
}

// noteTrouble remembers the key of v, whose call has had trouble, for the stage revisitingKeys.
func (w *workload) noteTrouble(v *caller) {
	t := &w.recovery.clients[v.client]
	if !w.p.Recovery || w.recovery.stage != beforeRecovery || slices.Contains(t.keys[:t.numKeys], v.key) {
		return
	}
	copy(t.keys[1:], t.keys[:])
	t.keys[0] = v.key
	t.numKeys = min(t.numKeys+1, troubledKeysMax)
}

// keepForRecovery may let v keep its grant until the recovery phase, which releases it. Either a release of the grant
// has failed, or v has forgotten it. keepForRecovery returns the caller that goes on with the work of v.
//
// That is another caller if v keeps the grant, because an adapter can release only the latest grant of each caller.
func (w *workload) keepForRecovery(v *caller, forgotten bool) (next *caller) {
	t := &w.recovery.clients[v.client]
	switch {
	case !w.p.Recovery || w.recovery.stage != beforeRecovery || w.clients.all[v.client].closing:
		return v
	case t.kept == keptMax:
		return v
	case forgotten && t.forgot: // Some runs forget so many grants that no room would be left for a failed release.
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

// isSpare reports whether v has nothing to do, and has no grant that a new acquire would displace.
func (v *caller) isSpare() bool { return v.state == finished && !v.keeps }

// findCaller returns the first caller of client c that fits, or nil.
func (w *workload) findCaller(c int, fits func(*caller) bool) *caller {
	for k := range w.perClient {
		if v := w.of(c, k); fits(v) {
			return v
		}
	}
	return nil
}

// advanceRecovery begins the next turn of the recovery phase, unless a caller of an open client is still at work. After
// the last turn, it has the clients closed.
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

// beginTurn schedules the calls of the next turn. It reports whether the stage has any left.
func (w *workload) beginTurn() (begun bool) {
	fits := (*caller).isSpare
	if w.recovery.stage == releasingKept || w.recovery.stage == unblockingKey {
		fits = func(v *caller) bool { return v.keeps && v.state == finished }
	}

	delay := w.delayOfTurn()
	for c := range w.p.Clients {
		calls := w.callsInTurn(c)
		for k := 0; k < w.perClient && calls > 0; k++ {
			if v := w.of(c, k); fits(v) {
				v.state = recovering
				w.schedule(v, Window{Min: delay, Max: delay})
				w.working[c]++
				calls--
				begun = true
			}
		}
	}
	if begun {
		w.expectWorkUntil(w.queue.Now() + delay)
	}
	return begun
}

// callsInTurn returns the most calls that client c makes in the next turn.
func (w *workload) callsInTurn(c int) int {
	r := &w.recovery
	t := &r.clients[c]
	turns, calls := 1, 1
	switch {
	case w.clients.all[c].closing:
		return 0
	case r.stage == gettingLock && !t.served:
		turns = w.p.recoveryAttempts()
	case r.stage == gettingLock || !t.served: // A client that has got no lock has been reported, and sits out the rest.
		return 0
	case r.stage == releasingKept:
		turns = keptMax + 1
	case r.stage == revisitingKeys:
		turns = t.numKeys
	case r.stage == crowding:
		calls = w.p.Crowd
	}
	if r.turn >= turns {
		return 0
	}
	return calls
}

// delayOfTurn returns the time until the calls of the next turn.
func (w *workload) delayOfTurn() clock.Time {
	switch r := &w.recovery; {
	case r.stage == gettingLock && r.turn == 0:
		return w.nemesis.burstEnd() - w.queue.Now() + clock.Millisecond
	case r.stage == gettingLock:
		// This lets any back-off, dial or other timer run out, even on a slow clock. Without it, a client that fails
		// calls at once while it has no connection would use up its attempts before it could connect.
		return 2 * w.p.Overrun()
	case !r.settled:
		// For its longest timeout after a disturbance, a client may refuse calls although it has served one.
		return w.p.Overrun()
	}
	return w.p.recoveryGap()
}

// callInRecovery makes the call of v for the current turn of the recovery phase.
func (w *workload) callInRecovery(v *caller) {
	r := &w.recovery
	if v.keeps {
		v.keeps = false
		w.endHold(v)
		return
	}

	v.key = w.p.ownKey(v.client)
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
		lease += 1000 * uint32(v.index) // The leases have to differ to serve as tags, and this saves the search.
	default:
	}

	// From the number of attempts, the invariant checker knows when the last has failed.
	e, _ := w.beginAcquire(v, wait, lease)
	e.Recovery = uint8(attemptsLeft)
	w.expectWorkUntil(w.queue.Now() + 2*clock.Time(v.lease)*clock.Millisecond) // A grant that is lost has to expire.
	w.emit()
	w.clients.step(v.client)
}

// holdInRecovery lets v hold the lock that it has been granted in the recovery phase. See mayRelease for a grant that
// must not be released: a forged one may have had the same token.
func (w *workload) holdInRecovery(v *caller, mayRelease bool) {
	r := &w.recovery
	r.clients[v.client].served = true
	keeps := r.stage == blockingKey || r.stage == gettingLock && !w.p.NoExpiry
	if mayRelease && !keeps {
		w.schedule(v, Window{Min: w.p.recoveryGap(), Max: w.p.recoveryGap()})
		return
	}
	v.keeps = mayRelease
	w.finish(v)
}

// maybeRepeatAttempt may schedule another try for v, whose acquire has just failed, and reports whether it has.
//
// A client without a connection may refuse a call at once, and dial in the background. If it also closes idle
// connections, that one is gone again by the next attempt. So an attempt that is refused at once is repeated, once,
// when a dial has had its time and no timer can have given it up.
func (w *workload) maybeRepeatAttempt(v *caller) (scheduled bool) {
	r := &w.recovery
	t := &r.clients[v.client]
	if r.stage != gettingLock || w.clients.all[v.client].closing {
		return false
	}

	atOnce := w.queue.Now()-t.triedAt <= w.p.recoveryGap()
	t.repeated = r.turn < w.p.recoveryAttempts() && atOnce && !t.repeated
	if t.repeated {
		delay := w.p.Server.Admission + w.p.Traits.ShortestTimeout/2
		v.state = recovering
		w.schedule(v, Window{Min: delay, Max: delay})
	}
	return t.repeated
}
