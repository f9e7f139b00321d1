package checker

// A Property is a named correctness condition.
type Property struct {
	ID        string   // stable identifier, used in output
	Statement string   // what must hold, in one sentence
	Rules     []string // IDs of the protocol rules (see package rule) that could explain a violation
	Title     string   // headline for a violation, written for readers unfamiliar with the protocol
}

// The IDs of the [Properties].
const (
	TokenUnique          = "token-unique"
	TokenOrder           = "token-order"
	Overlap              = "overlap"
	DoubleRelease        = "double-release"
	StaleRelease         = "stale-release"
	NotFoundWhileHeld    = "not-found-while-held"
	NotFoundThenReleased = "not-found-then-released"
	TimedOutWhileFree    = "timed-out-while-free"
)

// Properties lists the conditions that a linearizable history meets. Every violation names one of them.
var Properties = []Property{
	{
		ID:        TokenUnique,
		Statement: "No token is granted twice, even for different keys.",
		Rules:     []string{"a-token", "match", "wrong-key"},
		Title:     "Two grants had the same token.",
	},
	{
		ID:        TokenOrder,
		Statement: "If one acquire returns a grant before another is called, the first has the lower token.",
		Rules:     []string{"a-token", "match"},
		Title:     "A later grant had a smaller token.",
	},
	{
		ID:        Overlap,
		Statement: "A lock is granted only after the previous grant has ended.",
		Rules:     []string{"a-lease", "holder", "terms", "held-grant", "match"},
		Title:     "Two callers held the same lock at the same time.",
	},
	{
		ID:        DoubleRelease,
		Statement: "At most one release of a token returns Released.",
		Rules:     []string{"one-release", "match"},
		Title:     "One grant was released twice.",
	},
	{
		ID:        StaleRelease,
		Statement: "Once a newer grant of a key has been returned, releasing an older token never returns Released.",
		Rules:     []string{"release-again", "match"},
		Title:     "A release succeeded although the lock had already passed to another caller.",
	},
	{
		ID:        NotFoundWhileHeld,
		Statement: "No release returns NotFound while its token must still hold the lock.",
		Rules:     []string{"holder", "terms", "held-grant", "resent-n", "match"},
		Title:     "The client reported a lock as gone while its caller still had it.",
	},
	{
		ID:        NotFoundThenReleased,
		Statement: "Once a release returns NotFound, no later release of the same token returns Released.",
		Rules:     []string{"a-final", "match"},
		Title:     "A release succeeded after the lock was reported as gone.",
	},
	{
		ID:        TimedOutWhileFree,
		Statement: "An acquire returns TimedOut only if its key may have been held while it waited.",
		Rules:     []string{"a-timeout", "busy", "ends-sent"},
		Title:     "An acquire timed out although the lock was free.",
	},
}
