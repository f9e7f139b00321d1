package cluster

import (
	"ticketing/checker/invariant"
	"ticketing/model/trace"
)

// A Listener observes the events of a run. It does not get StepEnded, nor the events that are made only while a trace
// function is set, such as BytesInFlight. Unlike the invariant checker it is not part of the cluster's state.
type Listener interface {
	// Start prepares the listener for a run. The header has no Parameters, and is valid only during the call.
	Start(run *trace.Header)
	// Observe receives the next event, which is valid only during the call.
	Observe(e *trace.Event)
}

// log hashes the events of a run and distributes them to their observers.
type log struct {
	step      int64  `state:"own"`
	hash      uint64 `state:"own"`
	checker   *invariant.Checker
	listeners []Listener           `state:"own"`
	header    trace.Header         `state:"scratch"` // for the listeners; as a local, each run would allocate it
	trace     func(*trace.Event)   `state:"own"`
	wanted    [trace.NumKinds]bool `state:"own"` // the kinds that the checker observes

	// alteredStep is the step in which a fault has last made up or altered what a node is about to write, or 0. The
	// trace shows the raw bytes of that write, and only the parsed frames of any other.
	alteredStep int64 `state:"own"`
}

// reset prepares the log, the invariant checker and the listeners for a new run.
func (l *log) reset(p *Params, names *Names) {
	l.alteredStep = 0
	l.hash = 0x9e3779b97f4a7c15
	l.checker.Reset(p.invariantConfig(names))
	l.header = p.Header()
	for _, o := range l.listeners {
		o.Start(&l.header)
	}
}

// newLog returns a log with a new invariant checker. It asks the checker once which kinds of events it observes, so
// that emit can skip the others cheaply.
func newLog() log {
	l := log{checker: invariant.New()}
	for k := range l.wanted {
		l.wanted[k] = l.checker.Wants(trace.Kind(k))
	}
	return l
}

// begin starts an event, which the caller completes and then emits. All events share one variable, which avoids
// allocating and copying them. So an event must be emitted before the next one begins.
func (e *env) begin(kind trace.Kind) *trace.Event {
	v := &e.event
	*v = trace.Event{}
	v.Kind = kind
	v.Client = trace.None
	v.Node = trace.None
	v.Key = trace.None
	v.Owner.Client = trace.None
	return v
}

// emitDetail sends the current event to the trace function, which must be set, and to nobody else. It is for events
// that only help a person to read a trace. They are not hashed, so a run has the same hash with and without tracing.
func (e *env) emitDetail() {
	e.event.At = e.queue.Now()
	e.event.Step = e.log.step
	e.log.trace(&e.event)
}

// emit adds the current event to the hash of the run, and sends it to the invariant checker, the listeners and the
// trace function.
func (e *env) emit() {
	v := &e.event
	l := &e.log
	v.At = e.queue.Now()
	v.Step = l.step
	// Of the events that describe a frame, only FrameWritten is hashed. The others follow from hashed events.
	if !v.Kind.OfFrame() || v.Kind == trace.FrameWritten {
		l.hash = v.Hash(l.hash)
	}

	if l.wanted[v.Kind] {
		l.checker.Observe(v)
	}
	if v.Kind != trace.StepEnded { // no listener needs it, and it makes up a quarter of all events
		for _, o := range l.listeners {
			o.Observe(v)
		}
	}
	if l.trace != nil {
		l.trace(v)
	}
}
