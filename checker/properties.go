package checker

// A Property is a named correctness condition.
type Property struct {
	ID        string   // stable identifier, used in output
	Statement string   // what must hold, in one sentence
	Rules     []string // IDs of the rules (see package rule) that a violation may have broken
	Title     string   // headline of a violation, for readers who do not know the protocol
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
		Statement: "No token is granted twice, on one key or on two.",
		Rules:     []string{"a-token", "match", "wrong-key"},
		Title:     "Two grants had the same token.",
	},
	{
		ID:        TokenOrder,
		Statement: "A grant that returned before another was called has the lower token.",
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
		Statement: "After a later grant of its key returned, no release of a token returns Released.",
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
		Statement: "After one release of a token returned NotFound, none returns Released.",
		Rules:     []string{"a-final", "match"},
		Title:     "A lock that was gone was released.",
	},
	{
		ID:        TimedOutWhileFree,
		Statement: "An acquire returns TimedOut only if its key may have been held while it waited.",
		Rules:     []string{"a-timeout", "busy", "ends-sent"},
		Title:     "An acquire timed out although the lock was free.",
	},
}
