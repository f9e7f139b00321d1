package cluster

import (
	"math/bits"

	"ticketing/client/demux"
	"ticketing/model/trace"
	"ticketing/sim/clock"
	"ticketing/sim/state"
)

//go:generate go tool stringer -type=callerState

// A callerState determines what a caller does on its next turn.
type callerState uint8

const (
	thinking     callerState = iota // the turn starts an acquire
	acquiring                       // the turn, if one is scheduled, cancels the acquire
	holding                         // the turn releases or abandons the lock
	releasing                       // the turn, if one is scheduled, cancels a release or starts another
	closing                         // the turn closes the client, whose callers have all finished
	closingAgain                    // the turn closes the client again, then tries to acquire
	finished                        // there are no more turns
)

// workload drives the callers of all clients.
type workload struct {
	component
	clients *clients
	all     []caller
}

// A caller works in rounds: it thinks, acquires a lock, holds it and releases it.
type caller struct {
	client   int
	index    int // position among the callers of the client
	state    callerState
	left     int16 // remaining acquires
	key      int16
	open     uint8      // pending operations, one bit per part (see trace.PartAcquire)
	again    bool       // release once more when the pending releases have returned
	repeated bool       // that extra release has been scheduled in this round
	joins    uint8      // remaining releases to start while the first is pending
	token    uint64     // token of the latest grant
	until    demux.Time // end of the lease on the client's clock; used only by probeGrant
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
	w.all = state.Resize(w.all, w.p.Clients*w.p.Callers)
	for i := range w.all {
		w.all[i] = caller{client: i / w.p.Callers, index: i % w.p.Callers, state: thinking, left: int16(w.p.Ops)}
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
	switch v.state {
	case thinking:
		if w.chance("caller.close", w.p.Workload.CloseProb) {
			w.close(v.client)
			return
		}
		w.acquire(v)
	case acquiring:
		w.cancel(v, trace.PartAcquire)
	case holding:
		if w.chance("caller.late-cancel", w.p.Workload.LateCancelProb) {
			w.cancel(v, trace.PartAcquire) // must have no effect (rule grant-wins)
		}
		w.endHold(v)
	case releasing:
		w.joinOrCancel(v)
	case closing:
		w.close(v.client)
	case closingAgain:
		w.closeAgain(v)
	}
}

func (w *workload) acquire(v *caller) {
	p := &w.p.Workload
	v.left--
	v.state = acquiring
	v.open |= 1 << trace.PartAcquire
	v.key = int16(w.choose("caller.key", len(w.p.Keys)))
	wait, lease := w.terms()

	in := w.clients.newInput(demux.InputAcquire)
	op := trace.OpOf(v.index, trace.PartAcquire)
	in.Op = w.coreOp(op)
	in.Key = w.p.Keys[v.key]
	in.Wait = wait
	in.Lease = lease
	timeout := demux.Time(0)
	if w.chance("caller.deadline", p.DeadlineProb) {
		timeout = 1 + demux.Time(wait)*demux.Time(clock.Millisecond)/4*demux.Time(p.DeadlineQuarters)
		in.Deadline = w.clients.local(v.client) + timeout
	}
	if w.chance("caller.cancel", p.CancelProb) {
		w.schedule(v, p.CancelIn)
	}

	e := w.clients.begin(trace.AcquireCalled, v.client)
	e.Op = op
	e.Key = v.key
	e.Wait = wait
	e.Lease = lease
	e.Deadline = clock.Time(timeout)
	w.emit()
	w.clients.step(v.client)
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
	return wait, lease
}

func (w *workload) cancel(v *caller, part int) {
	op := trace.OpOf(v.index, part)
	w.clients.begin(trace.CancelCalled, v.client).Op = op
	w.emit()

	w.clients.newInput(demux.InputCancel).Op = w.coreOp(op)
	w.clients.step(v.client)
}

// endHold releases the lock, or abandons it to expire.
func (w *workload) endHold(v *caller) {
	p := &w.p.Workload
	if w.chance("caller.forget", p.ForgetProb) {
		w.next(v)
		return
	}

	v.state = releasing
	v.again = !v.repeated && w.chance("caller.release-again", p.ReleaseAgainProb)
	v.joins = 0
	if w.chance("caller.join", p.JoinProb) {
		v.joins = 1 + uint8(w.choose("caller.joins", p.JoinsMax))
	}
	if v.joins > 0 || w.chance("caller.cancel-release", p.CancelReleaseProb) {
		w.schedule(v, p.CancelIn)
	}
	w.release(v, trace.PartRelease)
}

func (w *workload) release(v *caller, part int) {
	v.open |= 1 << part
	op := trace.OpOf(v.index, part)
	e := w.clients.begin(trace.ReleaseCalled, v.client)
	e.Op = op
	e.Key = v.key
	e.Token = v.token
	w.emit()

	in := w.clients.newInput(demux.InputRelease)
	in.Op = w.coreOp(op)
	in.Key = w.p.Keys[v.key]
	in.Token = v.token
	w.clients.step(v.client)
}

// joinOrCancel starts another concurrent release, or cancels a pending one.
func (w *workload) joinOrCancel(v *caller) {
	p := &w.p.Workload
	open := bits.OnesCount8(v.open >> trace.PartRelease)
	if v.joins == 0 || open > 1 && w.chance("caller.cancel-release", p.CancelReleaseProb) {
		if v.joins > 0 {
			w.schedule(v, p.CancelIn)
		}
		w.cancel(v, w.chooseWhere("caller.which-release", trace.NumParts, v.isOpenRelease))
		return
	}

	v.joins--
	if v.joins > 0 || w.chance("caller.cancel-release", p.CancelReleaseProb) {
		w.schedule(v, p.CancelIn)
	}

	// Use the lowest free part. One is free because a round has at most 1+JoinsMax concurrent releases.
	w.release(v, trace.PartRelease+bits.TrailingZeros8(^(v.open>>trace.PartRelease)))
}

func (v *caller) isOpenRelease(part int) bool {
	return part >= trace.PartRelease && v.open&(1<<part) != 0
}

// setOutcome copies the result in a completion effect to an event. The enumerations of packages demux and trace have
// equal values, which a test verifies.
func setOutcome(o *trace.Event, e *demux.Effect) {
	o.Outcome = trace.Outcome(e.Outcome)
	o.Cause = trace.Cause(e.Cause)
	o.Token = e.Token
	o.Lease = e.Lease
	o.Resent = e.Resent
	o.Tries = e.Tries
}

// completed hands an outcome to its caller. If no such operation is pending, it only emits the event, and an invariant
// reports the error.
func (w *workload) completed(c int, e *demux.Effect) {
	op := w.traceOp(e.Op)
	event := w.clients.begin(trace.OutcomeReached, c)
	event.Op = op
	setOutcome(event, e)
	w.emit()

	if op == trace.CloseOp {
		w.clients.all[c].closed = true
		return
	}
	k, part := trace.CallerOf(op)
	if k >= w.p.Callers || w.of(c, k).open&(1<<part) == 0 {
		return
	}

	v := w.of(c, k)
	v.open &^= 1 << part
	switch {
	case part == trace.PartAcquire && e.Outcome == demux.Granted:
		v.state = holding
		v.token = e.Token
		w.probeGrant(v, e.Lease)
		w.schedule(v, w.p.Workload.Hold)
	case v.open != 0: // wait for the other releases
	case part != trace.PartAcquire && v.again:
		// Release on a later turn: the core is still in its step and cannot take an input.
		v.again = false
		v.repeated = true
		v.state = holding
		w.schedule(v, w.p.Workload.CancelIn)
	default:
		w.next(v)
	}
}

// next schedules the next round of v, or finishes v.
func (w *workload) next(v *caller) {
	v.joins = 0
	v.repeated = false
	cl := &w.clients.all[v.client]
	if v.left > 0 && !cl.closing {
		v.state = thinking
		w.schedule(v, w.p.Workload.Think)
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
			w.next(v)
		}
	}
}

