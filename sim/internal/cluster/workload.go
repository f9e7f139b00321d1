package cluster

import (
	"cmp"
	"math/bits"
	"slices"

	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/engine/choice"
	"ticketing/sim/engine/clock"
	"ticketing/sim/engine/state"
)

// A callerState determines what a caller does on its next turn.
type callerState uint8

const (
	thinking      callerState = iota // start an acquire
	acquiring                        // cancel the pending acquire or close the client, if a turn is scheduled
	holding                          // release or abandon the lock
	releasing                        // cancel a pending release or start another, if a turn is scheduled
	recovering                       // make the next recovery-phase call
	closing                          // close the client, now that all its callers have finished
	closingAgain                     // close the client a second time, then try to acquire
	finished                         // no more turns
	acquiringLate                    // start an acquire even though the client is closed
)

// workload drives the callers of all clients.
//
// Every call follows the same sequence:
//
//  1. The workload builds a trace event and a client input.
//  2. [env.inject] emits the event and counts the fault that caused the call, if any.
//  3. [clients.step] passes the input to the client.
//  4. [workload.completed] receives the outcome, in the same step or a later one.
type workload struct {
	component `state:"own"`
	clients   *clients `state:"own"`
	nemesis   *nemesis `state:"own"`
	all       []caller
	perClient int                   `state:"config"` // see Params.allCallers
	working   [trace.MaxClients]int // unfinished callers per client; not maintained once the client is closed
	retired   []tag                 // tags of recently returned acquires whose requests may still be written

	// nextArrival is the earliest time for each client's next unscheduled open-loop acquire; see scheduleRound.
	nextArrival [trace.MaxClients]clock.Time `state:"unexplored: no scope is open-loop"`

	idle     idleState `state:"unexplored: only guests have idle periods"`
	recovery recovery  `state:"unexplored: no scope has a recovery phase"`
}

// A caller simulates application code that uses a client. In each round it waits for a while, acquires a lock, holds
// it, and releases it.
type caller struct {
	state      callerState
	left       int16  // remaining acquires; used only in model checker scopes
	key        int16  // key of the latest acquire, as an index into Params.Keys
	open       uint8  // bitmask of pending calls, indexed by trace.PartAcquire, trace.PartRelease, etc.
	willRepeat bool   // release the lock again after the pending releases return
	repeating  bool   // the repeated release is scheduled or in progress
	joins      uint8  // number of concurrent releases still to start
	unsent     uint8  // number of NotSent acquires since the last grant, capped at maxDoublings
	token      uint64 // token of the latest grant

	client int        `state:"config"`
	index  int        `state:"config"` // index among the client's callers
	until  clock.Time `state:"report"` // end of the lease on the client's clock; used only by hitGrantProbes

	// lease is the latest acquire's lease in milliseconds, rounded up to whole seconds.
	lease uint32 `state:"unexplored: all leases in a scope are equal, because the core needs no tags"`

	// written is true if the latest acquire's request has been written.
	written bool `state:"unexplored: it only decides whether to retire a tag, and the core needs no tags"`

	keeps bool `state:"unexplored: no scope has a recovery phase"` // the recovery phase will release the grant

	// promised is true if the caller promised to release the grant of its latest acquire.
	promised bool
	// keeping is the bit in open of the release that keeps that promise, or 0.
	keeping uint8

	invalid  bool     `state:"unexplored: the core gets no bad arguments"` // the latest acquire has a bad argument
	badLease uint32   `state:"unexplored: the core gets no bad arguments"` // the latest acquire's lease, if too long
	attempts attempts `state:"unexplored: only guests retry"`              // the latest acquire's attempts

	// badWaitEnds is when the latest acquire's wait ends, if that wait is too long and the caller cannot cancel.
	badWaitEnds clock.Time `state:"unexplored: the core gets no bad arguments"`

	// cancelledBy is the fault that scheduled the pending acquire's cancellation. The zero value means fault.Cancel.
	cancelledBy fault.Fault `state:"unexplored: only a preemption sets it, and the core is never preempted"`

	// returned is a bitmask of the calls in the latest round that have returned. It uses the same bits as open.
	returned uint8
}

