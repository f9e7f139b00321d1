package cluster

import (
	"cmp"
	"math/bits"
	"slices"

	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/engine/clock"
	"ticketing/sim/engine/state"
)

// A callerState determines what a caller does on its next turn.
type callerState uint8

const (
	thinking      callerState = iota // the turn starts an acquire
	acquiring                        // the turn, if one is scheduled, cancels the acquire
	holding                          // the turn releases or abandons the lock
	releasing                        // the turn, if one is scheduled, cancels a release or starts another
	recovering                       // the turn makes a call of the recovery phase
	closing                          // the turn closes the client, whose callers have all finished
	closingAgain                     // the turn closes the client again, then tries to acquire
	finished                         // there are no more turns
	acquiringLate                    // the turn starts an acquire, although the client has been closed
)

// workload drives the callers of all clients.
//
// Every call takes the same course. The workload starts an event and an input for it, and completes both. It emits the
// event with inject, which also counts the fault that the call stands for, if that is not fault.None. Then it passes
// the input to the client with clients.step. The outcome comes back through completed, in that step or a later one.
type workload struct {
	component `state:"own"`
	clients   *clients `state:"own"`
	nemesis   *nemesis `state:"own"`
	all       []caller
	perClient int                   `state:"config"` // see Params.allCallers
	working   [trace.MaxClients]int // how many callers of each client have not finished; it lapses once that is closed
	retired   []tag                 // the tags of the latest acquires that may still be written, if they are tagged

	rest     rest     `state:"unused: only a guest rests"`
	recovery recovery `state:"unused: no scope has a recovery phase"`
}

// A caller works in rounds: it thinks, acquires a lock, holds it and releases it.
type caller struct {
	state      callerState
	left       int16  // remaining acquires, in a scope
	key        int16  // key of the latest acquire, as an index into Params.Keys
	open       uint8  // the calls that have not returned: bit i stands for part i of the round
	willRepeat bool   // the caller will release the lock once more when its open releases have returned
	repeating  bool   // the releases have returned, and the repeated release is scheduled or under way
	joins      uint8  // how many more releases the caller will start while one is open
	unsent     uint8  // how many acquires since the latest grant were not sent, up to maxDoublings
	token      uint64 // token of the latest grant

	client int        `state:"config"`
	index  int        `state:"config"`       // position among the callers of the client
	lease  uint32     `state:"unused: tags"` // lease of the latest acquire in milliseconds, rounded up to whole seconds
	until  clock.Time `state:"report"`       // end of the lease on the client's clock; used only by hitGrantProbes

	keeps   bool `state:"unused: no scope has a recovery phase"` // the recovery phase is to release the latest grant
	written bool `state:"unused: tags"`                          // the request of the latest acquire has been written

	// cancelledBy is the fault that has scheduled the cancel of the open acquire, if that is not fault.Cancel.
	cancelledBy fault.Fault `state:"unused: preemption"`

	// returned is like open, for the calls of the latest round that have returned.
	returned uint8 `state:"unused: no scope cancels late"`
}

// openReleases returns the bits of v.open that stand for releases.
func (v *caller) openReleases() uint8 { return v.open &^ (1 << trace.PartAcquire) }

// isOpenRelease reports whether the given part of the round of v is a release that has not returned.
func (v *caller) isOpenRelease(part int) bool { return v.openReleases()&(1<<part) != 0 }

// isInRound reports whether v has an open call or holds a lock.
func (v caller) isInRound() bool { return v.open != 0 || v.state == holding }

// isIdle reports whether v has no open call, and is waiting for the turn in which it makes its next ordinary one.
func (v *caller) isIdle() bool {
	switch v.state {
	case thinking, holding, recovering, closing:
		return true
	}
	return false
}

