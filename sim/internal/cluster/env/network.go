package env

import (
	"ticketing/model/fault"
	"ticketing/model/state"
	"ticketing/model/trace"
	"ticketing/network"
	"ticketing/sim/engine/choice"
	"ticketing/sim/internal/cluster/frames"
)

// initNetwork connects the network to the event queue and to the cluster's faults.
func (e *Env) initNetwork(deliver func(*network.Event)) {
	e.Net.Faults = networkFaults{e}
	e.Register(networkSlot, SlotUse{
		Fire: func(i int) { deliver(e.Net.Take(&e.Queue, e.Source, e.firstSlot[networkSlot]+i)) },
		Host: func(i int) network.Host { return e.Net.HostOf(e.firstSlot[networkSlot] + i) },
	})
}

// resetNetwork starts a run without connections. The slots must have been laid out.
func (e *Env) resetNetwork() {
	e.Net.Reset(e.Params.Net, e.firstSlot[networkSlot])
	e.dialers = state.Resize(e.dialers, e.Params.Net.Conns)
	for i := range e.dialers {
		e.dialers[i] = frames.Dialer{Client: trace.None}
	}
}

// ClientHost returns the network host of a client. Clients are numbered after the nodes.
func (e *Env) ClientHost(client int) network.Host { return network.Host(e.Params.Nodes + client) }

// DialerOf returns the client's end of connection c. The network reuses c for later connections.
func (e *Env) DialerOf(c network.Conn) frames.Dialer { return e.dialers[c] }

// SetDialer records who is about to dial connection c.
func (e *Env) SetDialer(c network.Conn, d frames.Dialer) { e.dialers[c] = d }

// networkFaults implements network.Injector, so that network faults use the same rates, budgets and reporting as
// cluster faults.
type networkFaults struct{ env *Env }

// Draw randomly decides whether f occurs now. It returns a number in [1, outcomes] if so, and 0 otherwise. The network
// passes the source that it was given, which is always Env.Source.
func (n networkFaults) Draw(_ choice.Source, f fault.Fault, outcomes int) int {
	return n.env.WithStream(choice.Network).DrawOutcome(f, n.env.Rate(f), outcomes)
}

// Inject counts f and records it in the trace as a fault on connection c.
func (n networkFaults) Inject(f fault.Fault, c network.Conn) {
	n.env.InjectAt(f, n.env.AtConn(trace.None, c))
}

// EmitLostBytes emits BytesLost for the bytes that the network has dropped since the last call, for example because
// their connection was reset.
func (e *Env) EmitLostBytes() {
	for _, loss := range e.Net.TakeLosses() {
		v := e.Begin(trace.BytesLost)
		v.Size = loss.Size
		v.ToNode = loss.From == network.Dialer
		e.dialers[loss.Conn].Describe(v)
		e.Emit()
	}
}

// TraceInFlight emits a BytesInFlight event for each connection and direction with undelivered bytes. Tracing must be
// enabled.
func (e *Env) TraceInFlight() {
	for i, d := range e.dialers {
		for _, side := range [...]network.Side{network.Dialer, network.Acceptor} {
			if n := e.Net.InFlight(network.Conn(i), side); n > 0 {
				v := e.Begin(trace.BytesInFlight)
				d.Describe(v)
				v.Size = n
				v.ToNode = side == network.Dialer
				e.EmitDetail()
			}
		}
	}
}
