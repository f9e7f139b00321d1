package cluster

import (
	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/network"
	"ticketing/sim/choice"
)

// Every fault, of the network as of the cluster, is decided by draw and goes through inject. Most call sites use
// strikes, which does both. The others draw first, and inject once they know that the fault has an effect.

// Rates has the probability of each fault per opportunity, out of choice.ProbOne. Zero turns a fault off. A variant
// strikes at the rate of its family, so any other value only allows it.
type Rates [fault.Num]uint16

// Budgets limits how often each fault is injected in a run. Zero means unlimited.
type Budgets [fault.Num]uint8

// enabled reports whether f is on in this run, and has budget left.
func (e *env) enabled(f fault.Fault) bool {
	return e.p.Rates[f] != 0 && (e.p.Budgets[f] == 0 || e.budgets[f] > 0)
}

// rate returns the probability with which f strikes now.
func (e *env) rate(f fault.Fault) uint16 {
	if !e.enabled(f) {
		return 0
	}
	switch row := f.Row(); {
	case row.Family != fault.None:
		return e.rate(row.Family)
	case e.healed && e.p.Nemesis.OnceAt > 0:
		return 0
	case !e.healed, row.When == fault.Always, row.When == fault.WhileWorking && e.opsLeft > 0:
		return e.p.Rates[f]
	}
	return 0
}

// draw decides whether f strikes at this opportunity. It returns 0 if not, and otherwise a number in [1, outcomes]. A
// fault that cannot strike makes no draw, so that replay files survive the addition of one.
func (c component) draw(src choice.Source, f fault.Fault, outcomes int) int {
	rate := c.rate(f)
	if rate == 0 {
		return 0
	}
	return src.Choose(choice.Label{Stream: c.stream, Name: f.String(), Probability: rate}, 1+outcomes)
}

// draws is draw for a fault that has only one outcome.
func (c component) draws(f fault.Fault) bool { return c.draw(c.src, f, 1) > 0 }

// inject spends the budget of f, counts it, and emits the event under construction as its report. That event is
// FaultInjected, or one that says more, such as NodeCrashed. With fault.None, inject only emits the event.
func (e *env) inject(f fault.Fault) {
	if f != fault.None {
		e.probes.Hit(f.Probe())
	}
	if e.budgets[f] > 0 {
		e.budgets[f]--
	}
	if f.IsFamily() { // the report is that of the variant
		return
	}
	if f.Row().Breaks != "" {
		e.ending.serverFault = f
	}
	if f.AltersFrames() {
		e.log.altered = e.log.step
	}
	e.event.Fault = f
	e.emit()
}

// A place says what a fault strikes: a node, a connection, both or neither.
type place struct {
	node int16
	conn dialer
}

var nowhere = atNode(trace.None)

func atNode(n int16) place { return place{node: n, conn: dialer{client: trace.None}} }

// injectAt injects f, and reports it as FaultInjected.
func (e *env) injectAt(f fault.Fault, at place) {
	e.beginFault(at)
	e.inject(f)
}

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

// networkFaults implements network.Injector.
type networkFaults struct {
	component
	clients *clients
}

// Draw decides whether f strikes.
func (n networkFaults) Draw(src choice.Source, f fault.Fault, variants int) int {
	return n.draw(src, f, variants)
}

// Inject injects f on connection c.
func (n networkFaults) Inject(f fault.Fault, c network.Conn) {
	n.injectAt(f, place{node: trace.None, conn: n.clients.dialers[c]})
}