// releaseOp returns the call to which a release frame of client c belongs: the first open release of that key and
// token. It returns 0 if no caller is releasing that grant, as when the client releases an orphan.
func (w *workload) releaseOp(c int, key int16, token uint64) trace.OpID {
	for k := range w.perClient {
		v := w.of(c, k)
		if v.openReleases() != 0 && v.key == key && v.token == token {
			return trace.OpOf(k, bits.TrailingZeros8(v.openReleases()))
		}
	}
	return 0
}

// reset prepares the callers for a new run.
func (w *workload) reset() {
	w.retired = w.retired[:0]
	w.rest = rest{}
	w.recovery = recovery{}
	w.perClient = w.p.allCallers()
	w.all = state.Resize(w.all, w.p.Clients*w.perClient)
	for i := range w.all {
		w.all[i] = caller{client: i / w.perClient, index: i % w.perClient, state: finished, left: int16(w.p.Rounds)}
	}
}

// start schedules the first turn of every caller, apart from those that only the recovery phase needs.
func (w *workload) start() {
	for c := range w.p.Clients {
		w.working[c] = w.p.Callers
		for k := range w.p.Callers {
			w.of(c, k).state = thinking
			w.schedule(w.of(c, k), w.p.Workload.Think)
		}
	}
}

// of returns caller k of client c.
func (w *workload) of(c, k int) *caller { return &w.all[c*w.perClient+k] }

// slotOf returns the slot of the event queue that holds the next turn of v.
func (w *workload) slotOf(v *caller) int {
	return w.firstSlot[callerTurn] + v.client*w.perClient + v.index
}

// schedule gives v its next turn after a delay. That replaces any turn that v had.
func (w *workload) schedule(v *caller, delay Window) { w.arm(w.slotOf(v), delay) }

// act takes the turn of v.
func (w *workload) act(v *caller) {
	// During a rest, the callers finish their rounds, but none starts a new one or closes its client.
	if v.state == thinking || v.state == closing {
		if postponed := w.postponeForRest(v); postponed {
			return
		}
	}

	switch v.state {
	case thinking:
		w.maybeCancelLate(v)
		w.startRound(v)
	case acquiring:
		w.cancel(v, trace.PartAcquire, cmp.Or(v.cancelledBy, fault.Cancel))
	case holding:
		w.maybeCancelLate(v)
		w.endHold(v)
	case releasing:
		w.joinOrCancel(v)
	case recovering:
		w.callInRecovery(v)
	case closing:
		w.closeClient(v.client, fault.None)
	case closingAgain:
		w.closeAgain(v)
	case acquiringLate:
		w.acquire(v)
	}
}

// startRound starts an acquire, unless the workload is over or the caller closes its client instead.
func (w *workload) startRound(v *caller) {
	// A seed always confirms. A replay that has used up its recorded draws does not, so a recording that the shrinker
	// has cut short is not followed by thousands of further operations.
	if w.opsLeft > 0 && !w.confirm("caller.go-on") {
		w.opsLeft = 0
	}
	if last := w.p.LastCallAt; last > 0 && w.queue.Now() > last {
		w.opsLeft = 0
	}
	if last := w.p.LastCallStep; last > 0 && w.log.step > last {
		w.opsLeft = 0
	}

	switch {
	case !w.hasWork(v):
		w.finish(v)
	case w.mayClose() && w.draws(fault.CallerClose):
		w.closeClient(v.client, fault.CallerClose)
	default:
		w.acquire(v)
	}
}

// hasWork reports whether v may start another round. In a scope each caller has its own count of rounds. In any other
// run all callers share Params.Ops.
func (w *workload) hasWork(v *caller) bool { return v.left > 0 || w.opsLeft > 0 }

// mayClose reports whether a fault may close a client before its callers are done. That is allowed only near the end of
// the workload, because a closed client stays closed, and a long run would be cut short.
func (w *workload) mayClose() bool { return w.opsLeft <= 100 }