// openReleases returns the bitmask of v's pending releases.
func (v *caller) openReleases() uint8 { return v.open &^ (1 << trace.PartAcquire) }

// isOpenRelease reports whether part identifies one of v's pending releases.
func (v *caller) isOpenRelease(part int) bool { return v.openReleases()&(1<<part) != 0 }

// isInRound reports whether v has a pending call or holds a lock.
func (v caller) isInRound() bool { return v.open != 0 || v.state == holding }

// isBetweenCalls reports whether v has no pending call and is waiting to make its next regular call.
func (v *caller) isBetweenCalls() bool {
	switch v.state {
	case thinking, holding, recovering, closing:
		return true
	}
	return false
}

// releaseOp finds the call that produced a release request. It returns client c's first pending Release call with the
// given key and token. It returns 0 if there is none, which happens when the client releases an unwanted grant on its
// own.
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
	clear(w.nextArrival[:])
	w.idle = idleState{}
	w.recovery = recovery{}
	w.perClient = w.p.allCallers()
	w.all = state.Resize(w.all, w.p.Clients*w.perClient)
	for i := range w.all {
		w.all[i] = caller{client: i / w.perClient, index: i % w.perClient, state: finished, left: int16(w.p.Rounds)}
	}
}

// start schedules the first turn of every caller, except the extra callers reserved for the recovery phase.
func (w *workload) start() {
	for c := range w.p.Clients {
		w.working[c] = w.p.Callers
		for k := range w.p.Callers {
			w.scheduleRound(w.of(c, k), w.p.Workload.Think)
		}
	}
}

// of returns client c's k'th caller.
func (w *workload) of(c, k int) *caller { return &w.all[c*w.perClient+k] }

// slotOf returns the event queue slot for v's next turn.
func (w *workload) slotOf(v *caller) int {
	return w.firstSlot[callerTurn] + v.client*w.perClient + v.index
}

// schedule schedules v's next turn after a delay, replacing any turn already scheduled.
func (w *workload) schedule(v *caller, delay Window) { w.arm(w.slotOf(v), delay) }

// scheduleRound schedules v's next acquire. In a closed-loop workload, v waits for the given delay. In an open-loop
// workload, v takes its client's next arrival instead, so acquires keep their pace while other callers are stuck.
func (w *workload) scheduleRound(v *caller, delay Window) {
	v.state = thinking
	if gap := w.p.Workload.ArrivalGap; gap > 0 {
		now := w.queue.Now()
		from := max(now, w.nextArrival[v.client])
		delay = Window{Min: from - now, Max: from - now + gap}
		w.nextArrival[v.client] = from + gap
		w.expectWorkUntil(from + gap)
	}
	w.schedule(v, delay)
}

