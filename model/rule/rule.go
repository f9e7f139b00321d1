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
	{"notice", "A leader notice affects only the next dial: the connection stays open and no request is settled."},
	{"backoff", "The errors no_leader, not_active and auth_failed close the connection, each with " +
		"its own back-off. Only no_leader clears the leader hint."},
	{"fatal", "Any other error closes the connection, and so does a line that is malformed or longer than 1024 bytes."},
	{"unmatched", "A valid reply that no request waits for closes the connection."},
	{"ends-sent", "When a connection ends, every unanswered acquire that was sent on it becomes Indeterminate."},
	{"no-resend", "Once any byte of an acquire is written, it is never resent; without a reply it is Indeterminate."},
	{"not-sent", "A request with no byte written can move to another connection, or end as NotSent."},
	{"cancel", "A cancel withdraws an unsent request; a sent one becomes Indeterminate and its connection is closed."},
	{"orphan", "A grant that arrives for no caller is released by its exact token."},
	{"lane", "Releases of orphans have their own bounded table, the lane. They are written " +
		"first and outlive the connection."},
	{"close-proves-nothing", "The end of a connection releases no grant."},
	{"sent-per-frame", "A frame counts as sent once the transport accepts its first byte; a cancel waits " +
		"until that is known."},
	{"write-doubt", "The driver reports an upper bound on the bytes written: if in doubt, the whole write."},
	{"drain", "A failed write is reported after the replies that had arrived before it."},
	{"torn-stream", "A failed or short write closes the connection, and nothing more is written on it."},
	{"rest-dropped", "A frame is handled once it is complete, unless an earlier frame closed the connection."},
	{"generations", "At most one connection is dialing or open, and events of older connections do not affect it."},
	{"unsent-moves", "When a connection ends, its unsent requests keep their place in the queue for the next one."},
	{"deadline", "Requests, dials and writes end at their deadlines; an acquire asks only for its remaining wait."},
	{"order", "The first write begins with hello. Each write has releases of orphans, then " +
		"callers' releases, then acquires."},
	{"own-capacity", "A request whose table is full is NotSent at once; a held grant reserves a slot for its release."},
	{"probation", "A connection carries only one acquire until a reply proves it or the probe interval ends."},
	{"clock", "The client's clock never goes backwards."},
	{"owners", "Each acquire has a unique owner: the client's prefix and a counter. Invalid arguments are rejected."},
	{"release-again", "A release whose connection ended is retried on the next one, on at most three connections."},
	{"resent-n", "A “not found” result after more than one try is marked as resent."},
	{"one-release", "Releases of the same token share one request and its outcome; each caller can cancel separately."},
	{"lane-end", "The release of an orphan is retried until it is answered or the lease ends; a " +
		"full lane drops the newest orphan."},
	{"grant-wins", "A grant that is read for a pending acquire is delivered, even if the caller has " +
		"cancelled or timed out meanwhile."},
	{"held-grant", "The client never releases a held grant as an orphan. A grant is held until it is released or its " +
		"lease ends; if it leaves the table unreleased, the high-water mark rises to its token."},
	{"wrong-key", "A grant with the right owner but the wrong key matches no request."},
	{"one-hint", "A leader hint is used for the next dial only; without one, the configured nodes are dialed in turn."},
	{"proven", "Only a matched reply proves a connection, and only that resets the back-off."},
	{"pacing", "The client dials only when a request is queued, and only after the back-off for the last connection."},
	{"shut-down", "Close settles every request, dials no more, and leaves no connection and no timer."},
	{"redact", "The credential and the text of errors appear in no output."},
	{"lease-start", "A grant is reported with the lease that the server named, regardless of when that lease began."},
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
