package checker

// Property is something that holds unless there is a bug. Those of this package are what makes a history legal.
type Property struct {
	ID        string
	Statement string   // one sentence
	Rules     []string // of the protocol, that a violation may have broken
	Title     string   // what went wrong if it is violated, for somebody who does not know the protocol
}

const (
	TokenUnique          = "token-unique"
	TokenOrder           = "token-order"
	Overlap              = "overlap"
	DoubleRelease        = "double-release"
	StaleRelease         = "stale-release"
	NotFoundWhileHeld    = "not-found-while-held"
	NotFoundThenReleased = "not-found-then-released"
	NotHolder            = "not-holder"
)

// Properties are all that a history is judged by.
var Properties = []Property{
	{TokenUnique, "No token is granted twice, on one key or on two.", []string{"a-token", "match", "wrong-key"},
		"Two grants had the same token."},
	{TokenOrder, "A grant that returned before another was called has the lower token.", []string{"a-token", "match"},
		"A later grant had a smaller token."},
	{Overlap, "A lock is granted only after the grant before has ended.", []string{"a-lease", "held-grant", "match"},
		"Two callers held the same lock at the same time."},
	{DoubleRelease, "At most one release of a token is answered Released.", []string{"one-release", "match"},
		"One grant was released twice."},
	{StaleRelease, "After a later grant of its key returned, no release of a token is answered Released.",
		[]string{"release-again", "match"},
		"A release worked although the lock had already passed to another caller."},
	{NotFoundWhileHeld, "No release is answered NotFound while its token must still hold the lock.",
		[]string{"held-grant", "resent-n", "match"},
		"The client reported a lock as gone while its caller still had it."},
	{NotFoundThenReleased, "After one release of a token was answered NotFound, none is answered Released.",
		[]string{"a-final", "match"},
		"A lock that was gone was released."},
	{NotHolder, "Only the holder of a lock can release it or renew its lease.", nil,
		"Somebody without the lock could release it or renew its lease."},
}
