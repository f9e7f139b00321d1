package cluster

import (
	"ticketing/checker/invariant"
	"ticketing/model/trace"
)

// A Listener observes a run's events, except for StepEnded and tracing-only events such as BytesInFlight. Unlike the
// invariant checker, a listener is not part of the cluster's state.
type Listener interface {
	// Start prepares the listener for a run. The header is valid only during the call, and its Parameters field is
	// unset.
	Start(run *trace.Header)
	// Observe receives the next event, which is valid only during the call.
	Observe(e *trace.Event)
}

// log hashes a run's events and distributes them to observers.
type log struct {
	step      int64  `state:"own"`
	hash      uint64 `state:"own"`
	checker   *invariant.Checker
	listeners []Listener           `state:"own"`
	header    trace.Header         `state:"scratch"` // passed to listeners; stored here to avoid an allocation per run
	trace     func(*trace.Event)   `state:"own"`
	wanted    [trace.NumKinds]bool `state:"own"` // event kinds the checker observes

	// alteredStep is set to the current step when a fault is about to forge or alter a node's write. It tells
	// traceReplies to include the raw bytes of that write in the trace. Zero means that no altered write is pending.
	alteredStep int64 `state:"own"`
}

// reset prepares the log, the invariant checker and the listeners for a new run. For byLease, see
// [invariant.Config].
func (l *log) reset(p *Params, names *Names, byLease bool) {
	l.alteredStep = 0
	l.hash = 0x9e3779b97f4a7c15
	l.checker.Reset(p.invariantConfig(names, byLease))
	l.header = p.Header()
	for _, o := range l.listeners {
		o.Start(&l.header)
	}
}

// newLog returns a log with a new invariant checker. It caches which event kinds the checker observes, so that emit can
// skip the others cheaply.
func newLog() log {
	l := log{checker: invariant.New()}
	for k := range l.wanted {
		l.wanted[k] = l.checker.Wants(trace.Kind(k))
	}
	return l
}

// begin starts an event for the caller to fill in and emit. All events share one variable to avoid allocation and
// copying, so each event must be emitted before the next begins.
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

// emitDetail sends the current event only to the trace function, which must be set. Use it for events that exist just
// to make a trace easier to read. They are not hashed, so tracing does not change a run's hash.
func (e *env) emitDetail() {
	e.event.At = e.queue.Now()
	e.event.Step = e.log.step
	e.log.trace(&e.event)
}

// emit adds the current event to the run's hash and sends it to the invariant checker, the listeners and the trace
// function.
func (e *env) emit() {
	v := &e.event
	l := &e.log
	v.At = e.queue.Now()
	v.Step = l.step
	// FrameWritten is the only frame event that needs hashing; the rest are derived from events already hashed.
	if !v.Kind.OfFrame() || v.Kind == trace.FrameWritten {
		l.hash = v.Hash(l.hash)
	}

	if l.wanted[v.Kind] {
		l.checker.Observe(v)
	}
	if v.Kind != trace.StepEnded { // No listener needs StepEnded, which accounts for a quarter of all events.
		for _, o := range l.listeners {
			o.Observe(v)
		}
	}
	if l.trace != nil {
		l.trace(v)
	}
}
