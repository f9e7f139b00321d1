// Package invariant checks any client against the rules of the protocol and the guarantees to its callers, from the
// trace of a simulation alone. Unlike the linearizability checker, it sees what really happened: the bytes that the
// transport accepted, the replies that were delivered, and the server's commits. It also checks the protocol's
// assumptions about the server, whose violation is never the client's fault.
//
// Package rule lists the invariants. They allow the detailed rules of client/PROTOCOL.md and demand none of them. Where
// the protocol leaves a choice, a client is held to its [trace.Traits].
//
// # Structure
//
// The tracker (tracker.go, clock.go) records what the trace shows of a client, and decides nothing. For each event,
// observe.go calls the tracker and the checks. Each group of invariants has one file with their texts, their checks
// and their exemptions:
//
//	replies.go   match, no-fifo, register-first, values, busy, fatal, unmatched, committed
//	leader.go    moved, notice, backoff, paced
//	sending.go   ends-sent, close-proves-nothing, no-resend, not-sent, cancel
//	done.go      cancel, for a call whose context is done before it begins
//	orphans.go   orphan, lane, holder
//	requests.go  terms, prompt
//	limits.go    returns, stall, closes, recovers
//	causes.go    justified-failure, justified-close
//	room.go      whether the client is full, for prompt and justified-failure
//	results.go   of the above, the bound on a whole call, the details of its result, and what Close refuses
//	progress.go  progress
//	wire04.go    what differs on wire 0.4
//	server.go    the assumptions
//
// # Exemptions
//
// An occasion is a situation in which an invariant requires something. An exemption lifts that requirement, because a
// correct client may act otherwise, or because the trace cannot tell. It is a method whose name starts with "exempt".
// It belongs to one call, connection or orphan, and ends with it at the latest. A [Score] counts the exempt occasions.
// Tests disable each exemption in turn, and require that what it has excused was counted.
//
// A violation is reported under the most specific invariant.
package invariant

import "ticketing/model/trace"

// Config describes the cluster that a trace comes from.
type Config struct {
	Nodes      int        // number of server nodes, at most trace.MaxNodes
	Clients    int        // number of clients, at most trace.MaxClients
	Keys       int        // number of lock keys
	QueueMax   int        // maximum number of waiters per key
	FirstToken uint64     // every granted token is greater than this
	DriftPPM   int64      // maximum drift of a node's clock, in parts per million
	ClientPPM  int64      // the same for a client's clock
	TimerLag   trace.Time // maximum lateness of a node's timer
	Addrs      []string   // the clients' configured addresses; address i belongs to node i % Nodes
	SecretSize int        // length of the right secret in bytes, which a report of a wrong digest mentions
	KeyNames   []string   // the keys as callers spell them, for reports; it may be nil

	// FirstCall promises a stable leader, a free lock, default client options, and no fault except a minority of silent
	// nodes. The first acquire of a client that checks the leader must then be granted.
	FirstCall bool

	Traits trace.Traits // what the clients declare about themselves
	Skip   Set          // invariants whose violations are not reported

	disabled string // the name of an exemption that does not apply; only tests set it
}
