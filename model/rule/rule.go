// Package rule lists the rules of the Ticketing protocol (client/PROTOCOL.md).
package rule

// A Rule is one rule of the protocol.
type Rule struct {
	ID   string // the name by which code, tests, mutants and reports cite the rule
	Text string // what the rule requires, in one or two sentences
}

// NumBasic is the number of basic rules, with which All begins. They say how a client pairs replies with requests; the
// other rules settle the details.
const NumBasic = 17

// All lists the rules of the protocol. Callers must not modify it.
var All = [...]Rule{
	{"match", "A reply settles the request on its connection with the same type, key, and owner or token."},
	{"no-fifo", "Replies can arrive in any order; the client never matches them by position."},
	{"register-first", "A request is registered for its reply before its first byte is written."},
	{"values", "“Timed out” and “not found” are results, not errors, and leave the connection open."},
	{"busy", "A “busy” reply settles its acquire as Busy at once; the client does not retry."},
	{"moved", "A “moved” reply closes the connection and answers no request; the node that it " +
		"names becomes the leader hint."},
	{"notice", "A leader notice updates the leader hint: the connection stays open and no request is settled."},
	{"backoff", "The errors no_leader, not_active and auth_failed close the connection, each with " +
		"its own back-off. Only no_leader clears the leader hint."},
	{"fatal", "Any other error closes the connection, and so does a frame that is malformed, unknown or too long."},
	{"unmatched", "A valid reply that no request waits for closes the connection."},
	{"ends-sent", "When a connection ends, every unanswered acquire that was sent on it becomes Indeterminate."},
	{"no-resend", "Once any byte of an acquire is written, it is never resent; without a reply it is Indeterminate."},
	{"not-sent", "A request with no byte written can move to another connection, or end as NotSent."},
	{"cancel", "A cancel withdraws an unsent request; a sent one becomes Indeterminate and its connection is closed."},
	{"orphan", "A grant that arrives for no caller is released by its exact token."},
	{"lane", "Releases of orphans have their own bounded table, the lane. They are written " +
		"first and outlive the connection."},
	{"close-proves-nothing", "The end of a connection releases no grant."},
	{"sent-per-frame", "A frame counts as sent once the transport accepts its first byte. A cancel or timeout " +
		"during the write closes the connection, and the result of the write decides the outcome."},
	{"write-doubt", "The driver reports an upper bound on the bytes written: if in doubt, the whole write."},
	{"drain", "A failed write is reported after the replies that had arrived before it."},
	{"torn-stream", "A failed or short write closes the connection, and nothing more is written on it."},
	{"rest-dropped", "A frame is handled once it is complete, unless an earlier frame closed the connection."},
	{"generations", "At most one connection is dialing or open, and events of older connections do not affect it."},
	{"unsent-moves", "When a connection ends, its unsent requests keep their place in the queue for the next one."},
	{"seconds", "Wait and lease are rounded up to whole seconds, and a wait of 0 is never sent."},
	{"deadline", "Calls, dials and writes end at their deadlines. An acquire asks only for its remaining wait, and " +
		"once sent it awaits its reply even after its caller's deadline."},
	{"order", "Each write has releases of orphans, then callers' releases, then acquires."},
	{"own-capacity", "A request whose table is full is NotSent at once; a held grant reserves a slot for its release."},
	{"handshake", "The client answers the challenge with its digest and a leader check, and sends no request until " +
		"the check is answered."},
	{"clock", "The client's clock never goes backwards."},
	{"owners", "Each acquire has a unique owner: the client's random base plus a counter."},
	{"release-again", "A release whose connection ended is retried on the next one, on at most three connections."},
	{"resent-n", "A “not found” result after more than one try is marked as resent."},
	{"one-release", "Releases of the same token share one request and its outcome; each caller can cancel separately."},
	{"lane-end", "The release of an orphan is retried until it is answered or the lane timeout passes; a full lane " +
		"drops the newest orphan."},
	{"grant-wins", "A grant that is read while its caller still waits is delivered, even if a cancel or the " +
		"deadline follows at once."},
	{"held-grant", "The client never releases a held grant as an orphan. A grant is held until it is released or its " +
		"lease ends; if it leaves the table unreleased, the high-water mark rises to its token."},
	{"wrong-key", "A grant with the right owner but the wrong key matches no request."},
	{"one-hint", "A leader hint is used for the next dial only; without one, the configured nodes are dialed in " +
		"turn. After a notice of another leader, unsent requests wait for a new leader check."},
	{"proven", "Only the answer to a leader check proves a connection, and only that resets the back-off."},
	{"pacing", "The client dials only when a request is queued, and only after the back-off for the last connection."},
	{"shut-down", "Close settles every request, dials no more, and leaves no connection and no timer."},
	{"redact", "The secret, its digest and the reasons of unknown errors appear in no output."},
	{"lease-start", "A grant is reported with the full lease that was asked for, regardless of when that lease began."},
}

// Find returns the rule with the given ID. It panics if there is none.
func Find(id string) Rule {
	for _, r := range All {
		if r.ID == id {
			return r
		}
	}
	panic("rule: unknown ID " + id)
}
