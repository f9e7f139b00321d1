package cluster

import (
	"ticketing/checker/invariant"
	"ticketing/model/trace"
)

// A Listener observes the events of a run, except StepEnded and the kinds that only serve reports. Unlike the
// invariant checker it is not part of the cluster's state.
type Listener interface {
	// Reset prepares the listener for a run with parameters p.
	Reset(p *Params)
	// Observe receives the next event, which is valid only during the call.
	Observe(e *trace.Event)
}

// log hashes the events of a run and distributes them to their observers.
type log struct {
	step      int64  `state:"own"`
	hash      uint64 `state:"own"`
	altered   int64  `state:"own"` // the step in which a fault makes up or alters the next write of a node
	checker   *invariant.Checker
	skip      invariant.Set        `state:"config"`
	listeners []Listener           `state:"own"`
	trace     func(*trace.Event)   `state:"own"`
	wanted    [trace.NumKinds]bool `state:"own"` // the kinds that the checker observes
}

func (l *log) reset(p *Params, names *Names) {
	l.step = 0
	l.altered = 0
	l.hash = 0x9e3779b97f4a7c15
	l.checker.Reset(p.invariantConfig(names, l.skip))
	for _, o := range l.listeners {
		o.Reset(p)
	}
}

func newLog() log {
	l := log{checker: invariant.New()}
	for k := range l.wanted {
		l.wanted[k] = l.checker.Wants(trace.Kind(k))
	}
	return l
}

// begin starts an event, which the caller completes and then emits. All events share one variable, which avoids
// allocating and copying them.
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

// emitDetail sends the current event to the trace function only, which must be set.
func (e *env) emitDetail() {
	e.event.At = e.queue.Now()
	e.event.Step = e.log.step
	e.log.trace(&e.event)
}

// emit sends the current event to all observers.
func (e *env) emit() {
	v := &e.event
	l := &e.log
	v.At = e.queue.Now()
	v.Step = l.step
	if !v.Kind.OfFrame() || v.Kind == trace.FrameWritten { // the other frame events follow from those that are hashed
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
