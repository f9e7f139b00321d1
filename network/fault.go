package network

import (
	"ticketing/model/probe"
	"ticketing/sim/choice"
)

// Fault is a way in which the network can fail.
type Fault uint8

// The faults. Beside each: when it can happen, and what it does.
const (
	FaultRefuse         Fault = iota // a dial arrives: it is refused, although the host listens
	FaultDialHole                    // a dial: it is never answered
	FaultStall                       // bytes are accepted, or a dial begins: they are on their way far longer
	FaultStallWrote                  // a write is accepted: its EventWrote comes far later
	FaultShortWrite                  // a write: it ends with fewer bytes than asked, without an error
	FaultWriteError                  // a write: it ends with an error after any number of bytes, even all
	FaultZeroWindow                  // a write: it halts after any number of bytes until Heal or the connection's end
	FaultSplit                       // bytes arrive: a part of them comes first
	FaultJoin                        // bytes arrive: together with later ones that are due
	FaultTrickle                     // bytes are accepted: they arrive one by one
	FaultReset                       // bytes are accepted or arrive: the connection is reset, and bytes are lost
	FaultBlackHole                   // bytes are accepted: from these on, nothing arrives in one direction, or in both
	FaultHalfOpen                    // bytes arrive at the acceptor: it ends, and the dialer does not see that
	FaultCloseReset                  // a side closes: its bytes on their way are lost
	FaultLeftOver                    // a side closes: its bytes on their way arrive far later
	FaultCrashLoss                   // a host crashes: its bytes on their way are lost
	FaultCrashUnnoticed              // a host crashes: the other side does not see that
	FaultLinger                      // the dialer closes: its EventWrote, or its EventClosed, comes far later
	FaultUnanswered                  // the connection has ended for the dialer: its write has no EventWrote
	FaultLateOpen                    // the dialer closes before its EventOpened: it gets that far later
	NumFaults           = int(iota)
)

// Faults has the odds of each fault, out of choice.OddsOne. Zero: it never happens.
type Faults [NumFaults]uint16

// Budgets bounds how often each fault can happen since Reset. Zero: no bound.
type Budgets [NumFaults]uint8

// The coverage probes of events other than faults.
var (
	probeCut          = probe.New("net.cut")           // Cut was called on a live connection
	probeOverflow     = probe.New("net.overflow")      // an acceptor wrote more than fits, and the connection was reset
	probeWait         = probe.New("net.wait")          // a write had to wait for room
	probeEarlyReply   = probe.New("net.early-reply")   // the dialer received bytes before its EventWrote
	probeStale        = probe.New("net.stale")         // the acceptor received bytes after the EventClosed of the dialer
	probeLateReceived = probe.New("net.late-received") // a side received bytes after it had closed
	probeRefused      = probe.New("net.refused")       // a dial met a host that does not listen
	probeBlocked      = probe.New("net.blocked")       // bytes, an end or a dial waited for the end of a partition
	probeCrash        = probe.New("net.crash")         // a crash ended a side
)

// faultProbes has the coverage probe of each fault.
var faultProbes = [NumFaults]probe.Probe{
	FaultRefuse:         probe.New("net.refuse"),
	FaultDialHole:       probe.New("net.dial-hole"),
	FaultStall:          probe.New("net.stall"),
	FaultStallWrote:     probe.New("net.stall-wrote"),
	FaultShortWrite:     probe.New("net.short-write"),
	FaultWriteError:     probe.New("net.write-error"),
	FaultZeroWindow:     probe.New("net.zero-window"),
	FaultSplit:          probe.New("net.split"),
	FaultJoin:           probe.New("net.join"),
	FaultTrickle:        probe.New("net.trickle"),
	FaultReset:          probe.New("net.reset"),
	FaultBlackHole:      probe.New("net.black-hole"),
	FaultHalfOpen:       probe.New("net.half-open"),
	FaultCloseReset:     probe.New("net.close-reset"),
	FaultLeftOver:       probe.New("net.left-over"),
	FaultCrashLoss:      probe.New("net.crash-loss"),
	FaultCrashUnnoticed: probe.New("net.crash-hush"),
	FaultLinger:         probe.New("net.linger"),
	FaultUnanswered:     probe.New("net.unanswered"),
	FaultLateOpen:       probe.New("net.late-open"),
}

// String is the name of the fault, of its choice, and of its count: "net.split".
func (f Fault) String() string { return faultProbes[f].String() }

// fault decides whether f happens now on connection n.at, and in which way: 0 is no, and 1 to ways are its ways.
func (n *Net) fault(src choice.Source, f Fault, ways int) int {
	odds := n.o.Faults[f]
	if odds == 0 || ways < 1 {
		return 0
	}
	way := src.Choose(choice.Label{Stream: choice.Network, Name: f.String(), Probability: odds}, ways+1)
	if way == 0 {
		return 0
	}
	n.probes.Hit(faultProbes[f])
	if f != FaultSplit && f != FaultJoin { // these change no more than when bytes arrive
		n.incidents = append(n.incidents, Incident{Conn: n.at, Fault: f})
	}
	if n.left[f] > 0 {
		if n.left[f]--; n.left[f] == 0 {
			n.o.Faults[f] = 0 // as AppendState shows
		}
	}
	return way
}

// Incident is something that went wrong on a connection: a fault happened, or bytes were lost.
type Incident struct {
	Conn  Conn
	Fault Fault
	Lost  int  // the last so many bytes that From sent never arrive; 0: it is a fault
	From  Side // of Lost
}

// TakeIncidents returns the incidents since the last call. They are valid until the next call of any method.
func (n *Net) TakeIncidents() []Incident {
	all := n.incidents
	n.incidents = n.incidents[:0]
	return all
}
