package network

import (
	"ticketing/model/fault"
	"ticketing/model/probe"
	"ticketing/sim/engine/choice"
)

// An Injector decides which faults occur in a [Net] and is notified of each one. Its methods must not call back into
// the Net.
type Injector interface {
	// Draw decides whether to inject f now. It returns 0 to skip the fault, or a number in [1, variants] to select a
	// variant of it. For a short write, for example, the variant determines how many bytes are written.
	Draw(src choice.Source, f fault.Fault, variants int) int
	// Inject is called just before f takes effect on connection c.
	Inject(f fault.Fault, c Conn)
}

// Coverage probes for events other than faults.
var (
	probeCut          = probe.New("net.cut")           // Cut was called on a live connection
	probeWait         = probe.New("net.wait")          // a write had to wait for buffer space
	probeEarlyReply   = probe.New("net.early-reply")   // the dialer received bytes before its EventWrote
	probeStale        = probe.New("net.stale")         // the acceptor received bytes after the dialer's EventClosed
	probeLateReceived = probe.New("net.late-received") // a side received bytes after it had closed
	probeRefused      = probe.New("net.refused")       // a dial reached a host that was not listening
	probePartitioned  = probe.New("net.partitioned")   // a partition held back bytes, an EOF or a dial
	probeCrash        = probe.New("net.crash")         // a crash ended one side of a connection
)

// fault asks the Injector whether to inject f on the current connection. It returns the selected variant, numbered from
// 1, or 0 if the fault should not occur.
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
	Size int  // number of bytes dropped from the end of the sender's stream
}

// TakeLosses returns the losses since the previous call. The slice is valid until the next method call on n.
func (n *Net) TakeLosses() []Loss {
	all := n.losses
	n.losses = n.losses[:0]
	return all
}
