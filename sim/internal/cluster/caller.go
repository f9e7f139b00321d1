package cluster

import (
	"math/bits"

	"ticketing/client/demux"
	"ticketing/model/trace"
	"ticketing/sim/choice"
	"ticketing/sim/clock"
	"ticketing/sim/state"
)

// callerState says what a caller does, and what its slot of the queue is for.
//
//   - thinking: the slot starts its next acquire.
//   - acquiring: the slot, if armed, cancels the acquire.
//   - holding: it has a lock; the slot ends the hold.
//   - releasing: the slot, if armed, cancels a release or adds one.
//   - closing: it was the last caller of its client to finish; the slot closes the client.
//   - closingAgain: its client was closed; the slot closes it again, and acquires all the same.
//   - finished: it has made all its acquires, or its client was closed.
type callerState uint8

const (
	thinking callerState = iota
	acquiring
	holding
	releasing
	closing
	closingAgain
	finished
)

// workload use the locks: they acquire, hold, release, and sometimes cancel.
type workload struct {
	*env
	clients *clients
	all     []caller
}

type caller struct {
	state    callerState
	left     int16 // acquires to make
	key      int16
	open     uint8 // its operations that have no outcome yet: bit 0 the acquire, the other bits releases
	again    bool  // it releases once more when its releases are over
	repeated bool  // it did so
	joins    uint8 // releases that its slot adds to the first
	token    uint64
	until    demux.Time // when its lease ends, on the client's clock; for Meetings
}

// releaseOp is a release of a token that client c has under way for a caller, or 0.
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
		a.all[i] = caller{state: thinking, left: int16(a.p.Ops)}
	}
}

func (a *workload) start() {
	for i := range a.all {
		a.arm(a.slot[callerTurn]+i, a.p.Workload.Think)
	}
}

// of is caller k of client c.
func (a *workload) of(c, k int) *caller { return &a.all[c*a.p.Callers+k] }

func (a *workload) slotOf(c, k int) int { return a.slot[callerTurn] + c*a.p.Callers + k }

func (a *workload) armCaller(c, k int, in Window) { a.arm(a.slotOf(c, k), in) }

// act does what the slot of caller k of client c is for.
func (a *workload) act(c, k int) {
	v := a.of(c, k)
	switch v.state {
	case thinking:
		if a.chance(choice.Workload, "caller.close", a.p.Workload.CloseProb) {
			a.close(c)
			return
		}
		a.acquire(c, k, v)
	case acquiring:
		a.cancel(c, trace.OpOf(k, trace.PartAcquire))
	case holding:
		if a.chance(choice.Workload, "caller.late-cancel", a.p.Workload.LateCancelProb) {
			a.cancel(c, trace.OpOf(k, trace.PartAcquire)) // changes nothing (grant-wins)
		}
		a.endHold(c, k, v)
	case releasing:
		a.joinOrCancel(c, k, v)
	case closing:
		a.close(c)
	case closingAgain:
		a.closeAgain(c, v)
	}
}

func (a *workload) acquire(c, k int, v *caller) {
	p := &a.p.Workload
	v.left--
	v.state, v.open = acquiring, v.open|1<<trace.PartAcquire
	v.key = int16(a.choose(choice.Workload, "caller.key", len(a.p.Keys)))
	wait, lease := a.terms()
	in := a.clients.newInput(demux.InputAcquire)
	op := trace.OpOf(k, trace.PartAcquire)
	in.Op, in.Key, in.Wait, in.Lease = a.coreOp(op), a.p.Keys[v.key], wait, lease
	own := demux.Time(0)
	if a.chance(choice.Workload, "caller.deadline", p.DeadlineProb) {
		own = 1 + demux.Time(wait)*demux.Time(clock.Millisecond)/4*demux.Time(p.DeadlineQuarters)
		in.Deadline = a.clients.local(c) + own
	}
	if a.chance(choice.Workload, "caller.cancel", p.CancelProb) {
		a.armCaller(c, k, p.CancelIn)
	}
	e := a.clients.begin(trace.AcquireCalled, c)
	e.Op, e.Key, e.Wait, e.Lease, e.Deadline = op, v.key, wait, lease, clock.Time(own)
	a.emit()
	a.clients.step(c)
}

// terms draws the wait and the lease of an acquire. It asks no question that has one answer only.
func (a *workload) terms() (wait, lease uint32) {
	p := &a.p.Workload
	wait, lease = p.WaitsMax, p.LeaseMin
	if p.WaitsMax > 0 {
		switch a.choose(choice.Workload, "caller.wait", 3) {
		case 1:
			wait /= 8
		case 2:
			wait = 0
		}
	}
	if p.LeaseMax > p.LeaseMin {
		lease += uint32(uint64(a.choose(choice.Workload, "caller.lease", 4)) * uint64(p.LeaseMax-p.LeaseMin) / 3)
	}
	return wait, lease
}

func (a *workload) cancel(c int, op trace.OpID) {
	a.clients.begin(trace.CancelCalled, c).Op = op
	a.emit()
	a.clients.newInput(demux.InputCancel).Op = a.coreOp(op)
	a.clients.step(c)
}

