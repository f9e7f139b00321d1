package network

import (
	"ticketing/model/fault"
	"ticketing/model/probe"
	"ticketing/sim/engine/choice"
)

// An Injector decides which faults a [Net] suffers, and learns of each. Its methods must not call the Net.
type Injector interface {
	// Draw decides whether f strikes at this opportunity. It returns 0 if not, and otherwise a variant in
	// [1, variants], such as the byte at which a write stops.
	Draw(src choice.Source, f fault.Fault, variants int) int
	// Inject is called when f strikes connection c, before it takes effect.
	Inject(f fault.Fault, c Conn)
}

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

// fault asks whether f strikes n.current now. It returns 0 if not, and otherwise a variant in [1, variants].
func (n *Net) fault(src choice.Source, f fault.Fault, variants int) int {
	if n.healed || variants < 1 {
		return 0
	}
	variant := n.Faults.Draw(src, f, variants)
	if variant > 0 {
		n.Faults.Inject(f, n.current)
	}
	return variant
}

// A Loss reports bytes that will never arrive.
type Loss struct {
	Conn Conn
	From Side // the sender
	Size int  // number of bytes dropped from the end of what From has sent
}

// TakeLosses returns the losses since the last call. They are valid until the next call of any method.
func (n *Net) TakeLosses() []Loss {
	all := n.losses
	n.losses = n.losses[:0]
	return all
}
