package cluster

import (
	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/network"
	"ticketing/sim/engine/choice"
)

// A fault, whether of the network or of the cluster, takes three steps. A draw decides whether it strikes. Injecting it
// does the bookkeeping: the fault is counted and appears in the trace. Then the code that asked carries it out. Most
// call sites use strikes, which draws and injects. The others call draws first, and inject once they know that the
// fault has an effect.
//
// Some faults are variants of another fault, their family. For example, the family Tamper says that a node tampers with
// a reply, and its variant ByzantineToken that it changes the token. Only the family is drawn at a rate. When it
// strikes, its call site picks one of the allowed variants and injects that too.

// Rates has the probability of each fault per opportunity, out of choice.ProbOne. Zero turns a fault off. A variant
// (see fault.Row.Family) strikes at the rate of its family, so for a variant it only matters whether the entry is zero.
type Rates [fault.Num]uint16

// Budgets limits how often each fault is injected in a run. Zero means unlimited.
type Budgets [fault.Num]uint8

// enabled reports whether f is on in this run, and has budget left.
func (e *env) enabled(f fault.Fault) bool {
	unlimited := e.p.Budgets[f] == 0
	return e.p.Rates[f] != 0 && (unlimited || e.budgets[f] > 0)
}

// rate returns the probability with which f strikes now. Most faults strike only during a burst.
func (e *env) rate(f fault.Fault) uint16 {
	if !e.enabled(f) {
		return 0
	}
	switch row := f.Row(); {
	case row.Family != fault.None:
		return e.rate(row.Family)
	case !e.healthy:
		return e.p.Rates[f]
	case e.p.Nemesis.OnceAt > 0: // The run has a single burst, and no fault of any kind outside it.
		return 0
	case row.When == fault.Always, row.When == fault.WhileWorking && e.opsLeft > 0:
		return e.p.Rates[f]
	}
	return 0
}

// drawOutcome decides whether f strikes at this opportunity, and in which of several ways, such as the byte at which a
// write stops. It returns 0 if f does not strike, and otherwise a number in [1, outcomes]. A fault that cannot strike
// makes no draw, so that replay files survive the addition of a fault.
func (c component) drawOutcome(src choice.Source, f fault.Fault, outcomes int) int {
	return c.drawOutcomeAt(c.rate(f), src, f, outcomes)
}

// drawOutcomeAt is like drawOutcome, with the given rate in place of that of f.
func (c component) drawOutcomeAt(rate uint16, src choice.Source, f fault.Fault, outcomes int) int {
	if rate == 0 {
		return 0
	}
	return src.Choose(choice.Label{Stream: c.stream, Name: f.String(), Probability: rate}, 1+outcomes)
}

// draws reports whether f strikes at this opportunity. Unlike strikes, it leaves it to the caller to inject f.
func (c component) draws(f fault.Fault) bool { return c.drawOutcome(c.src, f, 1) > 0 }

// inject does the bookkeeping for a fault that strikes; it does not carry the fault out. It counts f, spends one unit
// of its budget, and emits the event that the caller has begun, marked with f. That event is FaultInjected, or one that
// says more, such as NodeCrashed.
//
// With fault.None, inject only emits the event. This suits an event that a fault may or may not have caused.
func (e *env) inject(f fault.Fault) {
	if f != fault.None {
		e.probes.Hit(f.Probe())
	}
	if e.budgets[f] > 0 {
		e.budgets[f]--
	}
	if f.IsFamily() {
		return // The caller goes on to inject one of the variants, and the trace names only that.
	}
	if f.Row().Breaks != "" { // With this fault the server breaks an assumption of the protocol.
		e.ending.serverFault = f
	}
	if f.AltersFrames() {
		e.log.alteredStep = e.log.step
	}
	e.event.Fault = f
	e.emit()
}

// A place says what a fault strikes: a node, a connection, both or neither.
type place struct {
	node int16
	conn dialer
}

// nowhere is the place of a fault whose report names neither a node nor a connection.
var nowhere = atNode(trace.None)

// atNode returns the place of a fault that strikes node n, and none of its connections in particular.
func atNode(n int16) place { return place{node: n, conn: dialer{client: trace.None}} }

// injectAt injects f, and reports it as FaultInjected.
func (e *env) injectAt(f fault.Fault, at place) {
	e.beginFault(at)
	e.inject(f)
}

// beginFault starts a FaultInjected event for the given place.
func (e *env) beginFault(at place) *trace.Event {
	v := e.begin(trace.FaultInjected)
	v.Node = at.node
	at.conn.describe(v)
	return v
}

// strikes draws whether f strikes, and injects it if so. The caller carries it out.
func (c component) strikes(f fault.Fault, at place) bool {
	if !c.draws(f) {
		return false
	}
	c.injectAt(f, at)
	return true
}

// networkFaults implements network.Injector, so that the faults of the network have rates, budgets and reports like
// those of the cluster.
type networkFaults struct {
	component
	clients *clients
}

// Draw returns 0 if f does not strike at this opportunity, and otherwise a number in [1, outcomes].
func (n networkFaults) Draw(src choice.Source, f fault.Fault, outcomes int) int {
	return n.drawOutcome(src, f, outcomes)
}

// Inject counts f and reports it. The network knows connection c only by its index, so Inject adds the client and the
// ID by which the trace knows it.
func (n networkFaults) Inject(f fault.Fault, c network.Conn) {
	n.injectAt(f, place{node: trace.None, conn: n.clients.dialers[c]})
}
