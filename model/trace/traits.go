package trace

import "cmp"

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

// Wait converts a caller's requested wait to the value sent on wire w, both in milliseconds. It rounds like
// [RoundUpToSeconds], except that on wire 0.4 a wait of 0 means try-lock and stays 0.
func (w Wire) Wait(millis uint32) uint32 {
	if w == Wire04 && millis == 0 {
		return 0
	}
	return RoundUpToSeconds(millis)
}

// RoundUpToSeconds rounds a duration up to whole seconds, with a minimum of one second, as a client must before sending
// it (rule seconds). The argument and result are in milliseconds: 1500 becomes 2000, and 0 becomes 1000.
func RoundUpToSeconds(millis uint32) uint32 { return max(1, (millis+999)/1000) * 1000 }

// Traits describe a client to the simulator: the features its API supports and up to six bounds on its behavior. The
// workload uses only the supported features.
//
// All bounds are optional. Declaring a looser bound than necessary never causes a failure, but a tighter bound lets the
// checker evaluate more cases. Durations are measured on the client's clock. See sim/README.md for the defaults.
type Traits struct {
	// Wire is the format that the client speaks.
	Wire Wire
	// Regrant is true if the client relies on the server to answer a repeated acquire with the owner's existing grant.
	Regrant bool
	// Sockets is true if the client is a real process. The simulator then uses numeric loopback addresses, a printable
	// ASCII secret, keys without whitespace or control characters, and a latency of at least a millisecond. This field
	// is set by the process adapter, not by the client.
	Sockets bool

	// Optional features of the client's API.
	Cancel          bool // calls can be cancelled
	Deadlines       bool // an acquire can have a deadline in addition to its wait
	Shutdown        bool // the client can be closed
	RepeatedRelease bool // a grant can be released more than once, even concurrently

	// ShortestTimeout is the minimum time the client waits before giving up on a dial, write, reply, unsent call or
	// orphan. For an acquire's reply, it is measured from the end of the acquire's wait. Smaller values are looser.
	ShortestTimeout Time
	// LongestTimeout is an upper bound on every timeout, backoff and heartbeat interval, and on the total time for all
	// attempts of one call. Larger values are looser.
	LongestTimeout Time
	// Slack is how long the client may take to react to an input or a timer. Larger values are looser. Guests and
	// drivers default to [DefaultSlack]. For other clients, 0 means that the client reacts within the same step.
	Slack Time
	// Capacity is the number of concurrent calls the client can serve without rejecting or queueing any. Smaller values
	// are looser.
	Capacity int
	// Lane is the number of orphans the client can queue for release. The client promises to dial in order to release
	// them, and to retry each release on new connections for at least ShortestTimeout. Smaller values are looser. With
	// 0, the client promises only a single attempt, for one orphan at a time.
	Lane int
	// SlowLeader is how long the leader can delay its challenge on every connection without locking the client out.
	// Smaller values are looser. Values above the default require a dial timeout that grows between attempts.
	SlowLeader Time
}

// DefaultSlack is the default [Traits.Slack] for guests and drivers.
const DefaultSlack = 100 * Millisecond

// WithDefaults returns a copy of t with each zero bound, except Slack and Lane, set to its default.
func (t Traits) WithDefaults() Traits {
	t.ShortestTimeout = cmp.Or(t.ShortestTimeout, 500*Millisecond)
	t.LongestTimeout = max(cmp.Or(t.LongestTimeout, 60*Second), t.ShortestTimeout)
	t.Capacity = cmp.Or(t.Capacity, 1)
	t.SlowLeader = cmp.Or(t.SlowLeader, t.ShortestTimeout/4)
	return t
}

// FrozenLimit returns how long the client may leave a call waiting on a frozen node (guarantee progress). The limit
// allows one timeout each for the next heartbeat, the heartbeat's reply, and a retry. Only calls with a longer wait can
// show whether the client abandons a frozen node. [Traits.WithDefaults] must already have been applied to t.
func (t Traits) FrozenLimit() Time { return 3 * t.LongestTimeout }