// acquire makes v call Acquire, with a key, a wait and a lease that it draws. Faults may give the call a deadline or a
// context that is already done, and may cancel it later.
func (w *workload) acquire(v *caller) {
	p := &w.p.Workload
	v.left = max(0, v.left-1)
	w.opsLeft = max(0, w.opsLeft-1)
	w.expectWorkUntil(w.queue.Now())
	v.key = int16(w.choose("caller.key", w.p.numSharedKeys()))
	wait, lease := w.drawWaitAndLease()
	hasDeadline := w.draws(fault.Deadline)
	if hasDeadline {
		wait = max(wait, p.WaitWithDeadline)
	}

	e, in := w.beginAcquire(v, wait, lease)
	injected := fault.None
	if hasDeadline {
		injected = fault.Deadline
		e.Deadline = p.Deadline
		in.Deadline = w.deadlineIn(v, p.Deadline)
	} else if w.draws(fault.DoneContext) {
		injected = fault.DoneContext
		e.Deadline = w.endContext(v, in)
	}
	if w.draws(fault.Cancel) {
		// This fault is injected only in that turn, because the acquire may return first.
		w.schedule(v, p.CancelIn)
	}
	w.inject(injected)
	w.clients.step(v.client)
}

// deadlineIn returns the Input.Deadline for a call of v that is to end the given time from now.
func (w *workload) deadlineIn(v *caller, fromNow clock.Time) clock.Time {
	// In an input, 0 means that there is no deadline. So one that happens to fall on 0 is moved to just before it.
	return cmp.Or(w.clients.local(v.client)+fromNow, -1)
}

// endContext makes the context of a call of v done already. It draws whether the context has been cancelled or has
// timed out, as that of a deferred release often has. If it has timed out, endContext returns the time to the deadline,
// which is negative. Otherwise it returns 0.
func (w *workload) endContext(v *caller, call *adapter.Input) (deadline clock.Time) {
	call.Cancelled = true
	if w.p.Traits.Deadlines && w.choose("caller.timed-out", 2) == 1 {
		deadline = -clock.Second
		call.Deadline = w.deadlineIn(v, deadline)
	}
	return deadline
}

// tagged reports whether each acquire gets a unique tag, that is, a key and lease that no other open acquire of its
// client has. This is needed if the client cannot say which call a frame belongs to, and a scenario can also ask for
// it.
func (w *workload) tagged() bool {
	return w.p.Workload.Tags || w.clients.all[0].process.attributor == nil
}

// beginAcquire opens an acquire of v.key, with a wait and a lease in milliseconds. It returns the event AcquireCalled
// and the input for the client. Its caller may add to both, and must then emit the event and step the client.
func (w *workload) beginAcquire(v *caller, wait, lease uint32) (*trace.Event, *adapter.Input) {
	v.lease = trace.RoundUpToSeconds(lease)
	if w.tagged() {
		// The frame must carry exactly the lease of the tag, and it is unknown how this client would round a fraction
		// of a second. So it is given times that need no rounding.
		v.lease = w.uniqueLease(v.tag())
		lease = v.lease
		wait = w.p.Traits.Wire.Wait(wait)
	}
	w.rest.noteAcquire(wait, v.lease)
	v.state = acquiring
	v.open |= 1 << trace.PartAcquire
	v.returned, v.written, v.cancelledBy = 0, false, fault.None

	in := w.clients.newInput(adapter.Acquire)
	in.Op = trace.OpOf(v.index, trace.PartAcquire)
	in.Key = w.p.Keys[v.key]
	in.Wait = wait
	in.Lease = lease

	e := w.clients.begin(trace.AcquireCalled, v.client)
	e.Op = in.Op
	e.Key = v.key
	e.Wait = wait
	e.Lease = lease
	return e, in
}

