package cluster

import (
	"slices"

	"ticketing/model"
	"ticketing/model/trace"
	"ticketing/sim/clock"
)

// Recorder makes a history of what callers saw, as an observer of the callers and their sockets could. It is a
// Listener.
//
// Calls of Release that share one R are one operation. If the grant of an Indeterminate acquire is read later, the
// acquire becomes a grant that returned at that moment. Releases that the client sends for no caller are operations
// too.
type Recorder struct {
	h     model.History
	seq   int64
	open  []openOp
	calls []openCall
	// grants has the acquire of each owner that reached a connection.
	grants []ownerOp
}

// openOp is an operation that is not over.
type openOp struct {
	client  int16
	index   int32        // of the operation in the history
	calls   int32        // that wait for its outcome; 0 for a release that the client sends for no caller
	writing trace.ConnID // the connection on which its R is being written, or 0
	conn    trace.ConnID // the last connection on which its R was written
	offset  uint64       // where, in what the client sent on it
}

// openCall is a call that has no outcome. Several can wait for one release.
type openCall struct {
	client int16
	index  int32
	op     trace.OpID
}

type ownerOp struct {
	owner trace.Owner
	index int32
}

func (r *Recorder) Reset(p *Params) {
	r.h.Ops, r.h.Taints, r.seq = r.h.Ops[:0], r.h.Taints[:0], 0
	r.open, r.calls, r.grants = r.open[:0], r.calls[:0], r.grants[:0]
	r.h.Keys = p.Keys
	r.h.Header = model.Header{DriftPPM: uint32(p.DriftPPM), LaneRecorded: true}
}

// History is what was recorded of the present world. It is valid until the next Reset.
func (r *Recorder) History() *model.History { return &r.h }

func (r *Recorder) Observe(e *trace.Event) {
	switch e.Kind {
	case trace.AcquireCalled:
		r.call(e, model.Acquire)
	case trace.ReleaseCalled:
		if o := r.release(e, func(o *openOp) bool { return o.calls > 0 }); o != nil {
			o.calls++
			r.calls = append(r.calls, openCall{e.Client, o.index, e.Op})
			return
		}
		r.call(e, model.Release)
	case trace.OutcomeReached:
		r.complete(e)
	case trace.FrameWritten:
		r.written(e)
	case trace.FrameSent, trace.FrameUnsent:
		if e.Frame == 'R' {
			r.tried(e, e.Kind == trace.FrameSent, func(o *openOp) bool { return o.offset == e.Offset })
		}
	case trace.ReplyRead:
		r.reply(e)
	case trace.ReplyForged:
		if e.Token != 0 && e.Key != trace.None {
			r.h.Taints = append(r.h.Taints, model.Taint{Token: e.Token, Key: int32(e.Key)})
		}
	case trace.ClientCrashed:
		r.crashed(e)
	case trace.RunEnded:
		r.end(e.At)
	}
}

// Stamps is how many stamps were given so far: an event that gives some has their numbers.
func (r *Recorder) Stamps() int { return int(r.seq) }

func (r *Recorder) stamp(at clock.Time) model.Stamp {
	r.seq++
	return model.Stamp{Seq: r.seq, At: int64(at)}
}

// crashed ends the open operations of a client process that crashed: as Indeterminate, except for a release of which no
// byte was accepted.
func (r *Recorder) crashed(e *trace.Event) {
	r.calls = slices.DeleteFunc(r.calls, func(c openCall) bool { return c.client == e.Client })
	for i := len(r.open) - 1; i >= 0; i-- {
		o := &r.open[i]
		if o.client != e.Client {
			continue
		}
		op := &r.h.Ops[o.index]
		if o.writing != 0 {
			op.Tries++ // a byte may have been accepted
		}
		switch {
		case op.Outcome != 0 && op.Outcome != model.NotSent: // another caller of this release got its outcome
		case op.Kind == model.Release && op.Tries == 0:
			op.Outcome = model.NotSent
		default:
			op.Outcome = model.Indeterminate
		}
		op.Return = r.stamp(e.At)
		r.drop(o)
	}
}

func (r *Recorder) call(e *trace.Event, kind model.Kind) {
	index := int32(len(r.h.Ops))
	r.open = append(r.open, openOp{client: e.Client, calls: 1, index: index})
	r.calls = append(r.calls, openCall{e.Client, index, e.Op})
	r.h.Ops = append(r.h.Ops, model.Op{Kind: kind, Call: r.stamp(e.At), Client: int32(e.Client), Key: int32(e.Key),
		Token: e.Token, Wait: e.Wait})
}

var outcomes = [...]model.Outcome{
	trace.Granted: model.Granted, trace.TimedOut: model.TimedOut, trace.Busy: model.Busy, trace.NotSent: model.NotSent,
	trace.Indeterminate: model.Indeterminate, trace.Released: model.Released, trace.NotFound: model.NotFound,
	trace.Closed: 0,
}

