package cluster

import (
	"cmp"
	"math/bits"

	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/clock"
	"ticketing/sim/state"
)

// A callerState determines what a caller does on its next turn.
type callerState uint8

const (
	thinking      callerState = iota // the turn starts an acquire
	acquiring                        // the turn, if one is scheduled, cancels the acquire
	holding                          // the turn releases or abandons the lock
	releasing                        // the turn, if one is scheduled, cancels a release or starts another
	recovering                       // the turn starts an acquire of the recovery phase
	closing                          // the turn closes the client, whose callers have all finished
	closingAgain                     // the turn closes the client again, then tries to acquire
	finished                         // there are no more turns
	acquiringLate                    // the turn starts an acquire, although the client has been closed
)

// workload drives the callers of all clients.
type workload struct {
	component `state:"own"`
	clients   *clients `state:"own"`
	nemesis   *nemesis `state:"own"`
	all       []caller
	retired   []tag // the tags of the latest Indeterminate acquires, if the clients need tags
	attempts  int   // acquires that remain of the recovery phase

	rest rest `state:"unused: guests"`
}

// A caller works in rounds: it thinks, acquires a lock, holds it and releases it.
type caller struct {
	state    callerState
	left     int16 // remaining acquires, in a scope
	key      int16
	open     uint8  // pending operations, one bit per part (see trace.PartAcquire)
	again    bool   // release once more when the pending releases have returned
	repeated bool   // that extra release has been scheduled in this round
	joins    uint8  // remaining releases to start while the first is pending
	unsent   uint8  // how many acquires since its last grant were not sent, up to unsentMax
	token    uint64 // token of the latest grant

	client int        `state:"config"`
	index  int        `state:"config"`       // position among the callers of the client
	lease  uint32     `state:"unused: tags"` // lease of the latest acquire in milliseconds, rounded up to whole seconds
	until  clock.Time `state:"report"`       // end of the lease on the client's clock; used only by probeGrant
}

// releaseOp returns a pending release of token by a caller of client c, or 0.
func (w *workload) releaseOp(c int, key int16, token uint64) trace.OpID {
	for k := range w.p.Callers {
		if v := w.of(c, k); v.open>>trace.PartRelease != 0 && v.key == key && v.token == token {
			return trace.OpOf(k, bits.TrailingZeros8(v.open&^1))
		}
	}
	return 0
}

func (w *workload) reset() {
	w.retired = w.retired[:0]
	w.rest = rest{}
	w.attempts = w.p.recoveryAttempts()
	w.all = state.Resize(w.all, w.p.Clients*w.p.Callers)
	for i := range w.all {
		w.all[i] = caller{client: i / w.p.Callers, index: i % w.p.Callers, state: thinking, left: int16(w.p.Rounds)}
	}
}

func (w *workload) start() {
	for i := range w.all {
		w.schedule(&w.all[i], w.p.Workload.Think)
	}
}

// of returns caller k of client c.
func (w *workload) of(c, k int) *caller { return &w.all[c*w.p.Callers+k] }

func (w *workload) slotOf(v *caller) int { return w.slot[callerTurn] + v.client*w.p.Callers + v.index }

// schedule gives v a turn within a window.
func (w *workload) schedule(v *caller, in Window) { w.arm(w.slotOf(v), in) }

// act takes the turn of v.
func (w *workload) act(v *caller) {
	if (v.state == thinking || v.state == closing) && w.rests(v) {
		return
	}

	switch v.state {
	case thinking:
		w.startRound(v)
	case acquiring:
		w.cancel(v, trace.PartAcquire, fault.Cancel)
	case holding:
		if w.draws(fault.LateCancel) {
			w.cancel(v, trace.PartAcquire, fault.LateCancel) // must have no effect (rule grant-wins)
		}
		w.endHold(v)
	case releasing:
		w.joinOrCancel(v)
	case recovering:
		w.attemptRecovery(v)
	case closing:
		w.close(v.client, fault.None)
	case closingAgain:
		w.closeAgain(v)
	case acquiringLate:
		w.acquire(v)
	}
}

// startRound starts an acquire, unless the workload is over or the caller closes its client.
func (w *workload) startRound(v *caller) {
	if w.opsLeft > 0 && !w.confirm("caller.go-on") { // so a long run ends soon after its recording does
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
		w.close(v.client, fault.CallerClose)
	default:
		w.acquire(v)
	}
}

