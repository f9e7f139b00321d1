package trace

import "cmp"

// A Wire is a version of the wire format.
type Wire uint8

// The wire formats; see client/PROTOCOL.md and model/wire04/README.md.
const (
	Wire03 Wire = iota // a reply names its key, and an owner or a token
	Wire04             // a reply names a request ID
)

// String returns "0.3" or "0.4".
func (w Wire) String() string {
	if w == Wire04 {
		return "0.4"
	}
	return "0.3"
}

// Wait returns the wait that goes on the wire w if a caller asks for the given one. Both are in milliseconds. It is
// that of [RoundUpToSeconds], except that a wait of 0 stays 0 on wire 0.4, where it means a try-lock.
func (w Wire) Wait(millis uint32) uint32 {
	if w == Wire04 && millis == 0 {
		return 0
	}
	return RoundUpToSeconds(millis)
}

// RoundUpToSeconds rounds a time up to whole seconds, and to at least one, as a client must for the wire (rule
// seconds). Both the argument and the result are in milliseconds: 1500 becomes 2000, and 0 becomes 1000.
func RoundUpToSeconds(millis uint32) uint32 { return max(1, (millis+999)/1000) * 1000 }

// Traits are what a client declares about itself: what its API offers, and up to six bounds. The workload makes only
// the calls that the API offers.
//
// Every bound is optional, and one that is looser than the truth never fails a client. A tighter one lets the contract
// judge more cases. Times are on the client's clock. sim/README.md has the defaults.
type Traits struct {
	// Wire is the format that the client speaks.
	Wire Wire
	// Regrant says that the client needs a server that gives a repeated acquire the grant that its owner already has.
	Regrant bool
	// Sockets says that the client is a real process. It gets numeric loopback addresses, a secret in printable ASCII,
	// keys without white space or controls, and a latency of at least a millisecond. No client declares it: the
	// adapter of drivers sets it.
	Sockets bool

	// The optional parts of the client's API.
	Cancel          bool // calls can be cancelled
	Deadlines       bool // an acquire can have a deadline besides its wait
	Shutdown        bool // the client can be closed
	RepeatedRelease bool // a grant can be released more than once, also concurrently

	// ShortestTimeout is a time before which the client gives up nothing: no dial, write, reply, unsent call or orphan.
	// The time for the reply to an acquire begins when its wait is over. Less is looser.
	ShortestTimeout Time
	// LongestTimeout is a time that no timeout, back-off or interval between heartbeats exceeds, nor all the tries of
	// one call together. More is looser.
	LongestTimeout Time
	// Slack is how long the client may take to react to an input or a timer. More is looser. A guest or a driver has
	// [DefaultSlack] unless it declares another. For any other client, 0 says that it reacts within the same step.
	Slack Time
	// Capacity is how many calls the client serves at a time, without refusing one or letting it wait for another. Less
	// is looser.
	Capacity int
	// Lane is for how many orphans the client has room at a time. It dials for them, and tries each again on a new
	// connection, for at least its ShortestTimeout. Less is looser. With 0, it promises only one try for one orphan at
	// a time.
	Lane int
	// SlowLeader is how long a leader may take to send its challenge, on every connection, without locking the client
	// out. Less is looser. More than the default takes a timeout that grows.
	SlowLeader Time
}

// DefaultSlack is the [Traits.Slack] of a guest or a driver that declares none.
const DefaultSlack = 100 * Millisecond

// WithDefaults returns t with the default in place of each bound that is 0, except for Slack and Lane.
func (t Traits) WithDefaults() Traits {
	t.ShortestTimeout = cmp.Or(t.ShortestTimeout, 500*Millisecond)
	t.LongestTimeout = max(cmp.Or(t.LongestTimeout, 60*Second), t.ShortestTimeout)
	t.Capacity = cmp.Or(t.Capacity, 1)
	t.SlowLeader = cmp.Or(t.SlowLeader, t.ShortestTimeout/4)
	return t
}

// FrozenLimit returns for how long a client with the traits t, which have their defaults, may leave a call at a node
// that has frozen (guarantee progress). It may wait for its next heartbeat, for the answer to that, and for a second
// try. Only a call that would wait for longer shows whether the client leaves such a node.
func (t Traits) FrozenLimit() Time { return 3 * t.LongestTimeout }
