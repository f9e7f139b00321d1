package env

import (
	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/network"
	"ticketing/sim/engine/choice"
	"ticketing/sim/engine/clock"
	"ticketing/sim/internal/cluster/config"
	"ticketing/sim/internal/cluster/frames"
)

// Every network or cluster fault is handled in three steps:
//
//  1. A random draw decides whether the fault occurs.
//  2. Inject counts the fault and records it in the trace.
//  3. The call site applies the fault's effect.
//
// Most call sites use MaybeInject, which combines the first two steps. If a fault might turn out to have no effect, the
// call site makes the draw with Draws and calls Inject only once the effect is certain.
//
// Related faults are grouped into families. For example, the Tamper family covers all tampering with replies, and its
// ByzantineToken variant changes the token. The random draw uses the family's rate. If the fault occurs, the call site
// picks one of the enabled variants and injects it as well.

// Enabled reports whether f is enabled in this run and has not used up its budget.
func (e *Env) Enabled(f fault.Fault) bool {
	unlimited := e.Params.Budgets[f] == 0
	return e.Params.Rates[f] != 0 && (unlimited || e.budgets[f] > 0)
}

// Rate returns the current probability of f. Most faults occur only during a burst.
func (e *Env) Rate(f fault.Fault) uint16 {
	if !e.Enabled(f) {
		return 0
	}
	switch row := f.Row(); {
	case row.Family != fault.None:
		return e.Rate(row.Family)
	case !e.healthy:
		return e.Params.Rates[f]
	case e.Params.Nemesis.OnceAt > 0: // A single-burst run injects no faults outside the burst.
		return 0
	case row.When == fault.Always, row.When == fault.WhileWorking && e.opsLeft > 0:
		return e.Params.Rates[f]
	}
	return 0
}

// Healthy reports whether the run is between fault bursts.
func (e *Env) Healthy() bool { return e.healthy }

// SetHealthy records the start or the end of a fault burst.
func (e *Env) SetHealthy(healthy bool) { e.healthy, e.dialsLeft = healthy, e.Params.Nemesis.DialsMax }

// CountDial records that a client dials. The dial may end the current fault burst; see NemesisParams.DialsMax.
func (e *Env) CountDial() {
	if e.healthy || e.dialsLeft == 0 {
		return
	}
	if e.dialsLeft--; e.dialsLeft == 0 {
		e.ArmAt(EndOfBurst, 0, e.Now(), e.Now())
	}
}

// BurstEnd returns the latest time the current burst can end, or the current time if no burst is in progress.
func (e *Env) BurstEnd() clock.Time {
	if e.healthy {
		return e.Now()
	}
	_, latest := e.Queue.Window(e.firstSlot[EndOfBurst])
	return latest
}

// DrawOutcome randomly decides whether fault f occurs at the given rate and, if so, which form it takes. For example, a
// short write has one possible outcome for each byte at which it could stop. The result is in [1, outcomes], or 0 if
// the fault does not occur.
//
// A disabled fault does not consume a random draw, so adding a new fault does not invalidate existing replay files.
func (h Handle) DrawOutcome(f fault.Fault, rate uint16, outcomes int) int {
	if rate == 0 {
		return 0
	}
	return h.Source.Choose(choice.Label{Stream: h.stream, Name: f.String(), Probability: rate}, 1+outcomes)
}

// Draws randomly decides whether f occurs now. Unlike MaybeInject, it does not inject f.
func (h Handle) Draws(f fault.Fault) bool { return h.DrawOutcome(f, h.Rate(f), 1) > 0 }

// Inject records that fault f occurred, but does not simulate its effect. It counts the fault, decrements the fault's
// budget, and emits the current event with its Fault field set. The caller must first begin a FaultInjected event or a
// more specific one, such as NodeCrashed.
//
// If f is fault.None, Inject just emits the event. This is convenient for events that are not always caused by a fault.
func (e *Env) Inject(f fault.Fault) {
	if f != fault.None {
		e.Probes.Hit(f.Probe())
	}
	if e.budgets[f] > 0 {
		e.budgets[f]--
	}
	if f.IsFamily() {
		return // The caller injects a specific variant next, and only the variant appears in the trace.
	}
	if f.Row().Breaks != "" { // This fault makes the server violate a protocol assumption.
		e.serverFault = f
	}
	if f.AltersFrames() {
		e.log.alteredStep = e.log.step
	}
	e.event.Fault = f
	e.Emit()
}

// ServerFault returns the fault that made the server deliberately violate a protocol assumption, or fault.None.
func (e *Env) ServerFault() fault.Fault { return e.serverFault }

// A Target identifies the node and connection affected by a fault. Both are optional.
type Target struct {
	node int16
	conn frames.Dialer
}

// NoTarget is used for faults that are reported without a node or connection.
var NoTarget = AtNode(trace.None)

// AtNode returns the target for a fault that affects node n as a whole.
func AtNode(n int16) Target { return Target{node: n, conn: frames.Dialer{Client: trace.None}} }

// AtConn returns the target for a fault that affects connection c to node n, which may be trace.None.
func (e *Env) AtConn(n int16, c network.Conn) Target { return Target{node: n, conn: e.dialers[c]} }

// InjectAt injects f and reports it in a FaultInjected event for the given target.
func (e *Env) InjectAt(f fault.Fault, at Target) {
	e.BeginFault(at)
	e.Inject(f)
}

// BeginFault starts a FaultInjected event for the given target.
func (e *Env) BeginFault(at Target) *trace.Event {
	v := e.Begin(trace.FaultInjected)
	v.Node = at.node
	at.conn.Describe(v)
	return v
}

// MaybeInject randomly decides whether f occurs now. If so, it records the fault and returns true, and the caller must
// apply the fault's effect.
func (h Handle) MaybeInject(f fault.Fault, at Target) bool {
	if !h.Draws(f) {
		return false
	}
	h.InjectAt(f, at)
	return true
}

// SecretOf returns client c's configured secret. The WrongSecret fault gives the last client an incorrect secret. This
// models a misconfiguration, so it lasts for the whole run instead of a single burst.
func (e *Env) SecretOf(c int) string {
	if e.Enabled(fault.WrongSecret) && c == e.Params.Clients-1 {
		return "not " + config.Secret
	}
	return e.Params.Secret()
}
