package invariant

import (
	"slices"
	"strings"

	"ticketing/checker"
	"ticketing/model/rule"
)

// The IDs of the assumptions about the server, as in client/PROTOCOL.md.
const (
	TokenGrows = "a-token"
	LeaseEnds  = "a-lease"
	Final      = "a-final"
	LineWhole  = "a-line"
)

// IsAssumption reports whether a property ID names an assumption about the server rather than a duty of the client.
func IsAssumption(id string) bool { return strings.HasPrefix(id, "a-") }

// Properties returns the assumptions about the server, and then the invariants in the order of [IDs].
func Properties() []checker.Property {
	all := slices.Clone(assumptions)
	for i, r := range rule.All[:rule.NumBasic] {
		all = append(all, checker.Property{ID: r.ID, Statement: r.Text, Rules: []string{r.ID}, Title: ruleTitles[i]})
	}
	return append(all, general...)
}

var assumptions = []checker.Property{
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
}

var ruleTitles = [rule.NumBasic]string{
	match:              "The outcome of a call is not that of the reply to its request.",
	noFIFO:             "The client mishandled a reply that arrived out of order.",
	registerFirst:      "The client missed a reply that arrived before its write had ended.",
	values:             "The client did not treat “timed out” or “not found” as a result.",
	busy:               "The client did not report a “busy” reply at once.",
	moved:              "The client mishandled a redirect to another node.",
	notice:             "The client mishandled the notice of a new leader.",
	backoff:            "The client did not close and back off when a node refused it.",
	fatal:              "The client confused valid and invalid frames, or ignored an error.",
	unmatched:          "The client kept a connection after a reply that nobody waited for.",
	endsSent:           "A sent acquire lost its connection and did not become Indeterminate.",
	noResend:           "The same acquire was sent twice.",
	notSent:            "The client was wrong about whether a request was sent.",
	cancel:             "The client mishandled a cancelled call.",
	orphaned:           "The client did not release exactly the grant that no caller got.",
	lane:               "The release of a grant that no caller got was delayed, lost or over the limit.",
	closeProvesNothing: "The client took the end of a connection for a release.",
}

var general = []checker.Property{
	{
		ID:        IDs[committed],
		Statement: "An outcome never contradicts what the server committed.",
		Rules:     []string{"match", "not-sent"},
		Title:     "A caller got an outcome that contradicts what the server did.",
	},
	{
		ID:        IDs[holder],
		Statement: "A lock in use is never released behind its holder.",
		Rules:     []string{"orphan", "held-grant"},
		Title:     "The client gave up a lock that its caller relies on.",
	},
	{
		ID:        IDs[returns],
		Statement: "Every call returns once, within the time that the client declares.",
		Rules:     []string{"deadline", "ends-sent", "shut-down"},
		Title:     "A call returned too late, twice or never.",
	},
	{
		ID:        IDs[determinate],
		Statement: "Without faults, cancellations and short deadlines, no call is Indeterminate.",
		Rules:     []string{"handshake", "deadline"},
		Title:     "A call was Indeterminate although nothing had gone wrong.",
	},
	{
		ID:        IDs[recovers],
		Statement: "A client gets a free lock when it is new, and again after the faults have stopped.",
		Rules:     []string{"handshake", "one-hint", "pacing"},
		Title:     "The client did not get a free lock from a healthy cluster.",
	},
}