func (r *Recorder) complete(e *trace.Event) {
	at := slices.IndexFunc(r.calls, func(c openCall) bool { return c.client == e.Client && c.op == e.Op })
	if at < 0 {
		return // a Close, or an outcome without a call, which an audit reports
	}
	index := r.calls[at].index
	r.calls = slices.Delete(r.calls, at, at+1)
	op := &r.h.Ops[index]
	// The callers of a shared release can get different outcomes. What one of them knows for certain counts.
	certain := op.Outcome == model.Released || op.Outcome == model.NotFound
	if out := outcomes[e.Outcome]; op.Outcome == 0 || out != model.NotSent && !certain {
		op.Outcome = out
	}
	op.Return = r.stamp(e.At)
	if e.Outcome == trace.Granted {
		op.Token, op.Lease = e.Token, e.Lease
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

// tried notes how the write of an R ended.
func (r *Recorder) tried(e *trace.Event, sent bool, fits func(*openOp) bool) {
	if o := r.release(e, func(o *openOp) bool { return o.writing == e.Conn && fits(o) }); o != nil {
		o.writing = 0
		if sent {
			r.h.Ops[o.index].Tries++
		}
	}
}

// release finds an open release of the event's client and token.
func (r *Recorder) release(e *trace.Event, fits func(*openOp) bool) *openOp {
	for i := range r.open {
		o := &r.open[i]
		op := &r.h.Ops[o.index]
		same := op.Kind == model.Release && op.Token == e.Token && op.Key == int32(e.Key)
		if same && o.client == e.Client && fits(o) {
			return o
		}
	}
	return nil
}

// written notes which operation a frame belongs to. An R without one begins an operation of its own.
func (r *Recorder) written(e *trace.Event) {
	switch {
	case e.Key == trace.None:
	case e.Frame == 'A':
		for _, c := range r.calls {
			if c.client == e.Client && c.op == e.Op {
				r.grants = append(r.grants, ownerOp{owner: e.Owner, index: c.index})
			}
		}
	case e.Frame == 'R':
		o := r.release(e, func(o *openOp) bool { return o.calls > 0 && o.writing == 0 })
		if o == nil {
			o = r.release(e, func(o *openOp) bool { return o.calls == 0 })
		}
		if o == nil {
			r.open = append(r.open, openOp{client: e.Client, index: int32(len(r.h.Ops))})
			r.h.Ops = append(r.h.Ops, model.Op{Kind: model.Release, Call: r.stamp(e.At), Client: int32(e.Client),
				Key: int32(e.Key), Token: e.Token, Lane: true})
			o = &r.open[len(r.open)-1]
		}
		o.writing, o.conn, o.offset = e.Conn, e.Conn, e.Offset
		if other := r.release(e, func(o *openOp) bool { return o.calls > 0 && o.writing == e.Conn }); o.calls == 0 &&
			other != nil {
			o.offset, other.offset = other.offset, o.offset // the one for no caller comes first (order)
		}
	}
}

// reply settles what callers do not see: releases for no caller, and grants that came too late.
func (r *Recorder) reply(e *trace.Event) {
	switch e.Frame {
	case 'R', 'N':
		// A reply proves that the R was sent. It goes to callers first.
		callers := func(o *openOp) bool { return o.calls > 0 && o.conn == e.Conn }
		if r.release(e, callers) != nil {
			r.tried(e, true, callers)
			return
		}
		r.tried(e, true, func(*openOp) bool { return true })
		o := r.release(e, func(o *openOp) bool { return o.conn == e.Conn && r.h.Ops[o.index].Tries > 0 })
		if o == nil {
			return
		}
		op := &r.h.Ops[o.index]
		op.Outcome, op.Return = model.Released, r.stamp(e.At)
		if e.Frame == 'N' {
			op.Outcome = model.NotFound
		}
		r.drop(o)
	case 'A':
		for _, g := range r.grants {
			op := &r.h.Ops[g.index]
			if g.owner == e.Owner && op.Outcome == model.Indeterminate && op.Key == int32(e.Key) {
				op.Outcome, op.Token, op.Lease, op.Return = model.Granted, e.Token, e.Lease, r.stamp(e.At)
			}
		}
	}
}

// end makes what is still open Indeterminate. A release for no caller of which no byte was accepted was not sent.
func (r *Recorder) end(at clock.Time) {
	for i := range r.open {
		op := &r.h.Ops[r.open[i].index]
		if r.open[i].calls == 0 && op.Tries == 0 {
			op.Outcome, op.Return = model.NotSent, r.stamp(at)
			continue
		}
		if op.Outcome == 0 || op.Outcome == model.NotSent {
			op.Outcome, op.Return = model.Indeterminate, r.stamp(at)
		}
	}
	r.open = r.open[:0]
}
