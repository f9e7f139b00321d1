package invariant

import (
	"slices"
	"strings"

	"ticketing/checker"
)

// The IDs of the assumptions about the server, as in client/PROTOCOL.md.
const (
	TokenGrows = "a-token"
	LeaseEnds  = "a-lease"
	Final      = "a-final"
	LineWhole  = "a-line"
)

// The IDs of the invariants of the client. [Properties] states each.
const (
	SettledTwice     = "settled-twice"
	NeverSettled     = "never-settled"
	NotSentAfterByte = "not-sent-after-byte"
	ReplyIgnored     = "reply-ignored"
	NoSuchReply      = "no-such-reply"
	NotCommitted     = "granted-not-committed"
	DeniedAfterGrant = "denied-after-grant"
	OwnerSentAgain   = "owner-sent-again"
	LeaderNotFound   = "leader-not-found"
	FirstCallFails   = "first-call-fails"
	TimerAfterClose  = "timer-after-close"
)

// IsAssumption reports whether a property ID names an assumption about the server rather than a duty of the client.
func IsAssumption(id string) bool { return strings.HasPrefix(id, "a-") }

// Properties returns the properties that the monitors check.
func Properties() []checker.Property { return slices.Clone(properties) }

// ruleOf returns the protocol rule that a client invariant enforces, which is the first of its Rules. It returns "" for
// an assumption.
func ruleOf(id string) string {
	if IsAssumption(id) {
		return ""
	}
	i := slices.IndexFunc(properties, func(p checker.Property) bool { return p.ID == id })
	return properties[i].Rules[0]
}

var properties = []checker.Property{
	{
		ID:        TokenGrows,
		Statement: "Tokens increase across all keys, and none is committed twice.",
		Rules:     []string{"a-token"},
		Title:     "The server granted a token twice, or a lower token after a higher one.",
	},
	{
		ID:        LeaseEnds,
		Statement: "Only the leader grants, and only free locks. A grant ends by its release or by lease expiry.",
		Rules:     []string{"a-lease"},
		Title:     "The server granted a lock that was not free, or freed one too early or too late.",
	},
	{
		ID:        Final,
		Statement: "T, B and N come from the leader and are final. T comes only after the wait has run out.",
		Rules:     []string{"a-final"},
		Title:     "The server contradicted a reply that was final.",
	},
	{
		ID:        LineWhole,
		Statement: "A node executes a request at most once, and only if its frame is complete.",
		Rules:     []string{"a-line"},
		Title:     "The server executed a request that it did not receive, or executed it twice.",
	},
	{
		ID:        SettledTwice,
		Statement: "An operation gets at most one outcome, and only after it was called.",
		Rules:     []string{"one-release", "shut-down"},
		Title:     "A caller got two outcomes for one call, or an outcome without a call.",
	},
	{
		ID:        NeverSettled,
		Statement: "Every operation gets an outcome.",
		Rules:     []string{"deadline", "ends-sent", "shut-down"},
		Title:     "A caller never got an outcome.",
	},
	{
		ID:        NotSentAfterByte,
		Statement: "A request never ends as NotSent once the transport has accepted a byte of it.",
		Rules:     []string{"not-sent", "sent-per-frame", "no-resend"},
		Title:     "The client reported a request as not sent, but it was sent.",
	},
	{
		ID:        ReplyIgnored,
		Statement: "A request whose reply was read ends with the outcome in that reply.",
		Rules:     []string{"match", "values", "grant-wins", "register-first"},
		Title:     "The client read the reply to a request and reported a different outcome.",
	},
	{
		ID:        NoSuchReply,
		Statement: "Granted, TimedOut, Busy, Released and NotFound each require a matching reply.",
		Rules:     []string{"match", "no-fifo", "wrong-key"},
		Title:     "The client reported a reply that the server never sent.",
	},
	{
		ID:        NotCommitted,
		Statement: "Granted reports a grant that the server committed for this acquire.",
		Rules:     []string{"match"},
		Title:     "The client reported a lock that the server did not grant.",
	},
	{
		ID:        DeniedAfterGrant,
		Statement: "An acquire that the server granted never ends as TimedOut or Busy.",
		Rules:     []string{"match", "busy"},
		Title:     "The client reported a denial, but the server had granted the lock.",
	},
	{
		ID:        OwnerSentAgain,
		Statement: "An owner is never sent again once the transport has accepted a byte of its acquire.",
		Rules:     []string{"no-resend", "owners"},
		Title:     "The same acquire was sent twice.",
	},
	{
		ID:        LeaderNotFound,
		Statement: "Once the faults have stopped, a client finds the leader within one pass over its addresses.",
		Rules:     []string{"one-hint", "proven", "pacing"},
		Title:     "The client does not find the leader.",
	},
	{
		ID:        FirstCallFails,
		Statement: "A new client's first acquire gets a free lock, despite followers and a silent minority of nodes.",
		Rules:     []string{"handshake", "deadline", "one-hint"},
		Title:     "A new client did not get a free lock.",
	},
	{
		ID:        TimerAfterClose,
		Statement: "A closed client sets no timer.",
		Rules:     []string{"shut-down"},
		Title:     "A closed client still has a timer.",
	},
}
