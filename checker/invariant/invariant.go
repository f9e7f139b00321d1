// Package invariant checks any client against the rules of the protocol, from the trace of a simulation alone. Unlike
// the linearizability checker, it sees what really happened: the bytes that the transport accepted, the replies that
// were delivered, and the server's commits.
//
// There is one invariant for each basic rule of client/PROTOCOL.md, and five that no single rule implies; package rule
// has them all. They allow the protocol's detailed rules and demand none of them. The package also
// checks the protocol's assumptions about the server, whose violation is never the client's fault.
//
// A delivered reply permits an outcome. It demands one unless a cancel, a timeout or a failed write intervenes. A
// client has to meet a demand within the slack in its [trace.Traits], and without slack in the same step. All limits
// allow for pauses, late timers, and clocks that drift and jump.
//
// A violation is reported under the most specific rule. The calls and connections that are open at that moment are
// exempt from further demands, so that its consequences are not blamed on other rules.
package invariant

import (
	"encoding/binary"

	"ticketing/model/trace"
)

// Config describes the cluster that a trace comes from.
type Config struct {
	Nodes      int        // number of server nodes, at most trace.MaxNodes
	Clients    int        // number of clients, at most trace.MaxClients
	Keys       int        // number of lock keys
	QueueMax   int        // maximum number of waiters per key
	FirstToken uint64     // every granted token is greater than this
	DriftPPM   int64      // maximum drift of a node's clock, in parts per million
	TimerLag   trace.Time // maximum lateness of a node's timer

	Addrs          []string   // the clients' configured addresses; address i belongs to node i % Nodes
	ClientDriftPPM int64      // maximum drift of a client's clock, in parts per million
	ClientTimerLag trace.Time // maximum lateness of a client's timer

	// FirstCall promises a stable leader, a free lock, default client options, and no fault except a minority of silent
	// nodes. The first acquire of a client that checks the leader must then be granted.
	FirstCall bool

	Traits trace.Traits // what the clients declare about themselves
	Skip   Set          // invariants whose violations are not reported
}

// appendFlags packs up to eight flags into a byte.
func appendFlags(dst []byte, flags ...bool) []byte {
	b := byte(0)
	for i, on := range flags {
		if on {
			b |= 1 << i
		}
	}
	return append(dst, b)
}

// appendUints appends each value as a varint.
func appendUints(dst []byte, values ...uint64) []byte {
	for _, v := range values {
		dst = binary.AppendUvarint(dst, v)
	}
	return dst
}

// until returns the time from now to at, or 0 if at has passed.
func until(at, now trace.Time) uint64 { return uint64(max(0, at-now)) }