func (w *workload) hasWork(v *caller) bool { return v.left > 0 || w.opsLeft > 0 }

// mayClose reports whether a client may be closed before its callers are done. That must not cut a long run short.
func (w *workload) mayClose() bool { return w.opsLeft <= 100 }

func (w *workload) acquire(v *caller) {
	p := &w.p.Workload
	v.left = max(0, v.left-1)
	w.opsLeft = max(0, w.opsLeft-1)
	w.extendDeadline(w.queue.Now())
	v.key = int16(w.choose("caller.key", w.p.sharedKeys()))
	wait, lease := w.terms()

	e := w.beginAcquire(v, wait, lease)
	injected := fault.None
	if w.draws(fault.Deadline) {
		injected = fault.Deadline
		e.Deadline = p.Deadline
		w.clients.input.Deadline = cmp.Or(w.clients.local(v.client)+e.Deadline, -1) // 0 would mean none
	} else if w.draws(fault.DoneContext) {
		injected = fault.DoneContext
		e.Deadline = w.endContext(v)
	}
	if w.draws(fault.Cancel) {
		w.schedule(v, p.CancelIn) // the fault is injected then, unless the acquire returns first
	}
	w.inject(injected)
	w.clients.step(v.client)
}

// endContext makes the context of the call in the current input done already. It may have been cancelled, or have timed
// out, as that of a deferred release often has. It returns the time to the deadline, which is negative, or else 0.
func (w *workload) endContext(v *caller) (deadline clock.Time) {
	in := &w.clients.input
	in.Cancelled = true
	if w.p.Traits.Deadlines && w.choose("caller.timed-out", 2) == 1 {
		deadline = -clock.Second
		in.Deadline = cmp.Or(w.clients.local(v.client)+deadline, -1) // 0 would mean none
	}
	return deadline
}

// tagged reports whether acquires must be told apart by their tags.
func (w *workload) tagged() bool {
	return w.p.Workload.Tags || w.clients.all[0].process.attributor == nil
}

// beginAcquire starts the input and the event for an acquire of v.key.
func (w *workload) beginAcquire(v *caller, wait, lease uint32) *trace.Event {
	v.lease = wholeSeconds(lease)
	if w.tagged() { // how such a client rounds is unknown
		v.lease = w.uniqueLease(v.tag())
		wait, lease = wireWait(w.p.Traits.Wire, wait), v.lease
	}
	w.rest.noteAcquire(wait, v.lease)
	v.state = acquiring
	v.open |= 1 << trace.PartAcquire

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
	return e
}

