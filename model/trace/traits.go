package trace

// A Wire is a version of the wire format.
type Wire uint8

// The wire formats; see client/PROTOCOL.md and client/wire/wire04/README.md.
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

// Traits are what a client declares about itself where the protocol leaves a choice. The workload makes only calls
// that the client supports, and the invariants hold the client to its own limits.
//
// Each number is a constant of the client. Times are on the client's clock, and may be off by a millisecond.
type Traits struct {
	// Wire is the format that the client speaks.
	Wire Wire
	// Regrant says that the client needs a server that gives a repeated acquire the grant that its owner already has.
	Regrant bool
	// Sockets says that the client is a real process. It gets numeric loopback addresses, a secret in printable ASCII,
	// keys without white space or controls, and a latency of at least a millisecond.
	Sockets bool

	// Slack is how long the client may take to react to an input or a timer. With 0, it reacts within the same step.
	Slack Time

	// The client gives up neither sooner nor later than its timeouts. One that is 0 may be anything from a second up.
	// A client with one timer for a whole call declares that as ReplyTimeout, and no QueueTimeout.
	// ReplyTimeout counts from the start of the request's write, however long that takes, plus the wait in the request.
	// The time that an acquire takes to find a connection counts toward its wait, unless the client has FailsFast.
	DialTimeout      Time // for a dial with its handshake
	HandshakeTimeout Time // for the handshake, if that has a timer of its own
	WriteTimeout     Time // for a write
	ReplyTimeout     Time // for a reply, after the wait and up to a thousandth more
	QueueTimeout     Time // for finding a connection, with all retries; an acquire has its wait if that is longer

	// DialTimeoutMax is the most that a dial may take, if the client's limit grows from DialTimeout. 0 means that it
	// does not grow.
	DialTimeoutMax Time

	// ReplyStall is how long the client keeps a connection after a reply on it has missed its ReplyTimeout. An acquire
	// returns before that. With 0, it closes the connection at once.
	ReplyStall Time
	// ReplyStallMax replaces ReplyStall as the upper bound while the connection delivers other replies, less than
	// ReplyStall apart. 0 means that other replies make no difference.
	ReplyStallMax Time
	// Heartbeat is how long a connection with an acquire may go without any reply, before the client tests it with a
	// request of its own, such as a leader check. If it is 0, the client has a minute to leave a frozen node.
	Heartbeat Time

	// CloseTimeout is how long Close may wait for work in progress. With 0, it does not wait.
	CloseTimeout Time
	// CloseStall is how long Close stays on a connection that delivers no reply while it owes a release. It then
	// leaves for another node. With 0, only the other timeouts apply.
	CloseStall Time

	// The shortest pauses before a dial after each error, with jitter taken off. With 0, any pause will do.
	NoLeaderBackoff, NotActiveBackoff, AuthBackoff Time
	// BackoffMax is the longest pause before a dial. If it is 0, it is not checked.
	BackoffMax Time
	// DialEvery is the shortest pause between dials once the back-off has stopped growing. If it is 0, 10 ms apply.
	DialEvery Time

	// MaxAcquires and MaxReleases are how many of each the client takes at a time. 0 means any number.
	MaxAcquires, MaxReleases int
	// MaxHeld is for how many grants the client reserves room, from the grant to the end of its release. While it has
	// no more, the first release of a grant within its lease is always taken, and does not count toward MaxReleases.
	MaxHeld int
	// Lane is the number of orphan releases that the client has room for, and LaneTimeout how long it keeps trying
	// each. If Lane is 0, it promises one try for one orphan at a time.
	Lane        int
	LaneTimeout Time

	// EveryNode says that the client connects to every node, rather than to one at a time.
	EveryNode bool
	// ChecksLeader says that the client sends the requests of callers only to a node that has shown that it leads.
	// The first leader check is then a part of the handshake, so DialTimeout or HandshakeTimeout runs until its answer.
	ChecksLeader bool
	// Redials says that after a connection that has answered a request, the client dials the same node again unless it
	// has a hint. Only then can the trace show that it has forgotten a hint.
	Redials bool
	// KeepsWaiters says that a sent request stays pending after its caller's deadline, and its connection open.
	KeepsWaiters bool
	// Drains says that Close uses CloseTimeout to finish the releases that the client owes, those of late grants
	// included, and does not wait if there are none. With Slack, it may also wait for callers to release their locks.
	// All guarantees hold for those releases meanwhile. Close ends the calls of acquires at once, or at the end of
	// their write, but awaits their replies.
	Drains bool
	// JoinsReleases says that concurrent releases of one grant share one request, and so agree on whether it was sent.
	JoinsReleases bool
	// RetriesAuth says that a refused secret fails no call until every node has refused it, with none accepting it in
	// between. Otherwise one refusal is enough.
	RetriesAuth bool
	// FailsFast says that an unsent call fails after QueueTimeout however long its wait is, or with its connection.
	FailsFast bool
	// StrictWait says that an acquire with a wait ends with it, without QueueTimeout or ReplyTimeout. To close a
	// connection for that is still a violation, but is not blamed on a reply that arrives at the same time.
	StrictWait bool

	// The optional parts of the client's API.
	Cancel          bool // calls can be cancelled
	Deadlines       bool // an acquire can have a deadline besides its wait
	Shutdown        bool // the client can be closed
	DetachedRelease bool // cancelling a release, even before the call, at most ends the call: its request goes on
	RepeatedRelease bool // a grant can be released more than once, also concurrently
}

// LongestDial returns the most time that the client gives a dial, or 0 if it declares none.
func (t *Traits) LongestDial() Time { return max(t.DialTimeout, t.DialTimeoutMax) }

// LongestStall returns the most time for which the client keeps a connection after a reply has missed its ReplyTimeout.
func (t *Traits) LongestStall() Time { return max(t.ReplyStall, t.ReplyStallMax) }