// close closes client c and stops its idle callers.
func (w *workload) close(c int) {
	w.clients.all[c].closing = true
	for k := range w.p.Callers {
		if v := w.of(c, k); v.state == thinking || v.state == holding || v.state == closing {
			v.state = finished
			w.queue.Clear(w.slotOf(v))
		}
	}
	w.callClose(c, trace.CloseCalled)

	v := w.of(c, 0)
	if v.state == finished && w.chance("caller.close-again", w.p.Workload.CloseAgainProb) {
		v.state = closingAgain
		w.schedule(v, w.p.Workload.CancelIn)
	}
}

func (w *workload) callClose(c int, kind trace.Kind) {
	w.clients.begin(kind, c).Op = trace.CloseOp
	w.emit()

	w.clients.newInput(demux.InputClose).Op = w.coreOp(trace.CloseOp)
	w.clients.step(c)
}

// closeAgain closes a client for the second time, which must have no effect, and then tries to use it.
func (w *workload) closeAgain(v *caller) {
	v.state = finished
	w.callClose(v.client, trace.CloseRepeated)
	if v.left > 0 {
		w.acquire(v)
	}
}

func (w *workload) encode(e *encoder) {
	for i := range w.all {
		v := &w.all[i]
		e.Uint(uint64(v.state), uint64(v.left), uint64(v.open), uint64(v.joins))
		e.Bool(v.again, v.repeated)
		if v.state == holding || v.state == releasing {
			e.Uint(uint64(v.key), v.token)
		}
	}
}