// terms draws the wait and the lease of an acquire, in milliseconds.
func (w *workload) terms() (wait, lease uint32) {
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

// cancel cancels a part of the round of v, as fault f.
func (w *workload) cancel(v *caller, part int, f fault.Fault) {
	op := trace.OpOf(v.index, part)
	w.clients.begin(trace.CancelCalled, v.client).Op = op
	w.inject(f)

	w.clients.newInput(adapter.Cancel).Op = op
	w.clients.step(v.client)
}

// endHold releases the lock, or abandons it to expire.
func (w *workload) endHold(v *caller) {
	p := &w.p.Workload
	if w.strikes(fault.Forget, nowhere) {
		w.next(v, p.Think)
		return
	}

	w.opsLeft = max(0, w.opsLeft-1)
	v.state = releasing
	v.again = !v.repeated && w.draws(fault.ReleaseAgain)
	v.joins = 0
	if w.draws(fault.JoinRelease) {
		v.joins = 1 + uint8(w.choose("caller.joins", p.JoinsMax))
	}
	if v.joins > 0 || w.draws(fault.CancelRelease) {
		w.schedule(v, p.CancelIn)
	}
	if v.repeated {
		w.release(v, trace.PartRelease, fault.ReleaseAgain)
	} else {
		w.release(v, trace.PartRelease, fault.None)
	}
}

// release starts a release as a part of the round of v. It is fault f, unless it is the first of the round.
func (w *workload) release(v *caller, part int, f fault.Fault) {
	v.open |= 1 << part
	op := trace.OpOf(v.index, part)
	e := w.clients.begin(trace.ReleaseCalled, v.client)
	e.Op = op
	e.Key = v.key
	e.Token = v.token

	in := w.clients.newInput(adapter.Release)
	if f == fault.None && w.draws(fault.DoneContext) {
		f = fault.DoneContext
		w.endContext(v)
	}
	w.inject(f)

	in.Op = op
	in.Key = w.p.Keys[v.key]
	in.Grant = trace.OpOf(v.index, trace.PartAcquire)
	in.Token = v.token
	w.clients.step(v.client)
}

// joinOrCancel starts another concurrent release, or cancels a pending one.
func (w *workload) joinOrCancel(v *caller) {
	p := &w.p.Workload
	open := bits.OnesCount8(v.open >> trace.PartRelease)
	if v.joins == 0 || open > 1 && w.draws(fault.CancelRelease) {
		if v.joins > 0 {
			w.schedule(v, p.CancelIn)
		}
		w.cancel(v, w.chooseWhere("caller.which-release", trace.NumParts, v.isOpenRelease), fault.CancelRelease)
		return
	}

	v.joins--
	if v.joins > 0 || w.draws(fault.CancelRelease) {
		w.schedule(v, p.CancelIn)
	}

	// Use the lowest free part. One is free because a round has at most 1+JoinsMax concurrent releases.
	w.release(v, trace.PartRelease+bits.TrailingZeros8(^(v.open>>trace.PartRelease)), fault.JoinRelease)
}

func (v *caller) isOpenRelease(part int) bool {
	return part >= trace.PartRelease && v.open&(1<<part) != 0
}

// completed hands an outcome to its caller. If no such operation is pending, it only emits the event, and an invariant
// reports the error.
func (w *workload) completed(c int, e *adapter.Effect) {
	if !e.Outcome.Valid() {
		breach("a call returns an unknown outcome")
	}

	v, part := w.pending(c, e.Op)
	event := w.clients.begin(trace.OutcomeReached, c)
	event.Outcome = e.Outcome
	event.Op = e.Op
	event.Cause = e.Cause
	event.Token = e.Token
	event.Lease = e.Lease
	event.Deadline = e.Valid
	event.Tries = e.Tries
	if v != nil && e.Outcome == trace.Granted && e.Lease == 0 {
		event.Lease = v.lease
	}
	w.emit()

	if e.Op == trace.CloseOp {
		w.clients.all[c].closed = true
	}
	if v != nil {
		w.returned(v, part, e)
	}
}

// pending returns the caller and the part of an open acquire or release of client c, or nil if there is none.
func (w *workload) pending(c int, op trace.OpID) (*caller, int) {
	if op == 0 || op >= trace.OpOf(w.p.Callers, 0) {
		return nil, 0
	}
	k, part := trace.CallerOf(op)
	if w.of(c, k).open&(1<<part) == 0 {
		return nil, 0
	}
	return w.of(c, k), part
}

// returned lets v proceed after a part of its round has returned.
func (w *workload) returned(v *caller, part int, e *adapter.Effect) {
	v.open &^= 1 << part
	if part == trace.PartAcquire && e.Outcome.InDoubt() && w.tagged() {
		w.retire(v.tag())
	}

	switch {
	case part == trace.PartAcquire && e.Outcome == trace.Granted:
		if int(v.key) == w.p.sharedKeys() {
			w.attempts = 0
		}
		v.unsent = 0
		mayRelease := w.mayRelease(v.client, e.Token)
		v.state = holding
		v.token = e.Token
		w.probeGrant(v, v.lease)
		w.nemesis.countGrant()
		if mayRelease {
			w.schedule(v, w.p.Workload.Hold)
		} else {
			w.next(v, w.p.Workload.Think)
		}
	case v.open != 0: // wait for the other releases
	case part != trace.PartAcquire && v.again:
		// Release on a later turn: the client is still in its step and cannot take an input.
		v.again = false
		v.repeated = true
		v.state = holding
		w.schedule(v, w.p.Workload.CancelIn)
	case part == trace.PartAcquire:
		w.backOff(v, e.Outcome)
	default:
		w.next(v, w.p.Workload.Think)
	}
}

// mayRelease reports whether a caller of client c that has just been granted a token may release it. A byzantine node
// can grant one token twice, and a client without RepeatedRelease must not be asked to release it twice.
func (w *workload) mayRelease(c int, token uint64) bool {
	if w.p.Traits.RepeatedRelease {
		return true
	}
	for k := range w.p.Callers {
		if w.of(c, k).token == token {
			return false
		}
	}
	return true
}

// unsentMax is how often the pause of a caller doubles.
const unsentMax = 5

// backOff pauses after an acquire that has failed. Otherwise the callers that fail at once would use up the run.
func (w *workload) backOff(v *caller, outcome trace.Outcome) {
	if outcome == trace.NotSent && w.opsLeft > 0 {
		v.unsent = min(v.unsent+1, unsentMax)
	}
	in := w.p.Workload.Retry
	w.next(v, Window{Min: in.Min << v.unsent, Max: in.Max << v.unsent})
}

// next schedules the next round of v within a window, or finishes v.
func (w *workload) next(v *caller, in Window) {
	v.joins = 0
	v.repeated = false
	w.rest.busyAt = w.queue.Now()
	if !w.hasWork(v) || w.clients.all[v.client].closing {
		w.finish(v)
		return
	}
	v.state = thinking
	w.schedule(v, in)
}

// finish ends the rounds of v. The last caller of a client goes on to the recovery phase, and closes the client.
func (w *workload) finish(v *caller) {
	cl := &w.clients.all[v.client]
	if v.client == 0 && w.attempts > 0 && cl.done == w.p.Callers-1 && !cl.closing {
		w.scheduleRecovery(v)
		return
	}

	v.state = finished
	w.queue.Clear(w.slotOf(v))
	cl.done++
	if cl.done == w.p.Callers && !cl.closing {
		v.state = closing
		w.schedule(v, w.p.Workload.Think)
	}
}

// crashed abandons the pending operations and held locks of client c. Its callers proceed to their next round.
func (w *workload) crashed(c int) {
	for k := range w.p.Callers {
		if v := w.of(c, k); v.open != 0 || v.state == holding {
			v.open = 0
			v.again = false
			w.next(v, w.p.Workload.Think)
		}
	}
}

// close closes client c, or ends its process if it cannot be closed, and stops its idle callers. It is fault
// f, unless the callers are done.
func (w *workload) close(c int, f fault.Fault) {
	w.clients.all[c].closing = true
	for k := range w.p.Callers {
		if v := w.of(c, k); v.state == thinking || v.state == holding || v.state == recovering || v.state == closing {
			w.stop(v)
		}
	}
	if !w.p.Traits.Shutdown {
		w.clients.all[c].closed = true
		w.clients.begin(trace.ClientStopped, c)
		w.emit()
		w.clients.exit(c)
		return
	}
	w.callClose(c, trace.CloseCalled, f)

	v := w.of(c, 0)
	if v.state == finished && w.draws(fault.CloseAgain) {
		v.state = closingAgain
		w.schedule(v, w.p.Workload.CancelIn)
	}
}

// stop ends the rounds of an idle caller whose client is being closed. It may not have heard of that, and make one more
// call: the release of its lock if it has one, and otherwise an acquire.
func (w *workload) stop(v *caller) {
	if !w.strikes(fault.CallAfterClose, nowhere) {
		v.state = finished
		w.queue.Clear(w.slotOf(v))
		return
	}
	if v.state != holding {
		v.state = acquiringLate
	}
	w.schedule(v, w.p.Workload.CancelIn)
}

func (w *workload) callClose(c int, kind trace.Kind, f fault.Fault) {
	w.clients.begin(kind, c).Op = trace.CloseOp
	w.inject(f)

	w.clients.newInput(adapter.Shutdown).Op = trace.CloseOp
	w.clients.step(c)
}

// closeAgain closes a client for the second time, which must have no effect, and then tries to use it.
func (w *workload) closeAgain(v *caller) {
	v.state = finished
	w.callClose(v.client, trace.CloseRepeated, fault.CloseAgain)
	if w.hasWork(v) {
		w.acquire(v)
	}
}

func (w *workload) copyFrom(src *workload) {
	w.all = append(w.all[:0], src.all...)
	w.retired = append(w.retired[:0], src.retired...)
	w.attempts = src.attempts
	w.rest = src.rest
}

func (w *workload) encode(e *encoder) {
	e.Uint(uint64(w.attempts), uint64(len(w.retired)))
	for _, t := range w.retired {
		e.Uint(uint64(t.client), uint64(t.key), uint64(t.lease))
	}
	for i := range w.all {
		v := &w.all[i]
		e.Uint(uint64(v.state), uint64(v.left), uint64(v.open), uint64(v.joins), uint64(v.unsent))
		e.Bool(v.again, v.repeated)
		if v.state == acquiring && w.tagged() {
			e.Uint(uint64(v.key), uint64(v.lease))
		}
		if v.state == holding || v.state == releasing || w.enabled(fault.ByzantineOwnGrant) {
			e.Uint(uint64(v.key), v.token)
		}
	}
}
