package cluster

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"ticketing/client/wire"
	"ticketing/model"
	"ticketing/model/history"
	"ticketing/model/trace"
	"ticketing/sim/clock"
	"ticketing/sim/state"
)

// A Recorder is a [Listener] that builds the history for the linearizability checker. It uses what an observer of the
// callers and their sockets could see, and marks forged tokens as tainted. It never looks at what the server has
// committed. Call Start before the first event.
//
// It assumes no policy of the client, nor that the client reacts at once. Overlapping release calls for one grant form
// one operation, and every R for that grant written meanwhile is one of its tries. Any other R belongs to a lane
// release, which is an operation too; a leader check is not. If the grant for an Indeterminate acquire is delivered
// later, the acquire is recorded as granted at that moment. Waits and leases are recorded in whole seconds.
//
// The section "What decides" of cmd/ticketsim/README.md lists every such correction, with its reason.
type Recorder struct {
	h      model.History `state:"config" only:"Header Keys CallerName"`
	wire   trace.Wire    `state:"config"`
	ended  bool          `state:"report"`
	open   []openOp
	calls  []openCall
	tries  []openTry
	steps  []stampOrigin           `state:"report"` // of each call and return, by sequence number from 1
	owners map[trace.Owner]ownerOp // every acquire that was written
	tokens map[uint64]tokenUse     // every token that was delivered or released
	prior  []int32                 `state:"derived: h"` // for each release, the previous tokenUse.release of its token
}

// A stampOrigin says where in the trace a call or return is.
type stampOrigin struct {
	step int64
	op   trace.OpID
}

// keyNames has the names that a trace gives to keys. Those on the wire may be long or unreadable.
var keyNames = func() (names [maxKeys]string) {
	for i := range names {
		names[i] = trace.KeyText(int16(i))
	}
	return names
}()

// A tokenUse is what has happened to a token.
type tokenUse struct {
	grants  int32 // how often it was delivered
	release int32 // 1 + the index of its latest release in the history, or 0
}

// An openOp is an operation of the history that has not returned.
type openOp struct {
	client int16
	index  int32        // position in the history
	calls  int32        // number of calls waiting for the outcome; 0 for a lane release
	conn   trace.ConnID // the last connection on which its R was written
}

// An openTry is an R whose write is in flight. It counts as a try unless it turns out to be unsent.
type openTry struct {
	frame framePosition
	index int32
}

// A framePosition identifies a frame in one direction of a connection.
type framePosition struct {
	dialer
	offset uint64
}

func positionOf(e *trace.Event) framePosition {
	return framePosition{dialer{client: e.Client, incarnation: e.Incarnation, id: e.Conn}, e.Offset}
}

// An openCall is a call that has not returned. Several can share one release operation.
type openCall struct {
	client   int16
	index    int32
	op       trace.OpID
	owner    trace.Owner // of the latest request of an acquire
	timedOut bool        // a T was delivered for that owner
}

// An ownerOp has the index of the acquire of an owner in the history. A late grant is found by its owner, because the
// caller may have reused the ID of the operation by then.
type ownerOp struct {
	index int32
	lease uint32 // the lease in the request, in milliseconds; a grant does not repeat it
}

// Reset implements [Listener].
func (r *Recorder) Reset(p *Params) {
	r.Start(&trace.Header{Keys: p.Keys, DriftPPM: p.DriftPPM, Traits: p.Traits})
}

// Start starts an empty history, reusing the memory of the previous one.
func (r *Recorder) Start(run *trace.Header) {
	r.h.Ops = r.h.Ops[:0]
	r.h.Taints = r.h.Taints[:0]
	r.wire = run.Traits.Wire
	r.steps = r.steps[:0]
	r.ended = false
	r.tries = r.tries[:0]
	r.tokens = state.Clear(r.tokens)
	r.prior = r.prior[:0]
	r.open = r.open[:0]
	r.calls = r.calls[:0]
	r.owners = state.Clear(r.owners)
	r.h.Keys = keyNames[:len(run.Keys)]
	r.h.Header = model.Header{DriftPPM: uint32(run.DriftPPM), LaneRecorded: true, CheckTimeouts: true}
}

// History returns the history, which is complete after RunEnded or Stop. It is valid until the next Reset.
func (r *Recorder) History() *model.History {
	r.h.CallerName = r.callerName // A copy of r still has the original here.
	return &r.h
}

