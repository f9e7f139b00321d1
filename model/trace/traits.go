package trace

// A Wire is a version of the wire format.
type Wire uint8

// The wire formats; see client/PROTOCOL.md.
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
// that the client supports, and the invariants hold the client to its own limits. Times are on the client's clock.
type Traits struct {
	// Wire is the format that the client speaks.
	Wire Wire
	// Regrant says that the client needs a server that gives a repeated acquire the grant that its owner already has.
	Regrant bool
	// Sockets says that the client is a real process. It gets numeric loopback addresses, keys and a secret in
	// printable ASCII without spaces, and a latency of at least a millisecond.
	Sockets bool

	// Slack is how long the client may take to react to an input. With 0, it reacts within the same step.
	Slack Time
	// Overrun is how much longer than its wait an acquire may take, and how long any other call may take. A
	// thousandth of the wait is allowed on top, for clock drift.
	Overrun Time
	// Patience is how long the client waits at least for a dial, a write, or a reply that is due.
	Patience Time
	// PatienceMax is how long it waits at most for a dial with its handshake, or for a write. If 0, Overrun applies.
	PatienceMax Time
	// BackoffMin is the shortest pause after E no_leader, not_active or auth_failed. With 0, any pause will do.
	BackoffMin Time
	// BackoffMax is the longest pause between two dials.
	BackoffMax Time
	// Lane is the number of orphan releases that the client has room for, and LaneTimeout how long it keeps trying
	// each. If Lane is 0, the client does not say.
	Lane        int
	LaneTimeout Time

	// EveryNode says that the client connects to every node, rather than to one at a time.
	EveryNode bool
	// ChecksLeader says that the client sends the requests of callers only to a node that has shown that it leads.
	ChecksLeader bool
	// Redials says that after a connection that has worked, the client dials the same node again unless it has a hint.
	// Only then can the trace show that it has forgotten a hint.
	Redials bool
	// StrictWait says that the client gives up an acquire as soon as its wait is over, without any Patience for the reply.
	// That excuses a close or an ignored reply at that time. It does not excuse a needless Indeterminate.
	StrictWait bool

	// The optional parts of the client's API.
	Cancel          bool // calls can be cancelled
	Deadlines       bool // an acquire can have a deadline besides its wait
	Shutdown        bool // the client can be closed
	DetachedRelease bool // cancelling a release at most ends the call, and its request goes on
	RepeatedRelease bool // a grant can be released more than once, also concurrently
}
