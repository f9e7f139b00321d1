package cluster

import (
	"bytes"
	"cmp"
	"fmt"
	"runtime"
	"strconv"
	"strings"

	"ticketing/checker/invariant"
	"ticketing/client/demux"
	"ticketing/client/wire"
	"ticketing/model/trace"
	"ticketing/sim/internal/reference"
)

// The IDs of the properties whose violations this package reports.
const (
	PropertyDivergence = "reference-model"
	PropertyPanic      = "panic"
	PropertyContract   = "contract"
)

// NewLockstep returns a cluster that checks all invariants, and runs each core in lockstep with the reference model.
func NewLockstep(newCore NewCore) *Cluster {
	return New(func(o demux.Options) (demux.Core, error) {
		core, err := newCore(o)
		if err != nil {
			return nil, err
		}
		model, err := reference.New(o)
		if err != nil {
			return nil, err
		}
		return reference.NewLockstep(core, model), nil
	}, invariant.All()...)
}

// divergence returns the first divergence of a client from its reference model, or nil.
func (c *Cluster) divergence() *trace.Failure {
	for client := range c.Params().Clients {
		if l, ok := c.Core(client).(*reference.Lockstep); ok && l.Divergence() != nil {
			return c.divergenceFailure(client, l)
		}
	}
	return nil
}

// divergenceFailure translates a divergence from the core's types into those of the trace.
func (c *Cluster) divergenceFailure(client int, l *reference.Lockstep) *trace.Failure {
	d := l.Divergence()
	f := &trace.Failure{
		Property: PropertyDivergence,
		Rule:     d.Rule,
		At:       c.Now(),
		Step:     c.Steps(),
		Event:    c.inputEvent(client, &d.Input),
		Got:      c.effectEvents(client, d.Extra),
		Want:     c.effectEvents(client, d.Missing),
	}

	switch {
	case d.State != nil:
		f.State = &c.describeDiff(client, d.State).StateDiff
	case !f.EffectsDiffer():
		got, want := c.timeText(client, int64(d.GotDeadline)), c.timeText(client, int64(d.WantDeadline))
		if got == want {
			got += " (" + offsetText(int64(d.GotDeadline), int64(d.WantDeadline)) + ")"
		}
		f.State = &trace.StateDiff{
			Variable: "the next wake-up",
			Got:      got,
			Want:     want,
			Headline: fmt.Sprintf("the client wakes up %s instead of %s", got, want),
		}
		if d.WantDeadline != demux.Never {
			reason := l.WaitsFor(d.WantDeadline)
			f.State.Want += ", because " + c.EntryText(client, &reason)
		}
	case len(f.Got) > 0 && d.WantDeadline > 0:
		f.Notes = []string{"the reference model dials " + c.timeText(client, int64(d.WantDeadline))}
	}
	return f
}

// inputKinds maps each input of a core to the event that reports it.
var inputKinds = [...]trace.Kind{
	demux.InputAcquire:  trace.AcquireCalled,
	demux.InputRelease:  trace.ReleaseCalled,
	demux.InputCancel:   trace.CancelCalled,
	demux.InputClose:    trace.CloseCalled,
	demux.InputOpened:   trace.ConnOpened,
	demux.InputReceived: trace.BytesReceived,
	demux.InputWrote:    trace.WriteEnded,
	demux.InputClosed:   trace.ConnEnded,
	demux.InputTick:     trace.TimerFired,
}

// inputEvent returns the event that describes an input of a client.
func (c *Cluster) inputEvent(client int, in *demux.Input) trace.Event {
	e := c.clients.begin(inputKinds[in.Kind], client)
	e.Conn = trace.ConnID(in.Gen)
	e.Op = c.env.traceOp(in.Op)
	e.Key = c.env.keyOf([]byte(in.Key))
	e.Token = in.Token
	e.Wait = in.Wait
	e.Lease = in.Lease
	e.Data = in.Data
	e.Size = in.N
	e.Failed = in.Failed
	if in.Kind == demux.InputReceived {
		e.Partial = c.clients.lastRead.endsInsideFrame()
		e.Word = []byte(c.lastReadText(client, e.Partial))
	}
	return e.Clone()
}

// lastReadText lists the first few frames of the latest read, which was by client and may end in a partial frame.
func (c *Cluster) lastReadText(client int, partial bool) string {
	const maxShown = 4
	var parts []string
	for r := c.clients.lastRead; len(r.data) > 0; {
		if len(parts) == maxShown {
			return strings.Join(parts, ", ") + " and more"
		}

		e := trace.Event{Client: int16(client), Key: trace.None}
		c.env.describeReply(&e, &r)
		if e.Frame == wire.OpNone && partial {
			parts = append(parts, "the incomplete frame "+trace.BytesText(e.Word))
		} else {
			parts = append(parts, e.FrameText())
		}
	}
	return strings.Join(parts, ", ")
}

// effectEvents returns the events that describe effects of a client, with one event for each frame of a write.
func (c *Cluster) effectEvents(client int, effects []demux.Effect) []trace.Event {
	var events []trace.Event
	for _, effect := range effects {
		begin := func(kind trace.Kind) *trace.Event {
			events = append(events, *c.clients.begin(kind, client))
			e := &events[len(events)-1]
			e.Conn = trace.ConnID(effect.Gen)
			return e
		}

		switch effect.Kind {
		case demux.EffectDial:
			begin(trace.DialStarted).Node = int16(effect.Addr)
		case demux.EffectClose:
			e := begin(trace.ConnClosed)
			e.Reason = trace.Reason(effect.Reason)
			e.Word = effect.Data
		case demux.EffectComplete:
			e := begin(trace.OutcomeReached)
			setOutcome(e, &effect)
			e.Op = c.env.traceOp(effect.Op)
		case demux.EffectWrite:
			k := cmp.Or(c.clients.connOf(client, effect.Gen), &clientConn{})
			for data := effect.Data; len(data) > 0; {
				e := begin(trace.FrameWritten)
				if !bytes.HasPrefix(data, k.digest[:]) {
					e.Offset = 1 // the difference need not start where the write does
				}
				data = data[c.clients.readRequest(e, k, data):]
				*e = e.Clone()
				if e.IsDetail() && len(data) > 0 {
					events = events[:len(events)-1] // a digest matters only if it is the whole difference
				}
			}
		}
	}
	return events
}

// PanicFailure returns the failure for a value recovered from a panic in Reset or Step, or nil if the client did not
// cause the panic. It inspects the stack, so call it from the deferred function that recovers.
func PanicFailure(recovered any) *trace.Failure {
	if v, ok := recovered.(ContractViolation); ok {
		return &trace.Failure{Property: PropertyContract, Site: strconv.Quote(string(v)), Notes: []string{string(v)}}
	}

	pcs := make([]uintptr, 64)
	frames := runtime.CallersFrames(pcs[:runtime.Callers(1, pcs)])
	belowPanic := false
	for f, _ := frames.Next(); f.PC != 0; f, _ = frames.Next() {
		switch {
		case !belowPanic:
			belowPanic = f.Function == "runtime.gopanic"
		case strings.HasPrefix(f.Function, "ticketing/client/"):
			return &trace.Failure{
				Property: PropertyPanic,
				Site:     f.Function,
				Notes:    []string{fmt.Sprint(recovered), fmt.Sprintf("at %s line %d", f.Function, f.Line)},
			}
		case strings.HasPrefix(f.Function, "ticketing/"):
			return nil
		}
	}
	return nil
}