// Observe updates the history with e.
func (r *Recorder) Observe(e *trace.Event) {
	switch e.Kind {
	case trace.AcquireCalled:
		r.call(e, model.Acquire)
	case trace.ReleaseCalled:
		if o := r.release(e, false); o != nil {
			o.calls++
			r.calls = append(r.calls, openCall{client: e.Client, index: o.index, op: e.Op})
			return
		}
		r.call(e, model.Release)
	case trace.OutcomeReached:
		r.complete(e)
	case trace.FrameWritten:
		r.written(e)
	case trace.FrameSent, trace.FrameUnsent:
		if e.Frame == wire.OpRelease {
			r.tried(e)
		}
	case trace.ReplyRead:
		r.reply(e)
	case trace.ReplyForged:
		if e.Key != trace.None {
			r.h.Taints = append(r.h.Taints, model.Taint{Token: e.Token, Key: int32(e.Key)})
		}
	case trace.ClientCrashed, trace.ClientStopped:
		r.crashed(e)
	case trace.RunEnded:
		r.Stop(e.At)
	}
}

// Stop completes the history of a run that was cut short, as if every client had crashed at the given time. It does
// nothing if the run has ended.
func (r *Recorder) Stop(at clock.Time) {
	if r.ended {
		return
	}
	r.ended = true

	for len(r.open) > 0 {
		r.crashed(&trace.Event{Client: r.open[0].client, At: at})
	}
	for i := range r.h.Ops {
		if op := &r.h.Ops[i]; op.Kind == model.Release && (op.Outcome == model.NotSent) != (op.Tries == 0) {
			r.reconcile(op)
		}
	}
}

// Stamps returns the sequence number of the latest call or return. Reading it after each event links the history to the
// trace.
func (r *Recorder) Stamps() int { return len(r.steps) }

// StepOf returns the step of a call or return of the history, or 0 if Stop has added it.
func (r *Recorder) StepOf(s model.Stamp) int64 { return r.steps[s.Seq-1].step }

// callerName names the caller of op as the trace does. A lane release has no caller.
func (r *Recorder) callerName(op *model.Op) string {
	if op.Lane {
		return ""
	}
	return trace.CallerText(int16(op.Client), r.steps[op.Call.Seq-1].op)
}

func (r *Recorder) stamp(e *trace.Event) model.Stamp {
	r.steps = append(r.steps, stampOrigin{step: e.Step, op: e.Op})
	return model.Stamp{Seq: int64(len(r.steps)), At: int64(e.At)}
}

// begin adds an open operation on the key and token of e to the history.
func (r *Recorder) begin(e *trace.Event, kind model.Kind) (*openOp, *model.Op) {
	index := int32(len(r.h.Ops))
	r.open = append(r.open, openOp{client: e.Client, index: index})
	r.h.Ops = append(r.h.Ops, model.Op{Kind: kind, Call: r.stamp(e), Client: int32(e.Client), Key: int32(e.Key),
		Token: e.Token})

	var use tokenUse
	if kind == model.Release {
		use = r.tokens[e.Token]
		r.tokens[e.Token] = tokenUse{grants: use.grants, release: 1 + index}
	}
	r.prior = append(r.prior, use.release)
	return &r.open[len(r.open)-1], &r.h.Ops[index]
}

// crashed ends the open operations of a crashed client. A release that was never sent becomes NotSent, and everything
// else Indeterminate.
func (r *Recorder) crashed(e *trace.Event) {
	r.calls = slices.DeleteFunc(r.calls, func(c openCall) bool { return c.client == e.Client })
	for i := len(r.open) - 1; i >= 0; i-- {
		o := &r.open[i]
		if o.client != e.Client {
			continue
		}

		op := &r.h.Ops[o.index]
		switch {
		case op.Outcome != 0 && op.Outcome != model.NotSent: // another caller of this release got its outcome
		case op.Kind == model.Release && op.Tries == 0:
			op.Outcome = model.NotSent
		default:
			op.Outcome = model.Indeterminate
		}
		op.Return = r.stamp(e)
		r.drop(o)
	}
}

func (r *Recorder) call(e *trace.Event, kind model.Kind) {
	o, op := r.begin(e, kind)
	o.calls = 1
	r.calls = append(r.calls, openCall{client: e.Client, index: o.index, op: e.Op})
	if kind == model.Acquire {
		op.Wait = wireWait(r.wire, e.Wait)
	}
}

