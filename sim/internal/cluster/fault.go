package cluster

import (
	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/network"
	"ticketing/sim/engine/choice"
)

// Every network or cluster fault is handled in three steps:
//
//  1. A random draw decides whether the fault occurs.
//  2. inject counts the fault and records it in the trace.
//  3. The call site applies the fault's effect.
//
// Most call sites use maybeInject, which combines the first two steps. If a fault might turn out to have no effect, the
// call site makes the draw with [component.draws] and calls inject only once the effect is certain.
//
// Related faults are grouped into families. For example, the Tamper family covers all tampering with replies, and its
// ByzantineToken variant changes the token. The random draw uses the family's rate. If the fault occurs, the call site
// picks one of the enabled variants and injects it as well.

// Rates holds the probability that each fault occurs at any given opportunity, as a fraction of choice.ProbOne. Zero
// disables the fault. A fault that belongs to a family (see fault.Row.Family) uses the family's probability, so its own
// entry is just an on/off switch.
type Rates [fault.Num]uint16

// Budgets limits how often each fault is injected in a run. Zero means unlimited.
type Budgets [fault.Num]uint8

// enabled reports whether f is enabled in this run and has not used up its budget.
func (e *env) enabled(f fault.Fault) bool {
	unlimited := e.p.Budgets[f] == 0
	return e.p.Rates[f] != 0 && (unlimited || e.budgets[f] > 0)
}

// rate returns the current probability of f. Most faults occur only during a burst.
func (e *env) rate(f fault.Fault) uint16 {
	if !e.enabled(f) {
		return 0
	}
	switch row := f.Row(); {
	case row.Family != fault.None:
		return e.rate(row.Family)
	case !e.healthy:
		return e.p.Rates[f]
	case e.p.Nemesis.OnceAt > 0: // A single-burst run injects no faults outside the burst.
		return 0
	case row.When == fault.Always, row.When == fault.WhileWorking && e.opsLeft > 0:
		return e.p.Rates[f]
	}
	return 0
}

// drawOutcome randomly decides whether fault f occurs now and, if so, which form it takes. For example, a short write
// has one possible outcome for each byte at which it could stop. The result is in [1, outcomes], or 0 if the fault does
// not occur.
//
// A disabled fault does not consume a random draw, so adding a new fault does not invalidate existing replay files.
func (c component) drawOutcome(src choice.Source, f fault.Fault, outcomes int) int {
	return c.drawOutcomeAt(c.rate(f), src, f, outcomes)
}

// drawOutcomeAt is like drawOutcome but takes an explicit rate.
func (c component) drawOutcomeAt(rate uint16, src choice.Source, f fault.Fault, outcomes int) int {
	if rate == 0 {
		return 0
	}
	return src.Choose(choice.Label{Stream: c.stream, Name: f.String(), Probability: rate}, 1+outcomes)
}

// draws randomly decides whether f occurs now. Unlike maybeInject, it does not inject f.
func (c component) draws(f fault.Fault) bool { return c.drawOutcome(c.src, f, 1) > 0 }

// inject records that fault f occurred, but does not simulate its effect. It counts the fault, decrements the fault's
// budget, and emits the current event with its Fault field set. The caller must first begin a FaultInjected event or a
// more specific one, such as NodeCrashed.
//
// If f is fault.None, inject just emits the event. This is convenient for events that are not always caused by a fault.
func (e *env) inject(f fault.Fault) {
	if f != fault.None {
		e.probes.Hit(f.Probe())
	}
	if e.budgets[f] > 0 {
		e.budgets[f]--
	}
	if f.IsFamily() {
		return // The caller injects a specific variant next, and only the variant appears in the trace.
	}
	if f.Row().Breaks != "" { // This fault makes the server violate a protocol assumption.
		e.ending.serverFault = f
	}
	if f.AltersFrames() {
		e.log.alteredStep = e.log.step
	}
	e.event.Fault = f
	e.emit()
}

// A faultTarget identifies the node and connection affected by a fault. Both are optional.
type faultTarget struct {
	node int16
	conn dialer
}

// noTarget is used for faults that are reported without a node or connection.
var noTarget = atNode(trace.None)

// atNode returns the target for a fault that affects node n as a whole.
func atNode(n int16) faultTarget { return faultTarget{node: n, conn: dialer{client: trace.None}} }

// injectAt injects f and reports it in a FaultInjected event for the given target.
func (e *env) injectAt(f fault.Fault, at faultTarget) {
	e.beginFault(at)
	e.inject(f)
}

// beginFault starts a FaultInjected event for the given target.
func (e *env) beginFault(at faultTarget) *trace.Event {
	v := e.begin(trace.FaultInjected)
	v.Node = at.node
	at.conn.describe(v)
	return v
}

// maybeInject randomly decides whether f occurs now. If so, it records the fault and returns true, and the caller must
// apply the fault's effect.
func (c component) maybeInject(f fault.Fault, at faultTarget) bool {
	if !c.draws(f) {
		return false
	}
	c.injectAt(f, at)
	return true
}

// networkFaults implements network.Injector, so that network faults use the same rates, budgets and reporting as
// cluster faults.
type networkFaults struct {
	component
	clients *clients
}

// Draw randomly decides whether f occurs now. It returns a number in [1, outcomes] if so, and 0 otherwise.
func (n networkFaults) Draw(src choice.Source, f fault.Fault, outcomes int) int {
	return n.drawOutcome(src, f, outcomes)
}

// Inject counts f and records it in the trace, translating the network's connection index c into a client and
// connection ID.
func (n networkFaults) Inject(f fault.Fault, c network.Conn) {
	n.injectAt(f, faultTarget{node: trace.None, conn: n.clients.dialers[c]})
}
