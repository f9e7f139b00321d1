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
func (a *workload) releaseOp(c int, key int16, token uint64) trace.OpID {
	for k := range a.p.Callers {
		if v := a.of(c, k); v.open>>trace.PartRelease != 0 && v.key == key && v.token == token {
			return trace.OpOf(k, bits.TrailingZeros8(v.open&^1))
		}
	}
	return 0
}

func (a *workload) reset() {
	a.all = state.Resize(a.all, a.p.Clients*a.p.Callers)
	for i := range a.all {
		a.all[i] = caller{client: i / a.p.Callers, index: i % a.p.Callers, state: thinking, left: int16(a.p.Ops)}
	}
}

func (a *workload) start() {
	for i := range a.all {
		a.schedule(&a.all[i], a.p.Workload.Think)
	}
}

// of returns caller k of client c.
func (a *workload) of(c, k int) *caller { return &a.all[c*a.p.Callers+k] }

func (a *workload) slotOf(v *caller) int { return a.slot[callerTurn] + v.client*a.p.Callers + v.index }

// schedule gives v a turn within a window.
func (a *workload) schedule(v *caller, in Window) { a.arm(a.slotOf(v), in) }

// act takes the turn of v.
func (a *workload) act(v *caller) {
	switch v.state {
	case thinking:
		if a.chance("caller.close", a.p.Workload.CloseProb) {
			a.close(v.client)
			return
		}
		a.acquire(v)
	case acquiring:
		a.cancel(v, trace.PartAcquire)
	case holding:
		if a.chance("caller.late-cancel", a.p.Workload.LateCancelProb) {
			a.cancel(v, trace.PartAcquire) // must have no effect (rule grant-wins)
		}
		a.endHold(v)
	case releasing:
		a.joinOrCancel(v)
	case closing:
		a.close(v.client)
	case closingAgain:
		a.closeAgain(v)
	}
}

func (a *workload) acquire(v *caller) {
	p := &a.p.Workload
	v.left--
	v.state = acquiring
	v.open |= 1 << trace.PartAcquire
	v.key = int16(a.choose("caller.key", len(a.p.Keys)))
	wait, lease := a.terms()

	in := a.clients.newInput(demux.InputAcquire)
	op := trace.OpOf(v.index, trace.PartAcquire)
	in.Op = a.coreOp(op)
	in.Key = a.p.Keys[v.key]
	in.Wait = wait
	in.Lease = lease
	timeout := demux.Time(0)
	if a.chance("caller.deadline", p.DeadlineProb) {
		timeout = 1 + demux.Time(wait)*demux.Time(clock.Millisecond)/4*demux.Time(p.DeadlineQuarters)
		in.Deadline = a.clients.local(v.client) + timeout
	}
	if a.chance("caller.cancel", p.CancelProb) {
		a.schedule(v, p.CancelIn)
	}

	e := a.clients.begin(trace.AcquireCalled, v.client)
	e.Op = op
	e.Key = v.key
	e.Wait = wait
	e.Lease = lease
	e.Deadline = clock.Time(timeout)
	a.emit()
	a.clients.step(v.client)
}

// terms draws the wait and the lease of an acquire, in milliseconds.
func (a *workload) terms() (wait, lease uint32) {
	p := &a.p.Workload
	wait = p.WaitsMax
	lease = p.LeaseMin
	if p.WaitsMax > 0 {
		switch a.choose("caller.wait", 3) {
		case 1:
			wait /= 8
		case 2:
			wait = 0
		}
	}
	if p.LeaseMax > p.LeaseMin {
		lease += uint32(uint64(a.choose("caller.lease", 4)) * uint64(p.LeaseMax-p.LeaseMin) / 3)
	}
	return wait, lease
}

func (a *workload) cancel(v *caller, part int) {
	op := trace.OpOf(v.index, part)
	a.clients.begin(trace.CancelCalled, v.client).Op = op
	a.emit()

	a.clients.newInput(demux.InputCancel).Op = a.coreOp(op)
	a.clients.step(v.client)
}

// endHold releases the lock, or abandons it to expire.
func (a *workload) endHold(v *caller) {
	p := &a.p.Workload
	if a.chance("caller.forget", p.ForgetProb) {
		a.next(v)
		return
	}

	v.state = releasing
	v.again = !v.repeated && a.chance("caller.release-again", p.ReleaseAgainProb)
	v.joins = 0
	if a.chance("caller.join", p.JoinProb) {
		v.joins = 1 + uint8(a.choose("caller.joins", p.JoinsMax))
	}
	if v.joins > 0 || a.chance("caller.cancel-release", p.CancelReleaseProb) {
		a.schedule(v, p.CancelIn)
	}
	a.release(v, trace.PartRelease)
}

