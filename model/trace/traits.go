package trace

import (
	"cmp"
	"math"

	"ticketing/model/wire03"
	"ticketing/model/wire04"
)

// A Wire is a version of the wire format.
type Wire uint8

// The wire formats; see client/PROTOCOL.md and model/wire04/README.md.
const (
	Wire03 Wire = iota // replies carry a key and an owner or token
	Wire04             // replies carry a request ID
)

// String returns "0.3" or "0.4".
func (w Wire) String() string {
	if w == Wire04 {
		return "0.4"
	}
	return "0.3"
}

// MaxWait returns the longest wait that a request can carry.
func (w Wire) MaxWait() Time {
	if w == Wire04 {
		return math.MaxUint8 * Second
	}
	return wire03.MaxSeconds * Second
}

// MaxLease returns the longest lease that a request can carry.
func (w Wire) MaxLease() Time {
	if w == Wire04 {
		return wire04.MaxLease * Second
	}
	return wire03.MaxSeconds * Second
}

// Wait converts a caller's requested wait to the value sent to the server. Both are in milliseconds. Wait rounds like
// [RoundUpToSeconds], except that on wire 0.4, zero means try-lock and is left unchanged.
func (w Wire) Wait(millis uint32) uint32 {
	if w == Wire04 && millis == 0 {
		return 0
	}
	return RoundUpToSeconds(millis)
}

// RoundUpToSeconds rounds a duration up to whole seconds, with a minimum of one second. The argument and result are in
// milliseconds: 1500 becomes 2000, and 0 becomes 1000. Clients must round waits and leases this way before sending them
// (see rule seconds in client/POLICY.md).
func RoundUpToSeconds(millis uint32) uint32 { return max(1, (millis+999)/1000) * 1000 }

// Traits describe a client to the simulator. They list the features that the client's API supports, so that the
// workload uses only those features. They also declare bounds on the client's behavior, such as its longest timeout.
//
// All bounds are optional; see sim/README.md for the defaults. A conservative bound never causes a false failure, but a
// tighter bound lets the checker verify more of the client's behavior. Durations are measured on the client's clock.
type Traits struct {
	// Wire is the format that the client speaks.
	Wire Wire
	// Regrant is true if the client relies on the server to answer a repeated acquire with the owner's existing grant.
	Regrant bool
	// Sockets is true if the client is a real process. The simulator then restricts itself to numeric loopback
	// addresses, printable ASCII secrets, keys without whitespace or control characters, and draws latencies of at
	// least a millisecond. The process adapter sets this field; clients do not declare it.
	Sockets bool

	// Optional features of the client's API.
	Cancel          bool // calls can be cancelled
	Deadlines       bool // an acquire can have a deadline in addition to its wait
	Shutdown        bool // the client can be closed
	RepeatedRelease bool // a grant can be released more than once, even concurrently

	// ShortestTimeout is a lower bound on all of the client's timeouts. It covers dialing, writing, waiting for a
	// reply, waiting to send a request, and releasing an orphaned grant. For an acquire, the reply timeout comes on top
	// of the requested wait, and both may count from the call. It is safe to underestimate this value.
	ShortestTimeout Time
	// LongestTimeout is an upper bound on every timeout, backoff and heartbeat interval. It also bounds the total time
	// that the client spends on all attempts of one call, apart from its wait. It is safe to overestimate this value.
	LongestTimeout Time
	// Slack is how long the client may take to react to an input or a timer. It is safe to overestimate this value. For
	// WebAssembly guests and driver processes, 0 selects [DefaultSlack]. For other clients, 0 means that the client
	// reacts within the same simulation step.
	Slack Time
	// Capacity is the number of concurrent calls that the client can serve without rejecting or queueing any of them.
	// Unanswered requests that no caller awaits count as calls. It is safe to underestimate this value.
	Capacity int
	// Lane is the number of orphaned grants (grants that no caller received) that the client can queue for release. If
	// Lane is positive, the client must reconnect as needed and keep retrying each release for at least
	// ShortestTimeout. If Lane is 0, the client need only handle one orphan at a time and try to release it once. It is
	// safe to underestimate this value.
	Lane int
	// SlowLeader is the longest handshake delay that the client tolerates. The client must eventually connect even if
	// the leader, and perhaps every other node, takes this long to send every challenge. It is safe to underestimate
	// this value. A client should declare more than the default only if its dial timeout grows between attempts.
	SlowLeader Time
	// CancelGrace is how long the client may keep a connection once cancelled acquires are its only requests. For this
	// long after a cancellation, it may also close the connection on other callers, and a call whose request is being
	// written need not return. It is safe to overestimate this value.
	CancelGrace Time
}

// DefaultSlack is the default [Traits.Slack] for guests and drivers.
const DefaultSlack = 100 * Millisecond

// WithDefaults returns a copy of t with each zero bound, except Slack, Lane and CancelGrace, set to its default.
func (t Traits) WithDefaults() Traits {
	t.ShortestTimeout = cmp.Or(t.ShortestTimeout, 500*Millisecond)
	t.LongestTimeout = max(cmp.Or(t.LongestTimeout, 60*Second), t.ShortestTimeout, t.CancelGrace)
	t.Capacity = cmp.Or(t.Capacity, 1)
	t.SlowLeader = cmp.Or(t.SlowLeader, t.ShortestTimeout/4)
	return t
}

// FrozenLimit returns how long the client may leave a call waiting on an unresponsive node (see the "progress"
// guarantee in client/PROTOCOL.md). The limit is three timeouts: one until the next heartbeat, one for its reply, and
// one for a retry. Only calls that can wait longer than this limit test whether the client abandons the node.
//
// Call [Traits.WithDefaults] before using FrozenLimit.
func (t Traits) FrozenLimit() Time { return 3 * t.LongestTimeout }
