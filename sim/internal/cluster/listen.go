package cluster

import (
	"ticketing/checker/invariant"
	"ticketing/model/trace"
)

// Listener observes the events of a world. It is not part of its state.
type Listener interface {
	// Reset makes it new, for a world of these parameters.
	Reset(p *Params)
	// Observe takes the next event, which is only valid during the call.
	Observe(e *trace.Event)
}

// ContractViolation is what a world panics with when a core violates a duty without which the world cannot go on.
type ContractViolation string

// log hashes the events of a run, and passes them to those who want them.
type log struct {
	step      int64
	hash      uint64
	audits    []invariant.Monitor
	listeners []Listener
	trace     func(*trace.Event)
	wanted    [trace.NumKinds][]invariant.Monitor // by kind
}

func (l *log) reset(p *Params) {
	l.step, l.hash = 0, 0x9e3779b97f4a7c15
	for _, a := range l.audits {
		a.Reset(p.invariantConfig())
	}
	for _, o := range l.listeners {
		o.Reset(p)
	}
}

// subscribe lists the audits for each event kind. A trace gets all events, and listeners all but StepEnded.
func (l *log) subscribe() {
	for k := range l.wanted {
		l.wanted[k] = l.wanted[k][:0]
		for _, a := range l.audits {
			if a.Wants(trace.Kind(k)) {
				l.wanted[k] = append(l.wanted[k], a)
			}
		}
	}
}

// begin clears the next event and sets its kind. The caller fills in the rest and calls emit. All events use one place,
// so that none is allocated or copied.
func (e *env) begin(kind trace.Kind) *trace.Event {
	v := &e.event
	*v = trace.Event{}
	v.Kind, v.Client, v.Node, v.Key, v.Owner.Client = kind, trace.None, trace.None, trace.None, trace.None
	return v
}

// emitDetail passes on the event that was begun, to the trace alone. Begin it only if there is a trace.
func (e *env) emitDetail() {
	e.event.At, e.event.Step = e.queue.Now(), e.log.step
	e.log.trace(&e.event)
}

// emit passes on the event that was begun.
func (e *env) emit() {
	v, l := &e.event, &e.log
	v.At, v.Step = e.queue.Now(), l.step
	if !v.Kind.OfFrame() {
		l.hash = v.Hash(l.hash)
	}
	for _, a := range l.wanted[v.Kind] {
		a.Observe(v)
	}
	if v.Kind != trace.StepEnded { // a quarter of all events
		for _, o := range l.listeners {
			o.Observe(v)
		}
	}
	if l.trace != nil {
		l.trace(v)
	}
}