// act runs v's turn.
func (w *workload) act(v *caller) {
	// During an idle period, callers finish their current rounds but do not start new ones or close their clients.
	if v.state == thinking || v.state == closing {
		if postponed := w.postponeForIdle(v); postponed {
			return
		}
	}

	switch v.state {
	case thinking:
		w.maybeCancelLate(v)
		w.startRound(v)
	case acquiring:
		w.interruptAcquire(v)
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
	// End the workload when a replay runs out of recorded choices. The shrinker truncates recordings, and we do not
	// want to run thousands more operations past the end. In a normal run, w.confirm always returns true.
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

// hasWork reports whether v may start another round. In a model checker scope, each caller has its own round limit.
// Otherwise all callers share the Params.Ops budget.
func (w *workload) hasWork(v *caller) bool { return v.left > 0 || w.opsLeft > 0 }

// mayClose reports whether a fault may close a client before its callers are done. A closed client never reopens, so
// closing it too soon would waste most of a long run. An early close is therefore allowed only near the end of the
// workload.
func (w *workload) mayClose() bool { return w.opsLeft <= 100 }

// acquire makes v call Acquire with a random key, wait and lease. Faults may add a deadline, pass a bad argument or
// a context that is already done, or cancel the call later.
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
	v.promised = p.Promises > 0 && w.chance("caller.promise", p.Promises)
	e.Promised, in.Promised = v.promised, v.promised
	injected := fault.None
	if hasDeadline {
		injected = fault.Deadline
		e.Deadline = p.Deadline
		in.Deadline = w.deadlineIn(v, p.Deadline)
		v.attempts.deadline = in.Deadline
	}
	if w.draws(fault.BadArgument) {
		injected = fault.BadArgument
		w.spoilArgument(v, e, in)
	} else if !hasDeadline && w.draws(fault.DoneContext) {
		injected = fault.DoneContext
		e.Deadline = w.endContext(v, in)
	}
	if w.draws(fault.Cancel) {
		// Schedule the cancellation but do not record the fault yet, because the acquire may return first.
		w.schedule(v, p.CancelIn)
	}
	w.inject(injected)
	w.clients.step(v.client)
}

// deadlineIn converts a relative deadline into an Input.Deadline on the clock of v's client.
func (w *workload) deadlineIn(v *caller, fromNow clock.Time) clock.Time {
	// Zero means "no deadline", so use -1 if the deadline happens to be exactly 0.
	return cmp.Or(w.clients.local(v.client)+fromNow, -1)
}

// endContext gives the call a context that is already done, as often happens when an application defers Release. The
// context is either cancelled or past its deadline, chosen at random. The result is the deadline relative to now (a
// negative duration), or 0 if the context has no deadline.
func (w *workload) endContext(v *caller, call *adapter.Input) (deadline clock.Time) {
	call.Cancelled = true
	if w.p.Traits.Deadlines && w.choose("caller.timed-out", 2) == 1 {
		deadline = -clock.Second
		call.Deadline = w.deadlineIn(v, deadline)
	}
	return deadline
}

// tagged reports whether each of a client's pending acquires must have a unique (key, lease) pair; see [tag]. We use
// tags if WorkloadParams.Tags is set or the client cannot report which call produced a request.
func (w *workload) tagged() bool {
	return w.p.Workload.Tags || w.clients.all[0].process.attributor == nil
}

// beginAcquire prepares an acquire of v.key with the given wait and lease, in milliseconds. It returns the
// AcquireCalled event and the client input, both of which may still be modified. To make the call, emit the event and
// then call clients.step.
func (w *workload) beginAcquire(v *caller, wait, lease uint32) (*trace.Event, *adapter.Input) {
	v.lease = trace.RoundUpToSeconds(lease)
	if w.tagged() {
		// Pass durations that need no rounding, because we do not know how this client rounds. The lease is part of the
		// tag and must reach the wire unchanged.
		v.lease = w.uniqueLease(v.tag())
		lease = v.lease
		wait = w.p.Traits.Wire.Wait(wait)
	}
	w.idle.noteAcquire(wait, v.lease)
	v.state = acquiring
	v.open |= 1 << trace.PartAcquire
	v.returned, v.written, v.promised, v.cancelledBy = 0, false, false, fault.None
	v.invalid, v.badLease, v.badWaitEnds, v.attempts = false, 0, 0, attempts{began: w.queue.Now()}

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

// drawWaitAndLease returns a random wait and lease, in milliseconds. The wait is WaitsMax, WaitsMax/8 or 0, raised to
// WaitsMin if necessary. The lease is one of four evenly spaced values from LeaseMin to LeaseMax.
func (w *workload) drawWaitAndLease() (wait, lease uint32) {
	p := &w.p.Workload
	wait = p.WaitsMax
	lease = p.LeaseMin
	if p.WaitsMax > 0 {
		wait = [...]uint32{wait, wait / 8, 0}[w.choose("caller.wait", 3)]
	}
	if p.LeaseMax > p.LeaseMin {
		lease += uint32(uint64(w.choose("caller.lease", 4)) * uint64(p.LeaseMax-p.LeaseMin) / 3)
	}
	return max(wait, p.WaitsMin), lease
}

// interruptAcquire runs a turn of v during its acquire.
func (w *workload) interruptAcquire(v *caller) {
	if !v.attempts.closes {
		w.cancelAcquire(v)
	} else if !w.clients.all[v.client].closing {
		w.closeClient(v.client, fault.CallerClose)
	}
}

// cancelAcquire makes v cancel its pending acquire.
func (w *workload) cancelAcquire(v *caller) {
	v.attempts.cancelled = true
	w.cancel(v, trace.PartAcquire, cmp.Or(v.cancelledBy, fault.Cancel))
}

// cancel makes v cancel the call identified by part. The trace attributes the cancellation to fault f.
func (w *workload) cancel(v *caller, part int, f fault.Fault) {
	op := trace.OpOf(v.index, part)
	w.clients.begin(trace.CancelCalled, v.client).Op = op
	w.inject(f)

	w.clients.newInput(adapter.Cancel).Op = op
	w.clients.step(v.client)
}

// mayCancel reports whether any fault that cancels a call is enabled in this run.
func (e *env) mayCancel() bool {
	return slices.ContainsFunc([]fault.Fault{fault.Cancel, fault.CancelAtGrant, fault.CancelRelease, fault.LateCancel},
		e.enabled)
}

// maybeCancelLate may cancel a call that has already returned, as happens in practice whenever a context or abort
// signal outlives its call. The client must ignore the cancellation. This catches leftover cancellation handlers, which
// could close a connection that other callers need.
//
// The caller v must have no pending calls.
func (w *workload) maybeCancelLate(v *caller) {
	if v.returned == 0 || !w.draws(fault.LateCancel) {
		return
	}
	hasReturned := func(part int) bool { return v.returned&(1<<part) != 0 }
	w.cancel(v, w.chooseWhere("caller.which-returned", trace.NumParts, hasReturned), fault.LateCancel)
}

// endHold makes a caller release its lock. Faults may add concurrent releases, cancel a release, or repeat the release
// later. Under the Forget fault, the caller lets the lease expire instead.
func (w *workload) endHold(v *caller) {
	p := &w.p.Workload
	if w.recovery.inProgress() { // Inject no caller faults during recovery.
		v.state = releasing
		w.release(v, trace.PartRelease, fault.None)
		return
	}
	if w.maybeInject(fault.Forget, noTarget) {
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

// release makes a caller release its lock. The part number distinguishes concurrent releases of the same grant. If this
// is an extra release caused by a fault, f identifies the fault; otherwise f is fault.None.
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

	// As in client.Do, the caller's last release keeps the promise. Other releases may precede it or run beside it.
	in.Promised = v.promised && f != fault.JoinRelease && !v.willRepeat
	e.Promised = in.Promised
	if in.Promised {
		v.keeping = 1 << part
	}

	// An event can record only one fault, so DoneContext applies only to regular releases.
	if f == fault.None && !w.recovery.inProgress() && w.draws(fault.DoneContext) {
		f = fault.DoneContext
		w.endContext(v, in)
	}
	w.inject(f)
	w.clients.step(v.client)
}

// maybeScheduleJoinOrCancel is called just before a caller starts a release. It may schedule a follow-up action that
// either starts a concurrent release or cancels a pending one; see joinOrCancel.
func (w *workload) maybeScheduleJoinOrCancel(v *caller) {
	if v.joins > 0 || w.draws(fault.CancelRelease) {
		w.schedule(v, w.p.Workload.CancelIn)
	}
}

// joinOrCancel performs a caller's next action while it has a release pending. The caller either starts a concurrent
// release of the same grant (a join) or cancels a pending release.
func (w *workload) joinOrCancel(v *caller) {
	if v.joins == 0 { // With no releases left to start, this turn must be a cancellation.
		w.cancelRelease(v)
		return
	}

	// Sometimes cancel a release before starting the next one. Leave at least one pending, or the caller would move on
	// without starting its remaining releases.
	if bits.OnesCount8(v.openReleases()) > 1 && w.draws(fault.CancelRelease) {
		w.schedule(v, w.p.Workload.CancelIn)
		w.cancelRelease(v)
		return
	}

	v.joins--
	w.maybeScheduleJoinOrCancel(v)

	// Find an unused part number. One must exist, because at most 1+JoinsMax releases are pending at a time.
	part := trace.PartRelease
	for v.isOpenRelease(part) {
		part++
	}
	w.release(v, part, fault.JoinRelease)
}

// cancelRelease cancels one of v's pending releases at random. It does nothing if it draws the release that keeps a
// promise, because client.Do makes that release without a context.
func (w *workload) cancelRelease(v *caller) {
	part := w.chooseWhere("caller.which-release", trace.NumParts, v.isOpenRelease)
	if v.keeping != 1<<part {
		w.cancel(v, part, fault.CancelRelease)
	}
}

// completed handles a call result from client c. It emits OutcomeReached and lets the caller proceed. We emit the event
// even if the result matches no pending call, so that the invariant checker can report the error.
func (w *workload) completed(c int, result *adapter.Effect) {
	if !result.Outcome.Valid() {
		breach("a call returns an unknown outcome")
	}

	v, part := w.findOpenCall(c, result.Op)
	// If a retry helper gives up between attempts, the trace already has the outcome of its last call.
	givesUp := v != nil && part == trace.PartAcquire && v.attempts.between && isRetryable(result.Outcome)
	if !givesUp {
		w.emitOutcome(c, v, result)
	}
	if v == nil {
		return
	}

	v.open &^= 1 << part
	v.keeping &= v.open
	v.returned |= 1 << part
	if callFailed(result.Outcome) {
		w.noteFailedKey(v)
	}
	if part == trace.PartAcquire {
		w.acquireReturned(v, result)
	} else {
		w.releaseReturned(v, result.Outcome)
	}
}

// emitOutcome emits OutcomeReached for a result from client c. v is the caller, or nil if the result matches no call.
func (w *workload) emitOutcome(c int, v *caller, result *adapter.Effect) {
	e := w.clients.begin(trace.OutcomeReached, c)
	e.Outcome = result.Outcome
	e.Op = result.Op
	e.Cause = result.Cause
	e.Token = result.Token
	e.Lease = result.Lease
	e.Deadline = result.Valid // the grant's remaining validity, according to the client
	e.Attempts = result.Attempts
	if v != nil && result.Outcome == trace.Granted && result.Lease == 0 {
		// Reporting the lease is optional. Default to the requested lease, which is what the server grants.
		e.Lease = cmp.Or(v.badLease, v.lease)
	}
	w.emit()
}

// findOpenCall looks up op among client c's pending acquires and releases. It returns the caller that made the call and
// a part number, such as trace.PartAcquire, that identifies the call. If op is not pending, the returned caller is nil.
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

// acquireReturned handles the result of v's acquire: v either holds the lock or waits before trying again.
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

// beginHold records that v was granted a lock with the given token and schedules the release.
func (w *workload) beginHold(v *caller, token uint64) {
	v.unsent = 0
	// Call mayRelease before setting v.token, or it would mistake this grant for a duplicate.
	mayRelease := w.mayRelease(v.client, token)
	v.state = holding
	v.token = token
	w.hitGrantProbes(v)
	w.nemesis.countGrant()

	switch {
	case w.recovery.inProgress():
		w.holdInRecovery(v, mayRelease)
	case mayRelease:
		w.schedule(v, w.drawHold(v))
	default:
		w.endRound(v, w.p.Workload.Think)
	}
}

// drawHold returns how long v holds the lock that it has just been granted.
func (w *workload) drawHold(v *caller) Window {
	p := &w.p.Workload
	lease, took := clock.Time(v.lease)*clock.Millisecond, w.queue.Now()-v.attempts.began
	left, margin := lease-took, lease/500 // Clients allow 0.1% for drift, so end on both sides of that.
	if !p.HoldsFromCall || left < margin || left > holdFromCallMax {
		return p.Hold
	}

	// After a quick acquire, it hardly matters whether a client counts from the call or from the grant.
	prob := uint16(choice.ProbOne / 8)
	if took > lease/10 {
		prob *= 6
	}
	if !w.chance("caller.hold-from-call", prob) {
		return p.Hold
	}
	return Window{Min: left - margin, Max: left + margin/2}
}

// holdFromCallMax keeps long leases from making a run outlast Params.QuiescentIn.
const holdFromCallMax = 10 * clock.Second

// releaseReturned handles the result of a release. When v's last pending release returns, the round ends. If
// v.willRepeat is set, v releases the same lock again first.
func (w *workload) releaseReturned(v *caller, outcome trace.Outcome) {
	if v.open != 0 {
		return
	}
	if !v.willRepeat {
		if callFailed(outcome) {
			v = w.keepForRecovery(v, false)
		}
		w.endRound(v, w.p.Workload.Think)
		return
	}

	// Defer the repeated release to a later turn, because the client cannot accept input in the middle of a step.
	v.willRepeat = false
	v.repeating = true
	v.state = holding
	w.schedule(v, w.p.Workload.CancelIn)
}

// mayRelease reports whether client c may be asked to release a newly granted token. A Byzantine node can grant the
// same token twice, but only clients with the RepeatedRelease trait support releasing it twice.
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

// maxDoublings limits how many times a caller's retry delay doubles after NotSent acquires.
const maxDoublings = 5

// backOff makes a caller wait before trying again after a failed acquire. The delay doubles with each NotSent outcome.
// Such calls can fail immediately, so without backoff a single outage could use up all of the run's operations.
func (w *workload) backOff(v *caller, outcome trace.Outcome) {
	// opsLeft is always 0 in a model checker scope, so v.unsent stays 0 and does not enlarge the state space.
	if outcome == trace.NotSent && w.opsLeft > 0 {
		v.unsent = min(v.unsent+1, maxDoublings)
	}
	retry := w.p.Workload.Retry
	w.endRound(v, Window{Min: retry.Min << v.unsent, Max: retry.Max << v.unsent})
}

// endRound schedules a caller's next acquire after the given delay. If no work is left or the client is closing, it
// stops the caller instead.
func (w *workload) endRound(v *caller, delay Window) {
	v.joins = 0
	v.repeating = false
	w.idle.busyAt = w.queue.Now()
	if !w.hasWork(v) || w.clients.all[v.client].closing {
		w.finish(v)
		return
	}
	w.scheduleRound(v, delay)
}

// finish stops a caller that has no work left. When a client's last caller stops, finish advances the recovery phase.
// In runs without a recovery phase, it schedules the client's Close instead.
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

// stop marks v as finished and cancels its next turn.
func (w *workload) stop(v *caller) {
	v.state = finished
	w.queue.Clear(w.slotOf(v))
}

// scheduleClose schedules v to close its client, which has no work left.
func (w *workload) scheduleClose(v *caller) {
	v.state = closing
	w.schedule(v, cmp.Or(w.p.Workload.CloseIn, w.p.Workload.Think))
}

// crashed abandons client c's pending calls and held locks after a crash. Its callers move on to their next round.
func (w *workload) crashed(c int) {
	w.recovery.clients[c] = clientRecovery{}
	for k := range w.perClient {
		v := w.of(c, k)
		v.returned, v.keeps = 0, false // The restarted process knows nothing about earlier calls and grants.
		if v.isInRound() {
			v.open, v.keeping = 0, 0
			v.willRepeat = false
			w.endRound(v, w.p.Workload.Think)
		}
	}
}

// closeClient stops client c's idle callers and calls Close. If the client has no Close method, closeClient terminates
// its process instead. The argument f is the fault that caused an early close, or fault.None.
func (w *workload) closeClient(c int, f fault.Fault) {
	w.clients.markClosing(c)
	if !slices.ContainsFunc(w.clients.all, func(cl client) bool { return !cl.closing }) {
		// Extend the run's time limit, because leases may take hours to expire. We do this only once all clients are
		// closing. Otherwise we might simulate a stuck client for hours before reporting it.
		w.expectWorkUntil(w.queue.Now() + 2*clock.Time(w.p.Workload.LeaseMax)*clock.Millisecond)
	}
	cancels := f != fault.None && w.p.Workload.CancelsOnClose && w.enabled(fault.Cancel)
	for k := range w.perClient {
		switch v := w.of(c, k); {
		case v.isBetweenCalls():
			w.stopCaller(v)
		case cancels && v.state == acquiring && !v.attempts.cancelled:
			w.queue.Clear(w.slotOf(v)) // The cancellation may also have been scheduled for later.
			w.cancelAcquire(v)
		}
	}
	// A recovery turn waits for every open client, so closing this client may let the next turn begin.
	if w.p.Recovery && w.recovery.stage != afterRecovery {
		w.advanceRecovery()
	}
	if !w.p.Traits.Shutdown {
		w.clients.stop(c)
		return
	}
	w.callClose(c, trace.CloseCalled, f)

	// Only caller 0 ever calls Close a second time, and only if it has finished its work.
	v := w.of(c, 0)
	if v.state == finished && w.draws(fault.CloseAgain) {
		v.state = closingAgain
		w.schedule(v, w.p.Workload.CancelIn)
	}
}

// stopCaller stops a caller from making further calls because its client is closing. Under the CallAfterClose fault,
// the caller makes one more call instead: a release if it holds a lock, or an acquire otherwise.
func (w *workload) stopCaller(v *caller) {
	if v.state == holding && v.promised {
		return // Close waits for this caller, which releases its lock on schedule.
	}
	if !w.maybeInject(fault.CallAfterClose, noTarget) {
		w.stop(v)
		return
	}
	if v.state != holding {
		v.state = acquiringLate
	}
	w.schedule(v, w.p.Workload.CancelIn)
}

// callClose calls Close on client c and emits an event of the given kind, attributed to fault f.
func (w *workload) callClose(c int, kind trace.Kind, f fault.Fault) {
	e, in := w.clients.begin(kind, c), w.clients.newInput(adapter.Shutdown)
	e.Op, in.Op = trace.CloseOp, trace.CloseOp
	if deadline := w.p.Workload.CloseDeadline; deadline != 0 && kind == trace.CloseCalled {
		e.Deadline, in.Deadline = deadline, w.deadlineIn(w.of(c, 0), deadline)
	}
	w.inject(f)
	w.clients.step(c)
}

// closeAgain closes v's client a second time, which must have no effect, and then tries to use it.
func (w *workload) closeAgain(v *caller) {
	v.state = finished
	w.callClose(v.client, trace.CloseRepeated, fault.CloseAgain)
	if w.hasWork(v) {
		w.acquire(v)
	}
}

// copyFrom copies src's state into w when the cluster is cloned.
func (w *workload) copyFrom(src *workload) {
	w.all = append(w.all[:0], src.all...)
	w.retired = append(w.retired[:0], src.retired...)
	w.perClient, w.working = src.perClient, src.working
	w.nextArrival, w.idle, w.recovery = src.nextArrival, src.idle, src.recovery
}

// encode appends the workload's state for the model checker. It includes a caller's key, lease and token only while
// they matter, so that stale values from earlier rounds do not make equivalent states look different.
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
		e.Uint(uint64(v.state), uint64(v.left), uint64(v.open), uint64(v.keeping), uint64(v.joins), uint64(v.unsent))
		e.Bool(v.willRepeat, v.repeating, v.promised && v.isInRound())
		if v.state != finished && w.enabled(fault.LateCancel) {
			e.Uint(uint64(v.returned))
		}
		if v.state == acquiring && w.tagged() {
			e.Uint(uint64(v.key), uint64(v.lease))
			e.Bool(v.written)
		}
		// Under ByzantineOwnGrant, the token still matters after the round ends, because a node may resend the grant.
		if v.state == holding || v.state == releasing || w.enabled(fault.ByzantineOwnGrant) {
			e.Uint(uint64(v.key), v.token)
		}
	}
}
