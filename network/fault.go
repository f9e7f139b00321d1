package network

import (
	"ticketing/model/fault"
	"ticketing/model/probe"
	"ticketing/sim/choice"
)

// Faults holds the probability of each [fault.Fault] per opportunity, out of [choice.ProbOne]. Zero disables the fault.
type Faults [fault.NumNetwork]uint16

// Budgets limits how often each [fault.Fault] can occur after Reset. Zero means unlimited.
type Budgets [fault.NumNetwork]uint8

// The coverage probes of events other than faults.
var (
	probeCut          = probe.New("net.cut")           // Cut was called on a live connection
	probeWait         = probe.New("net.wait")          // a write had to wait for room
	probeEarlyReply   = probe.New("net.early-reply")   // the dialer received bytes before its EventWrote
	probeStale        = probe.New("net.stale")         // the acceptor received bytes after the dialer's EventClosed
	probeLateReceived = probe.New("net.late-received") // a side received bytes after it had closed
	probeRefused      = probe.New("net.refused")       // a dial reached a host that was not listening
	probePartitioned  = probe.New("net.partitioned")   // a partition held back bytes, an EOF or a dial
	probeCrash        = probe.New("net.crash")         // a crash ended a side
)

// fault draws whether f occurs now on n.current. It returns 0 if not, and otherwise a variant in [1, variants].
func (n *Net) fault(src choice.Source, f fault.Fault, variants int) int {
	prob := n.opts.Faults[f]
	if prob == 0 || n.healed || variants < 1 {
		return 0
	}
	variant := src.Choose(choice.Label{Stream: choice.Network, Name: f.String(), Probability: prob}, variants+1)
	if variant == 0 {
		return 0
	}

	n.probes.Hit(f.Probe())
	if f != fault.Split && f != fault.Join { // these affect only the timing of delivery
		n.incidents = append(n.incidents, Incident{Conn: n.current, Fault: f})
	}
	if n.budgets[f] > 0 {
		if n.budgets[f]--; n.budgets[f] == 0 {
			n.opts.Faults[f] = 0 // AppendState captures this through n.budgets
		}
	}
	return variant
}

// An Incident reports an injected fault or a loss of bytes on a connection.
type Incident struct {
	Conn  Conn
	Fault fault.Fault // the injected fault; meaningful only if Lost is 0
	Lost  int         // number of bytes dropped from the end of what From has sent
	From  Side        // the sender of the lost bytes
}

// TakeIncidents returns the incidents since the last call. They are valid until the next call of any method.
func (n *Net) TakeIncidents() []Incident {
	all := n.incidents
	n.incidents = n.incidents[:0]
	return all
}
