package env

import (
	"ticketing/checker/invariant"
	"ticketing/model/trace"
	"ticketing/sim/internal/cluster/config"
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

	// alteredStep is set to the current step when a fault is about to forge or alter a node's write; see TakeAltered.
	// Zero means that no altered write is pending.
	alteredStep int64 `state:"own"`
}

// newLog returns a log with a new invariant checker. It caches which event kinds the checker observes, so that Emit can
// skip the others cheaply.
func newLog() log {
	l := log{checker: invariant.New()}
	for k := range l.wanted {
		l.wanted[k] = l.checker.Wants(trace.Kind(k))
	}
	return l
}

// StartLog prepares the log, the invariant checker and the listeners for a new run. For byLease, see
// [invariant.Config].
func (e *Env) StartLog(byLease bool) {
	l := &e.log
	l.alteredStep = 0
	l.hash = 0x9e3779b97f4a7c15
	l.checker.Reset(invariantConfig(&e.Params, byLease))
	l.header = e.Params.Header()
	for _, o := range l.listeners {
		o.Start(&l.header)
	}
}

// invariantConfig returns the parameters that the invariants depend on.
func invariantConfig(p *config.Params, byLease bool) invariant.Config {
	return invariant.Config{
		Nodes:      p.Nodes,
		Clients:    p.Clients,
		Keys:       len(p.Keys),
		QueueMax:   p.Server.QueueMax,
		FirstToken: p.Server.FirstToken,
		DriftPPM:   p.DriftPPM,
		ClientPPM:  p.ClientPPM,
		TimerLag:   p.Server.TimerLag,
		Policy:     p.Policy,
		Addrs:      p.Addrs(),
		SecretSize: len(p.Secret()),
		KeyNames:   p.Keys,
		ByLease:    byLease,
		Traits:     p.Traits,
	}
}

// Begin starts an event for the caller to fill in and emit. All events share one variable to avoid allocation and
// copying, so each event must be emitted before the next begins.
func (e *Env) Begin(kind trace.Kind) *trace.Event {
	v := &e.event
	*v = trace.Event{}
	v.Kind = kind
	v.Client = trace.None
	v.Node = trace.None
	v.Key = trace.None
	v.Owner.Client = trace.None
	return v
}

// Emit adds the current event to the run's hash and sends it to the invariant checker, the listeners and the trace
// function.
func (e *Env) Emit() {
	v := &e.event
	l := &e.log
	v.At = e.Now()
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

// EmitDetail sends the current event only to the trace function, which must be set. Use it for events that exist just
// to make a trace easier to read. They are not hashed, so tracing does not change a run's hash.
func (e *Env) EmitDetail() {
	e.event.At = e.Now()
	e.event.Step = e.log.step
	e.log.trace(&e.event)
}

// TakeAltered reports whether a fault forged or altered the write that a node is making. A fault alters only one write,
// so the result is false for later writes in the same step.
func (e *Env) TakeAltered() bool {
	altered := e.log.alteredStep == e.log.step
	e.log.alteredStep = 0
	return altered
}

// Step returns the number of the current step.
func (e *Env) Step() int64 { return e.log.step }

// SetStep sets the step number of the following events.
func (e *Env) SetStep(step int64) { e.log.step = step }

// Hash returns a hash of the events since StartLog.
func (e *Env) Hash() uint64 { return e.log.hash }

// Checker returns the invariant checker.
func (e *Env) Checker() *invariant.Checker { return e.log.checker }

// DisableChecks hides all further events from the invariant checker. It is for tests.
func (e *Env) DisableChecks() { clear(e.log.wanted[:]) }

// Listen adds a listener.
func (e *Env) Listen(l Listener) { e.log.listeners = append(e.log.listeners, l) }

// SetTrace sets the trace function, which may be nil.
func (e *Env) SetTrace(trace func(*trace.Event)) { e.log.trace = trace }

// Tracing reports whether a trace function is set.
func (e *Env) Tracing() bool { return e.log.trace != nil }

// TakeLog moves the step count, hash, listeners and trace function from another Env to e.
func (e *Env) TakeLog(from *Env) {
	l := &e.log
	old := &from.log
	l.step = old.step
	l.hash = old.hash
	l.listeners = old.listeners
	l.trace = old.trace

	old.listeners = nil
	old.trace = nil
}