// drawWaitAndLease draws the times of an acquire, in milliseconds. The wait is all, an eighth or none of WaitsMax, but
// at least WaitsMin. The lease is one of four evenly spaced values from LeaseMin to LeaseMax.
func (w *workload) drawWaitAndLease() (wait, lease uint32) {
	p := &w.p.Workload
	wait = p.WaitsMax
	lease = p.LeaseMin
	if p.WaitsMax > 0 {
		switch w.choose("caller.wait", 3) {
		case 1:
			wait /= 8
		case 2:
			wait = 0
		}
	}
	if p.LeaseMax > p.LeaseMin {
		lease += uint32(uint64(w.choose("caller.lease", 4)) * uint64(p.LeaseMax-p.LeaseMin) / 3)
	}
	return max(wait, p.WaitsMin), lease
}

// cancel makes v cancel the call that is the given part of its round. The trace names f as the fault that causes this.
func (w *workload) cancel(v *caller, part int, f fault.Fault) {
	op := trace.OpOf(v.index, part)
	w.clients.begin(trace.CancelCalled, v.client).Op = op
	w.inject(f)

	w.clients.newInput(adapter.Cancel).Op = op
	w.clients.step(v.client)
}

// maybeCancelLate may make v, which has no open call, cancel one that has returned. A real caller does that whenever
// its context or abort signal covers more than the call. The client must ignore it: a listener that has outlived its
// call would close a connection that other callers need.
func (w *workload) maybeCancelLate(v *caller) {
	if v.returned == 0 || !w.draws(fault.LateCancel) {
		return
	}
	hasReturned := func(part int) bool { return v.returned&(1<<part) != 0 }
	w.cancel(v, w.chooseWhere("caller.which-returned", trace.NumParts, hasReturned), fault.LateCancel)
}

// endHold makes v release its lock, or abandon it to expire. Before a release it draws what else v will do: start more
// releases while this one is open, cancel one, or release once more after all have returned.
func (w *workload) endHold(v *caller) {
	p := &w.p.Workload
	if w.recovery.isUnderWay() { // Nothing is to disturb this release.
		v.state = releasing
		w.release(v, trace.PartRelease, fault.None)
		return
	}
	if w.strikes(fault.Forget, nowhere) {
		w.endRound(w.keepForRecovery(v, true), p.Think)
		return
	}

	w.opsLeft = max(0, w.opsLeft-1)
	v.state = releasing
	v.willRepeat = !v.repeating && w.draws(fault.ReleaseAgain)
	v.joins = 0
	if w.draws(fault.JoinRelease) {
		v.joins = 1 + uint8(w.choose("caller.joins", p.JoinsMax))
	}
	w.maybeScheduleJoinOrCancel(v)

	cause := fault.None
	if v.repeating {
		cause = fault.ReleaseAgain
	}
	w.release(v, trace.PartRelease, cause)
}

// release makes v call Release, as the given part of its round. If the release is an extra one, f is the fault that
// causes it. For the ordinary release of a round, f is fault.None.
func (w *workload) release(v *caller, part int, f fault.Fault) {
	v.open |= 1 << part
	op := trace.OpOf(v.index, part)
	e := w.clients.begin(trace.ReleaseCalled, v.client)
	e.Op = op
	e.Key = v.key
	e.Token = v.token

	in := w.clients.newInput(adapter.Release)
	in.Op = op
	in.Key = w.p.Keys[v.key]
	in.Grant = trace.OpOf(v.index, trace.PartAcquire)
	in.Token = v.token

	// An event names one fault at most, so only an ordinary release can get a context that is done.
	if f == fault.None && !w.recovery.isUnderWay() && w.draws(fault.DoneContext) {
		f = fault.DoneContext
		w.endContext(v, in)
	}
	w.inject(f)
	w.clients.step(v.client)
}

// maybeScheduleJoinOrCancel gives v, which is about to start a release, a turn while that release is open. It needs one
// if it has more releases to start, or if a fault makes it cancel one.
func (w *workload) maybeScheduleJoinOrCancel(v *caller) {
	if v.joins > 0 || w.draws(fault.CancelRelease) {
		w.schedule(v, w.p.Workload.CancelIn)
	}
}