func (a *workload) release(v *caller, part int) {
	v.open |= 1 << part
	op := trace.OpOf(v.index, part)
	e := a.clients.begin(trace.ReleaseCalled, v.client)
	e.Op = op
	e.Key = v.key
	e.Token = v.token
	a.emit()

	in := a.clients.newInput(demux.InputRelease)
	in.Op = a.coreOp(op)
	in.Key = a.p.Keys[v.key]
	in.Token = v.token
	a.clients.step(v.client)
}

// joinOrCancel starts another concurrent release, or cancels a pending one.
func (a *workload) joinOrCancel(v *caller) {
	p := &a.p.Workload
	open := bits.OnesCount8(v.open >> trace.PartRelease)
	if v.joins == 0 || open > 1 && a.chance("caller.cancel-release", p.CancelReleaseProb) {
		if v.joins > 0 {
			a.schedule(v, p.CancelIn)
		}
		a.cancel(v, a.chooseWhere("caller.which-release", trace.NumParts, v.isOpenRelease))
		return
	}

	v.joins--
	if v.joins > 0 || a.chance("caller.cancel-release", p.CancelReleaseProb) {
		a.schedule(v, p.CancelIn)
	}

	// Use the lowest free part. One is free because a round has at most 1+JoinsMax concurrent releases.
	a.release(v, trace.PartRelease+bits.TrailingZeros8(^(v.open>>trace.PartRelease)))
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
func (a *workload) completed(c int, e *demux.Effect) {
	op := a.traceOp(e.Op)
	event := a.clients.begin(trace.OutcomeReached, c)
	event.Op = op
	setOutcome(event, e)
	a.emit()

	if op == trace.CloseOp {
		a.clients.all[c].closed = true
		return
	}
	k, part := trace.CallerOf(op)
	if k >= a.p.Callers || a.of(c, k).open&(1<<part) == 0 {
		return
	}

	v := a.of(c, k)
	v.open &^= 1 << part
	switch {
	case part == trace.PartAcquire && e.Outcome == demux.Granted:
		v.state = holding
		v.token = e.Token
		a.probeGrant(v, e.Lease)
		a.schedule(v, a.p.Workload.Hold)
	case v.open != 0: // wait for the other releases
	case part != trace.PartAcquire && v.again:
		// Release on a later turn: the core is still in its step and cannot take an input.
		v.again = false
		v.repeated = true
		v.state = holding
		a.schedule(v, a.p.Workload.CancelIn)
	default:
		a.next(v)
	}
}

// next schedules the next round of v, or finishes v.
func (a *workload) next(v *caller) {
	v.joins = 0
	v.repeated = false
	cl := &a.clients.all[v.client]
	if v.left > 0 && !cl.closing {
		v.state = thinking
		a.schedule(v, a.p.Workload.Think)
		return
	}

	v.state = finished
	a.queue.Clear(a.slotOf(v))
	cl.done++
	if cl.done == a.p.Callers && !cl.closing {
		v.state = closing
		a.schedule(v, a.p.Workload.Think)
	}
}

// crashed abandons the pending operations and held locks of client c. Its callers proceed to their next round.
func (a *workload) crashed(c int) {
	for k := range a.p.Callers {
		if v := a.of(c, k); v.open != 0 || v.state == holding {
			v.open = 0
			v.again = false
			a.next(v)
		}
	}
}

// close closes client c and stops its idle callers.
func (a *workload) close(c int) {
	a.clients.all[c].closing = true
	for k := range a.p.Callers {
		if v := a.of(c, k); v.state == thinking || v.state == holding || v.state == closing {
			v.state = finished
			a.queue.Clear(a.slotOf(v))
		}
	}
	a.callClose(c, trace.CloseCalled)

	v := a.of(c, 0)
	if v.state == finished && a.chance("caller.close-again", a.p.Workload.CloseAgainProb) {
		v.state = closingAgain
		a.schedule(v, a.p.Workload.CancelIn)
	}
}

func (a *workload) callClose(c int, kind trace.Kind) {
	a.clients.begin(kind, c).Op = trace.CloseOp
	a.emit()

	a.clients.newInput(demux.InputClose).Op = a.coreOp(trace.CloseOp)
	a.clients.step(c)
}

// closeAgain closes a client for the second time, which must have no effect, and then tries to use it.
func (a *workload) closeAgain(v *caller) {
	v.state = finished
	a.callClose(v.client, trace.CloseRepeated)
	if v.left > 0 {
		a.acquire(v)
	}
}

func (a *workload) encode(e *encoder) {
	for i := range a.all {
		v := &a.all[i]
		e.Uint(uint64(v.state), uint64(v.left), uint64(v.open), uint64(v.joins))
		e.Bool(v.again, v.repeated)
		if v.state == holding || v.state == releasing {
			e.Uint(uint64(v.key), v.token)
		}
	}
}
