package cluster

import (
	"bytes"
	"cmp"
	"strings"

	"ticketing/client/wire"
	"ticketing/model/trace"
	"ticketing/sim/adapter"
)

// collectFinding records what client c has found wrong with itself in its latest step. Only the first finding of a run
// is kept.
func (cs *clients) collectFinding(c int) {
	checker := cs.all[c].process.checker
	if checker == nil || cs.ending.finding != nil {
		return
	}
	found := checker.Finding()
	if found == nil {
		return
	}

	f := cs.stamped(found.Failure)
	if f.State != nil || len(found.Extra)+len(found.Missing) > 0 {
		f.Event = cs.inputEvent(c, &cs.input)
		f.Got = cs.effectEvents(c, found.Extra)
		f.Want = cs.effectEvents(c, found.Missing)
	}
	cs.ending.finding = f
}

// inputKinds maps each input of a client to the event that reports it.
var inputKinds = [...]trace.Kind{
	adapter.Acquire:  trace.AcquireCalled,
	adapter.Release:  trace.ReleaseCalled,
	adapter.Cancel:   trace.CancelCalled,
	adapter.Shutdown: trace.CloseCalled,
	adapter.Opened:   trace.ConnOpened,
	adapter.Received: trace.BytesReceived,
	adapter.Wrote:    trace.WriteEnded,
	adapter.Ended:    trace.ConnEnded,
	adapter.Tick:     trace.TimerFired,
}

// inputEvent returns the event that describes an input of a client.
func (cs *clients) inputEvent(client int, in *adapter.Input) trace.Event {
	e := cs.begin(inputKinds[in.Kind], client)
	e.Conn = in.Conn
	e.Op = in.Op
	e.Key = cs.keyOf([]byte(in.Key))
	e.Token = in.Token
	e.Wait = in.Wait
	e.Lease = in.Lease
	e.Data = in.Data
	e.Size = in.N
	e.Failed = in.Failed
	if in.Kind == adapter.Received {
		e.Partial = cs.endsInsideFrame(cs.lastRead)
		e.Word = []byte(cs.lastReadText(client, e.Partial))
	}
	return e.Clone()
}

// lastReadText lists the first few frames of the latest read, which was by client and may end in a partial frame.
func (cs *clients) lastReadText(client int, partial bool) string {
	const maxShown = 4
	var parts []string
	for r := cs.lastRead; len(r.data) > 0; {
		if len(parts) == maxShown {
			return strings.Join(parts, ", ") + " and more"
		}

		e := trace.Event{Client: int16(client), Key: trace.None}
		cs.describeReply(&e, &r)
		if e.Frame == wire.OpNone && partial {
			parts = append(parts, "the incomplete frame "+trace.BytesText(e.Word))
		} else {
			parts = append(parts, e.FrameText())
		}
	}
	return strings.Join(parts, ", ")
}

// effectEvents returns the events that describe effects of a client, with one event for each frame of a write.
func (cs *clients) effectEvents(client int, effects []adapter.Effect) []trace.Event {
	// Parsing an acquire records its owner, but these effects are not performed.
	saved, owners := cs.all[client], cs.owners
	defer func() { cs.all[client], cs.owners = saved, owners }()

	var events []trace.Event
	for _, effect := range effects {
		begin := func(kind trace.Kind) *trace.Event {
			events = append(events, *cs.begin(kind, client))
			e := &events[len(events)-1]
			e.Conn = effect.Conn
			return e
		}

		switch effect.Kind {
		case adapter.Dial:
			cs.setAddr(begin(trace.DialStarted), effect.Addr)
		case adapter.Close:
			e := begin(trace.ConnClosed)
			e.Reason = effect.Reason
			e.Word = effect.Data
		case adapter.Return:
			e := begin(trace.OutcomeReached)
			setOutcome(e, &effect)
		case adapter.Write:
			k := cmp.Or(cs.connOf(client, effect.Conn), &clientConn{})
			for data := effect.Data; len(data) > 0; {
				e := begin(trace.FrameWritten)
				if !bytes.HasPrefix(data, k.digest[:]) {
					e.Offset = 1 // the difference need not start where the write does
				}
				data = data[cmp.Or(cs.readRequest(e, k, data), len(data)):]
				*e = e.Clone()
				if e.IsDetail() && len(data) > 0 {
					events = events[:len(events)-1] // a digest matters only if it is the whole difference
				}
			}
		}
	}
	return events
}