// joinOrCancel takes the turn of a caller that has an open release. It either joins that release, by starting another
// of the same grant, or cancels one.
func (w *workload) joinOrCancel(v *caller) {
	if v.joins == 0 { // Then the turn was scheduled for a cancellation.
		w.cancelRelease(v)
		return
	}

	// A release may also be cancelled between two joins, but not the only open one. Its return would end the round, and
	// leave nothing to join.
	if bits.OnesCount8(v.openReleases()) > 1 && w.draws(fault.CancelRelease) {
		w.schedule(v, w.p.Workload.CancelIn)
		w.cancelRelease(v)
		return
	}

	v.joins--
	w.maybeScheduleJoinOrCancel(v)

	// A part is free, because a round has at most 1+JoinsMax releases at a time.
	part := trace.PartRelease
	for v.isOpenRelease(part) {
		part++
	}
	w.release(v, part, fault.JoinRelease)
}

// cancelRelease draws one of the open releases of v and cancels it.
func (w *workload) cancelRelease(v *caller) {
	part := w.chooseWhere("caller.which-release", trace.NumParts, v.isOpenRelease)
	w.cancel(v, part, fault.CancelRelease)
}

// completed handles the effect with which client c returns from a call. It emits OutcomeReached, and lets the caller
// proceed. If no such call is open, it only emits the event, and an invariant reports the error.
func (w *workload) completed(c int, result *adapter.Effect) {
	if !result.Outcome.Valid() {
		breach("a call returns an unknown outcome")
	}

	v, part := w.findOpenCall(c, result.Op)
	e := w.clients.begin(trace.OutcomeReached, c)
	e.Outcome = result.Outcome
	e.Op = result.Op
	e.Cause = result.Cause
	e.Token = result.Token
	e.Lease = result.Lease
	e.Deadline = result.Valid // This is how much longer the client says that a grant is valid.
	e.Tries = result.Tries
	if v != nil && result.Outcome == trace.Granted && result.Lease == 0 {
		// A client need not report the lease of a grant. The server grants the one that was asked for.
		e.Lease = v.lease
	}
	w.emit()
	if v == nil {
		return
	}

	v.open &^= 1 << part
	v.returned |= 1 << part
	if hadTrouble(result.Outcome) {
		w.noteTrouble(v)
	}
	if part == trace.PartAcquire {
		w.acquireReturned(v, result)
	} else {
		w.releaseReturned(v, result.Outcome)
	}
}

// findOpenCall returns the caller of client c that has the acquire or release op open, and which part of its round op
// is. It returns nil if no caller has.
func (w *workload) findOpenCall(c int, op trace.OpID) (v *caller, part int) {
	if op == 0 || op >= trace.OpOf(w.perClient, 0) {
		return nil, 0
	}
	k, part := trace.CallerOf(op)
	v = w.of(c, k)
	if v.open&(1<<part) == 0 {
		return nil, 0
	}
	return v, part
}

// acquireReturned lets v proceed after its acquire has returned: it holds the lock, or pauses before its next round.
func (w *workload) acquireReturned(v *caller, result *adapter.Effect) {
	if w.tagged() && v.mayWriteAfter(result.Outcome) {
		w.retire(v.tag())
	}
	if result.Outcome == trace.Granted {
		w.beginHold(v, result.Token)
	} else if scheduled := w.maybeRepeatAttempt(v); !scheduled {
		w.backOff(v, result.Outcome)
	}
}

// beginHold lets v hold the lock that it has been granted with the given token, and schedules the release.
func (w *workload) beginHold(v *caller, token uint64) {
	v.unsent = 0
	mayRelease := w.mayRelease(v.client, token) // This must be asked before v has the token too.
	v.state = holding
	v.token = token
	w.hitGrantProbes(v)
	w.nemesis.countGrant()

	switch {
	case w.recovery.isUnderWay():
		w.holdInRecovery(v, mayRelease)
	case mayRelease:
		w.schedule(v, w.p.Workload.Hold)
	default:
		w.endRound(v, w.p.Workload.Think)
	}
}

