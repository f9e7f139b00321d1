package network

import (
	"ticketing/model/probe"
	"ticketing/sim/choice"
)

// Fault is a way in which the network can fail.
type Fault uint8

// The faults that a Net can inject.
const (
	FaultRefuse      Fault = iota // a dial is refused although the host is listening
	FaultDialHole                 // a dial gets no response
	FaultStall                    // bytes or a dial take between StallMin and StallMax to arrive
	FaultStallWrote               // a write's EventWrote stalls, but its bytes do not
	FaultShortWrite               // a write accepts only some of its bytes, without an error
	FaultWriteError               // a write fails after any number of bytes, possibly all
	FaultZeroWindow               // a write blocks partway until Heal or the end of the connection
	FaultSplit                    // the bytes of one write arrive in separate reads
	FaultJoin                     // the bytes of several writes arrive in one read
	FaultTrickle                  // the bytes of a write arrive one at a time
	FaultReset                    // the connection is reset while bytes are in flight
	FaultBlackHole                // one or both directions silently drop everything from now on
	FaultHalfOpen                 // the acceptor's side closes, and the dialer is not told
	FaultCloseReset               // Close drops the closing side's bytes in flight
	FaultLeftOver                 // Close stalls the closing side's bytes in flight
	FaultCrashLoss                // Crash drops the host's bytes in flight
	FaultSilentCrash              // the peer of a crashed host is not told
	FaultLinger                   // after the dialer closes, its EventWrote or EventClosed stalls
	FaultUnanswered               // a write on a closing connection gets no EventWrote
	FaultLateOpen                 // a dialer that closed while dialing still gets a late EventOpened
	NumFaults        = int(iota)
)

// Faults holds the probability of each [Fault] per opportunity, out of [choice.ProbOne]. Zero disables the fault.
type Faults [NumFaults]uint16

// Budgets limits how often each [Fault] can occur after Reset. Zero means unlimited.
type Budgets [NumFaults]uint8

// The coverage probes of events other than faults.
var (
	probeCut          = probe.New("net.cut")           // Cut was called on a live connection
	probeOverflow     = probe.New("net.overflow")      // an acceptor overflowed its buffer, causing a reset
	probeWait         = probe.New("net.wait")          // a write had to wait for room
	probeEarlyReply   = probe.New("net.early-reply")   // the dialer received bytes before its EventWrote
	probeStale        = probe.New("net.stale")         // the acceptor received bytes after the dialer's EventClosed
	probeLateReceived = probe.New("net.late-received") // a side received bytes after it had closed
	probeRefused      = probe.New("net.refused")       // a dial reached a host that was not listening
	probePartitioned  = probe.New("net.partitioned")   // a partition held back bytes, an EOF or a dial
	probeCrash        = probe.New("net.crash")         // a crash ended a side
)

// faultProbes has the coverage probe of each fault.
var faultProbes = [NumFaults]probe.Probe{
	FaultRefuse:      probe.New("net.refuse"),
	FaultDialHole:    probe.New("net.dial-hole"),
	FaultStall:       probe.New("net.stall"),
	FaultStallWrote:  probe.New("net.stall-wrote"),
	FaultShortWrite:  probe.New("net.short-write"),
	FaultWriteError:  probe.New("net.write-error"),
	FaultZeroWindow:  probe.New("net.zero-window"),
	FaultSplit:       probe.New("net.split"),
	FaultJoin:        probe.New("net.join"),
	FaultTrickle:     probe.New("net.trickle"),
	FaultReset:       probe.New("net.reset"),
	FaultBlackHole:   probe.New("net.black-hole"),
	FaultHalfOpen:    probe.New("net.half-open"),
	FaultCloseReset:  probe.New("net.close-reset"),
	FaultLeftOver:    probe.New("net.left-over"),
	FaultCrashLoss:   probe.New("net.crash-loss"),
	FaultSilentCrash: probe.New("net.silent-crash"),
	FaultLinger:      probe.New("net.linger"),
	FaultUnanswered:  probe.New("net.unanswered"),
	FaultLateOpen:    probe.New("net.late-open"),
}

// String returns the name of the fault, such as "net.split". Its draw and its coverage probe have the same name.
func (f Fault) String() string { return faultProbes[f].String() }

// fault draws whether f occurs now on n.current. It returns 0 if not, and otherwise a variant in [1, variants].
func (n *Net) fault(src choice.Source, f Fault, variants int) int {
	prob := n.opts.Faults[f]
	if prob == 0 || variants < 1 {
		return 0
	}
	variant := src.Choose(choice.Label{Stream: choice.Network, Name: f.String(), Probability: prob}, variants+1)
	if variant == 0 {
		return 0
	}

	n.probes.Hit(faultProbes[f])
	if f != FaultSplit && f != FaultJoin { // these affect only the timing of delivery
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
	Fault Fault // the injected fault; meaningful only if Lost is 0
	Lost  int   // number of bytes dropped from the end of what From has sent
	From  Side  // the sender of the lost bytes
}

// TakeIncidents returns the incidents since the last call. They are valid until the next call of any method.
func (n *Net) TakeIncidents() []Incident {
	all := n.incidents
	n.incidents = n.incidents[:0]
	return all
}