func (r *Recorder) complete(e *trace.Event) {
	at := slices.IndexFunc(r.calls, func(c openCall) bool { return c.client == e.Client && c.op == e.Op })
	if at < 0 {
		return // a Close, or an outcome without a call, which an invariant reports
	}
	index, out := r.calls[at].index, history.OutcomeOf(e.Outcome)
	if e.Outcome == trace.Expired && r.calls[at].timedOut {
		out = model.TimedOut
	}
	r.calls = slices.Delete(r.calls, at, at+1)

	op := &r.h.Ops[index]
	// The callers of a shared release can get different outcomes. A definite outcome takes precedence.
	certain := op.Outcome == model.Released || op.Outcome == model.NotFound
	if op.Outcome == 0 || out != model.NotSent && !certain {
		op.Outcome = out
	}
	op.Return = r.stamp(e)
	if e.Outcome == trace.Granted {
		op.Token = e.Token
		op.Lease = e.Lease
	}

	for i := range r.open {
		if o := &r.open[i]; o.index == index {
			if o.calls--; o.calls == 0 {
				r.drop(o)
			}
			return
		}
	}
}

func (r *Recorder) drop(o *openOp) {
	last := len(r.open) - 1
	*o = r.open[last]
	r.open = r.open[:last]
}

// tried records the end of the write that carried an R.
func (r *Recorder) tried(e *trace.Event) {
	at := slices.IndexFunc(r.tries, func(t openTry) bool { return t.frame == positionOf(e) })
	if at < 0 {
		return
	}
	if e.Kind == trace.FrameUnsent {
		r.h.Ops[r.tries[at].index].Tries--
	}
	r.tries = slices.Delete(r.tries, at, at+1)
}

// release returns the open release of the lane or of a caller that has the client, key and token of e, or nil.
func (r *Recorder) release(e *trace.Event, lane bool) *openOp {
	for i := range r.open {
		o := &r.open[i]
		op := &r.h.Ops[o.index]
		same := op.Kind == model.Release && op.Token == e.Token && op.Key == int32(e.Key)
		if same && o.client == e.Client && op.Lane == lane {
			return o
		}
	}
	return nil
}

// written links a request frame to its operation. An R that belongs to no operation starts a lane release.
func (r *Recorder) written(e *trace.Event) {
	switch {
	case e.Key == trace.None: // the handshake, or the release of a forged grant of an unknown key
	case e.Frame == wire.OpAcquire:
		for i := range r.calls {
			if c := &r.calls[i]; c.client == e.Client && c.op == e.Op {
				c.owner = e.Owner
				r.owners[e.Owner] = ownerOp{index: c.index, lease: e.Lease}
			}
		}
	case e.Frame == wire.OpRelease:
		o := cmp.Or(r.release(e, false), r.release(e, true))
		if o == nil {
			var op *model.Op
			o, op = r.begin(e, model.Release)
			op.Lane = true
		}
		o.conn = e.Conn
		if op := &r.h.Ops[o.index]; op.Tries < math.MaxUint8 {
			op.Tries++
			r.tries = append(r.tries, openTry{frame: positionOf(e), index: o.index})
		}
	}
}

// reply records the results that no caller sees: those of lane releases, late grants, and the T behind Expired.
func (r *Recorder) reply(e *trace.Event) {
	switch e.Frame {
	case wire.OpReleased, wire.OpNotFound:
		// If the reply may answer another release of the grant, the lane release stays open and ends Indeterminate.
		o := r.release(e, true)
		if o == nil || o.conn != e.Conn || r.release(e, false) != nil || r.sentByOther(&r.h.Ops[o.index]) {
			return
		}

		op := &r.h.Ops[o.index]
		op.Outcome = model.Released
		op.Return = r.stamp(e)
		if e.Frame == wire.OpNotFound {
			op.Outcome = model.NotFound
		}
		r.drop(o)
	case wire.OpTimedOut:
		for i := range r.calls {
			c := &r.calls[i]
			c.timedOut = c.timedOut || c.client == e.Client && c.owner == e.Owner
		}
	case wire.OpGranted:
		r.granted(e)
	}
}

// granted counts a delivered grant, and completes its acquire if that has ended Indeterminate.
func (r *Recorder) granted(e *trace.Event) {
	use := r.tokens[e.Token]
	use.grants++
	r.tokens[e.Token] = use

	acquire, written := r.owners[e.Owner]
	if !written || use.release != 0 { // a copy that follows the release of the grant does not tell when that was made
		return
	}
	if op := &r.h.Ops[acquire.index]; op.Outcome == model.Indeterminate && op.Key == int32(e.Key) {
		op.Outcome = model.Granted
		op.Token = e.Token
		op.Lease = acquire.lease
		op.Return = r.stamp(e)
	}
}