// releaseReturned lets v proceed after one of its releases has returned. Once all have, v ends its round, unless it is
// to release the lock once more.
func (w *workload) releaseReturned(v *caller, outcome trace.Outcome) {
	if v.open != 0 {
		return
	}
	if !v.willRepeat {
		if hadTrouble(outcome) {
			v = w.keepForRecovery(v, false)
		}
		w.endRound(v, w.p.Workload.Think)
		return
	}

	// The release has to wait for a later turn, because the client is still in its step and cannot take an input.
	v.willRepeat = false
	v.repeating = true
	v.state = holding
	w.schedule(v, w.p.Workload.CancelIn)
}

// mayRelease reports whether a caller of client c that has just been granted a token may release it. A Byzantine node
// can grant one token twice, and a client without the trait RepeatedRelease must not be asked to release it twice.
func (w *workload) mayRelease(c int, token uint64) bool {
	if w.p.Traits.RepeatedRelease {
		return true
	}
	for k := range w.perClient {
		if w.of(c, k).token == token {
			return false
		}
	}
	return true
}

// maxDoublings is how many times the pause of a caller can double while its acquires are not sent.
const maxDoublings = 5

// backOff ends the round of v, whose acquire has failed, and makes it pause before the next. The pause doubles with
// each acquire that was not sent. Such calls can fail at once, so they would otherwise use up Params.Ops during one
// outage.
func (w *workload) backOff(v *caller, outcome trace.Outcome) {
	// In a scope opsLeft is always 0, so the pause does not grow there, and the count adds no states.
	if outcome == trace.NotSent && w.opsLeft > 0 {
		v.unsent = min(v.unsent+1, maxDoublings)
	}
	retry := w.p.Workload.Retry
	w.endRound(v, Window{Min: retry.Min << v.unsent, Max: retry.Max << v.unsent})
}

// endRound ends the round of v and schedules its next one after a delay. If no work is left, or the client is being
// closed, v finishes instead.
func (w *workload) endRound(v *caller, delay Window) {
	v.joins = 0
	v.repeating = false
	w.rest.busyAt = w.queue.Now()
	if !w.hasWork(v) || w.clients.all[v.client].closing {
		w.finish(v)
		return
	}
	v.state = thinking
	w.schedule(v, delay)
}

// finish handles a caller that will start no further round. The last caller of a client to finish closes that client,
// unless the recovery phase comes first.
func (w *workload) finish(v *caller) {
	w.stop(v)
	w.working[v.client]--
	switch {
	case w.working[v.client] > 0 || w.clients.all[v.client].closing:
	case w.p.Recovery:
		w.advanceRecovery()
	default:
		w.scheduleClose(v)
	}
}

// stop takes the next turn away from v, and gives it no other.
func (w *workload) stop(v *caller) {
	v.state = finished
	w.queue.Clear(w.slotOf(v))
}

// scheduleClose gives v a turn in which it closes its client, whose work is done.
func (w *workload) scheduleClose(v *caller) {
	v.state = closing
	w.schedule(v, cmp.Or(w.p.Workload.CloseIn, w.p.Workload.Think))
}

// crashed abandons the open calls and held locks of client c, which has crashed. Its callers proceed to their next
// round.
func (w *workload) crashed(c int) {
	w.recovery.clients[c] = trouble{}
	for k := range w.perClient {
		v := w.of(c, k)
		v.returned, v.keeps = 0, false // The new incarnation knows nothing of these calls and grants.
		if v.isInRound() {
			v.open = 0
			v.willRepeat = false
			w.endRound(v, w.p.Workload.Think)
		}
	}
}