// endHold releases a lock, or leaves it to its lease.
func (a *workload) endHold(c, k int, v *caller) {
	p := &a.p.Workload
	if a.chance(choice.Workload, "caller.forget", p.ForgetProb) {
		a.next(c, k, v)
		return
	}
	v.state = releasing
	v.again = !v.repeated && a.chance(choice.Workload, "caller.release-again", p.ReleaseAgainProb)
	v.joins = 0
	if a.chance(choice.Workload, "caller.join", p.JoinProb) {
		v.joins = 1 + uint8(a.choose(choice.Workload, "caller.joins", p.JoinsMax))
	}
	if v.joins > 0 || a.chance(choice.Workload, "caller.cancel-release", p.CancelReleaseProb) {
		a.armCaller(c, k, p.CancelIn)
	}
	a.release(c, k, v, trace.PartRelease)
}

func (a *workload) release(c, k int, v *caller, part int) {
	v.open |= 1 << part
	op := trace.OpOf(k, part)
	e := a.clients.begin(trace.ReleaseCalled, c)
	e.Op, e.Key, e.Token = op, v.key, v.token
	a.emit()
	in := a.clients.newInput(demux.InputRelease)
	in.Op, in.Key, in.Token = a.coreOp(op), a.p.Keys[v.key], v.token
	a.clients.step(c)
}

// joinOrCancel adds a release to those that have no outcome yet, or cancels one of them.
func (a *workload) joinOrCancel(c, k int, v *caller) {
	p := &a.p.Workload
	open := bits.OnesCount8(v.open >> trace.PartRelease)
	if v.joins == 0 || open > 1 && a.chance(choice.Workload, "caller.cancel-release", p.CancelReleaseProb) {
		if v.joins > 0 {
			a.armCaller(c, k, p.CancelIn)
		}
		a.cancel(c, trace.OpOf(k, a.pick(choice.Workload, "caller.which-release", trace.NumParts, v.isOpenRelease)))
		return
	}
	v.joins--
	if v.joins > 0 || a.chance(choice.Workload, "caller.cancel-release", p.CancelReleaseProb) {
		a.armCaller(c, k, p.CancelIn)
	}
	// The lowest number that is free. There is one: a caller has at most 1+JoinsMax releases in a round.
	a.release(c, k, v, trace.PartRelease+bits.TrailingZeros8(^(v.open>>trace.PartRelease)))
}

func (v *caller) isOpenRelease(part int) bool {
	return part >= trace.PartRelease && v.open&(1<<part) != 0
}

func setOutcome(o *trace.Event, e *demux.Effect) {
	o.Outcome, o.Cause, o.Token = trace.Outcome(e.Outcome), trace.Cause(e.Cause), e.Token
	o.Lease, o.Resent, o.Tries = e.Lease, e.Resent, e.Tries
}

// completed takes the outcome of an operation. An audit reports an outcome for which there is no operation.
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
		v.state, v.token = holding, e.Token
		a.meetGrant(c, v, e.Lease)
		a.armCaller(c, k, a.p.Workload.Hold)
	case v.open != 0:
	case part != trace.PartAcquire && v.again:
		// The slot does it: a core must not get an input during a step.
		v.again, v.repeated = false, true
		v.state = holding
		a.armCaller(c, k, a.p.Workload.CancelIn)
	default:
		a.next(c, k, v)
	}
}

// next begins the next round of a caller, or finishes it.
func (a *workload) next(c, k int, v *caller) {
	v.joins, v.repeated = 0, false
	cl := &a.clients.all[c]
	if v.left > 0 && !cl.closing {
		v.state = thinking
		a.armCaller(c, k, a.p.Workload.Think)
		return
	}
	v.state = finished
	a.queue.Clear(a.slotOf(c, k))
	cl.done++
	if cl.done == a.p.Callers && !cl.closing {
		v.state = closing
		a.armCaller(c, k, a.p.Workload.Think)
	}
}

// crashed ends what the callers of client c had under way with a process that crashed.
func (a *workload) crashed(c int) {
	for k := range a.p.Callers {
		if v := a.of(c, k); v.open != 0 || v.state == holding {
			v.open, v.again = 0, false
			a.next(c, k, v)
		}
	}
}

// close closes client c; its callers stop.
func (a *workload) close(c int) {
	a.clients.all[c].closing = true
	for k := range a.p.Callers {
		if v := a.of(c, k); v.state == thinking || v.state == holding || v.state == closing {
			v.state = finished
			a.queue.Clear(a.slotOf(c, k))
		}
	}
	a.callClose(c, trace.CloseCalled)
	v := a.of(c, 0)
	if v.state == finished && a.chance(choice.Workload, "caller.close-again", a.p.Workload.CloseAgainProb) {
		v.state = closingAgain
		a.armCaller(c, 0, a.p.Workload.CancelIn)
	}
}

func (a *workload) callClose(c int, kind trace.Kind) {
	a.clients.begin(kind, c).Op = trace.CloseOp
	a.emit()
	a.clients.newInput(demux.InputClose).Op = a.coreOp(trace.CloseOp)
	a.clients.step(c)
}

// closeAgain closes a client that was closed before, which must change nothing.
func (a *workload) closeAgain(c int, v *caller) {
	v.state = finished
	a.callClose(c, trace.CloseRepeated)
	if v.left > 0 {
		a.acquire(c, 0, v)
	}
}

func (a *workload) append(e *encoder) {
	for i := range a.all {
		v := &a.all[i]
		e.Uint(uint64(v.state), uint64(v.left), uint64(v.open), uint64(v.joins))
		e.Bool(v.again, v.repeated)
		if v.state == holding || v.state == releasing {
			e.Uint(uint64(v.key), v.token)
		}
	}
}