// sentByOther reports whether the client has sent an R for the grant of the release op in another operation.
func (r *Recorder) sentByOther(op *model.Op) bool {
	for n := r.tokens[op.Token].release; n > 0; n = r.prior[n-1] {
		if o := &r.h.Ops[n-1]; o != op && o.Tries > 0 && o.Client == op.Client && o.Key == op.Key {
			return true
		}
	}
	return false
}

// reconcile handles a release whose outcome does not fit its number of tries. Unless there is an innocent explanation,
// the history records what the caller was told, and the checker decides whether that can be true.
func (r *Recorder) reconcile(op *model.Op) {
	switch {
	case op.Outcome == model.NotSent && r.tokens[op.Token].grants > 1:
		op.Outcome = model.Indeterminate // the R may be the lane's, for the second copy of the grant
	case op.Outcome == model.NotSent:
		op.Tries = 0
	case r.sentByOther(op):
		op.Outcome = model.NotSent // the call only learned the result of that other R
	default:
		op.Tries = 1
	}
}

// CopyFrom makes r equal to src, reusing the memory of r.
func (r *Recorder) CopyFrom(src *Recorder) {
	old := *r
	*r = *src
	r.h.Ops = append(old.h.Ops[:0], src.h.Ops...)
	r.h.Taints = append(old.h.Taints[:0], src.h.Taints...)
	r.open = append(old.open[:0], src.open...)
	r.calls = append(old.calls[:0], src.calls...)
	r.tries = append(old.tries[:0], src.tries...)
	r.steps = append(old.steps[:0], src.steps...)
	r.prior = append(old.prior[:0], src.prior...)
	r.owners = state.Clear(old.owners)
	maps.Copy(r.owners, src.owners)
	r.tokens = state.Clear(old.tokens)
	maps.Copy(r.tokens, src.tokens)
}

// AppendHistory appends a canonical encoding of the history so far.
func (r *Recorder) AppendHistory(dst []byte) []byte {
	e := state.Encoder{Dst: dst}
	e.Uint(uint64(len(r.h.Ops)), uint64(len(r.h.Taints)))
	for i := range r.h.Ops {
		op := &r.h.Ops[i]
		e.Bool(op.Lane)
		e.Uint(uint64(op.Kind), uint64(op.Outcome), uint64(op.Tries), uint64(op.Client), uint64(op.Key), op.Token,
			uint64(op.Lease), uint64(op.Wait), uint64(op.Line))
		e.Uint(uint64(op.Call.Seq), uint64(op.Call.At), uint64(op.Return.Seq), uint64(op.Return.At))
	}
	for _, t := range r.h.Taints {
		e.Uint(t.Token, uint64(t.Key))
	}
	return e.Dst
}

// AppendState appends a canonical encoding of r at a time. Recorders with equal encodings end with equal histories,
// given the same further events.
func (r *Recorder) AppendState(now clock.Time, dst []byte) []byte {
	e := state.Encoder{Dst: r.AppendHistory(dst)}
	e.Uint(uint64(now), uint64(len(r.open)), uint64(len(r.calls)), uint64(len(r.tries)))
	for _, o := range r.open {
		e.Uint(uint64(o.client), uint64(o.index), uint64(o.calls))
		if r.h.Ops[o.index].Lane {
			e.Uint(uint64(o.conn))
		}
	}
	for _, c := range r.calls {
		e.Uint(uint64(c.client), uint64(c.index), uint64(c.op), uint64(c.owner.Client), c.owner.N)
		e.Bool(c.timedOut)
	}
	for _, t := range r.tries {
		e.Uint(uint64(t.index), uint64(t.frame.client), uint64(t.frame.id), t.frame.offset)
	}

	rows := make([][4]uint64, 0, 16)
	//lint:sorted the rows are sorted below
	for owner, op := range r.owners {
		rows = append(rows, [4]uint64{1 + uint64(owner.Client), owner.N, uint64(op.index), uint64(op.lease)})
	}
	//lint:sorted likewise
	for token, use := range r.tokens {
		rows = append(rows, [4]uint64{0, token, uint64(use.grants), uint64(use.release)})
	}
	slices.SortFunc(rows, func(a, b [4]uint64) int { return slices.Compare(a[:], b[:]) })
	for i := range rows {
		e.Uint(rows[i][:]...)
	}
	return e.Dst
}