// closeClient stops the idle callers of client c and calls its Close. If the client has no Close, its process is ended
// instead. If the callers are not done yet, f is the fault that closes the client early. Otherwise f is fault.None.
func (w *workload) closeClient(c int, f fault.Fault) {
	w.clients.markClosing(c)
	if !slices.ContainsFunc(w.clients.all, func(cl client) bool { return !cl.closing }) {
		// The leases may outlast the clients by hours. That time is granted only now, because until then it would have
		// to be simulated for a client that is stuck, and keeps waking up.
		w.expectWorkUntil(w.queue.Now() + 2*clock.Time(w.p.Workload.LeaseMax)*clock.Millisecond)
	}
	for k := range w.perClient {
		if v := w.of(c, k); v.isIdle() {
			w.stopCaller(v)
		}
	}
	if w.p.Recovery && w.recovery.stage != afterRecovery { // The other clients may have been waiting for this one.
		w.advanceRecovery()
	}
	if !w.p.Traits.Shutdown {
		w.clients.stop(c)
		return
	}
	w.callClose(c, trace.CloseCalled, f)

	// A second Close is always left to caller 0, provided that it has nothing else to do.
	v := w.of(c, 0)
	if v.state == finished && w.draws(fault.CloseAgain) {
		v.state = closingAgain
		w.schedule(v, w.p.Workload.CancelIn)
	}
}

// stopCaller ends the rounds of an idle caller whose client is being closed. With the fault CallAfterClose, the caller
// is unaware of the Close and makes one more call: the release of its lock if it has one, and otherwise an acquire.
func (w *workload) stopCaller(v *caller) {
	if !w.strikes(fault.CallAfterClose, nowhere) {
		w.stop(v)
		return
	}
	if v.state != holding {
		v.state = acquiringLate
	}
	w.schedule(v, w.p.Workload.CancelIn)
}

// callClose calls Close on client c. It reports the call in an event of the given kind, which names f as its cause.
func (w *workload) callClose(c int, kind trace.Kind, f fault.Fault) {
	w.clients.begin(kind, c).Op = trace.CloseOp
	w.inject(f)

	w.clients.newInput(adapter.Shutdown).Op = trace.CloseOp
	w.clients.step(c)
}

// closeAgain closes the client of v for the second time, which must have no effect, and then tries to use it.
func (w *workload) closeAgain(v *caller) {
	v.state = finished
	w.callClose(v.client, trace.CloseRepeated, fault.CloseAgain)
	if w.hasWork(v) {
		w.acquire(v)
	}
}

// copyFrom gives w the state of src, for a clone of the cluster.
func (w *workload) copyFrom(src *workload) {
	w.all = append(w.all[:0], src.all...)
	w.retired = append(w.retired[:0], src.retired...)
	w.perClient, w.working = src.perClient, src.working
	w.rest, w.recovery = src.rest, src.recovery
}

// encode appends the state of the workload for the model checker. It includes the key, lease and token of a caller only
// while they matter, so that states which differ only in what is left over from earlier rounds count as one.
func (w *workload) encode(e *encoder) {
	for _, working := range w.working[:w.p.Clients] {
		e.Uint(uint64(working))
	}
	e.Uint(uint64(len(w.retired)))
	for _, t := range w.retired {
		e.Uint(uint64(t.client), uint64(t.key), uint64(t.lease))
	}
	for i := range w.all {
		v := &w.all[i]
		e.Uint(uint64(v.state), uint64(v.left), uint64(v.open), uint64(v.joins), uint64(v.unsent))
		e.Bool(v.willRepeat, v.repeating)
		if v.state == acquiring && w.tagged() {
			e.Uint(uint64(v.key), uint64(v.lease))
			e.Bool(v.written)
		}
		// With ByzantineOwnGrant, a node may repeat the latest grant of a caller even after its round has ended.
		if v.state == holding || v.state == releasing || w.enabled(fault.ByzantineOwnGrant) {
			e.Uint(uint64(v.key), v.token)
		}
	}
}
