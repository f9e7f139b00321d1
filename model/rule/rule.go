// Package rule lists the rules of the Ticketing protocol (client/PROTOCOL.md).
package rule

// Rule is one rule of the protocol.
type Rule struct {
	ID   string // how code, tests, planted bugs and reports cite it
	Text string // what it demands, in one or two sentences
}

// All are all rules of the protocol.
var All = [...]Rule{
	{"match", "A reply settles the request of its connection that has the same side, key, and owner or token."},
	{"no-fifo", "The order in which replies arrive decides nothing."},
	{"register-first", "A request can be matched from before its first byte is written."},
	{"values", "Timed out and not found are results, not errors, and leave the connection open."},
	{"busy", "A reply “busy” ends its acquire as busy at once; the client does not try again by itself."},
	{"moved", "A reply “moved” closes the connection and settles nothing; another node that it names is dialled."},
	{"notice", "News of the leader changes the next dial only: the connection stays open and no request is settled."},
	{"backoff", "Errors like no_leader and auth_failed close the connection; each has its own delay before a dial. " +
		"Only no_leader forgets the leader hint."},
	{"fatal", "Any other error closes the connection, and so does a line that is malformed or longer than 1024 bytes."},
	{"unmatched", "A valid reply that no request waits for closes the connection."},
	{"ends-sent", "When a connection ends, every acquire that was sent on it and has no reply is Indeterminate."},
	{"no-resend", "An acquire of which a byte was written is never written again; unanswered, it is Indeterminate."},
	{"not-sent", "A request of which no byte was written can move to another connection, or end as NotSent."},
	{"cancel", "A cancel withdraws an unsent request; a sent one becomes Indeterminate and its connection is closed."},
	{"orphan", "A grant that arrives for no caller is released by its exact token."},
	{"lane", "Releases by the client itself have a bounded table of their own, go first, and outlive the connection."},
	{"close-proves-nothing", "The end of a connection releases no grant."},
	{"sent-per-frame", "A frame is sent once its own first byte was accepted; until that is known, a cancel waits."},
	{"write-doubt", "The driver reports the most bytes that may have left: if it cannot know, the whole write."},
	{"drain", "A failed write is reported after the replies that had arrived before it."},
	{"torn-stream", "A failed or short write closes the connection, and nothing more is written on it."},
	{"rest-dropped", "A line counts once all its pieces have arrived, unless a line before it closed the connection."},
	{"generations", "At most one connection is dialling or open, and events of an older one do not touch it."},
	{"unsent-moves", "When a connection ends, its unsent requests keep their place in the queue for the next one."},
	{"deadline", "Requests, dials and writes end when their time is over; an acquire asks for the rest of its wait."},
	{"order", "The first write begins with hello; each has the client's releases, callers' releases, then acquires."},
	{"own-capacity", "A request whose table is full is NotSent at once; a held grant keeps its place for its release."},
	{"probation", "Until a reply proves a connection, or the probe interval is over, it carries one acquire."},
	{"clock", "The client's clock never goes back."},
	{"owners", "Each acquire has an owner of its own, the client's prefix and a counter. Wrong arguments are refused."},
	{"release-again", "A release whose connection ended is written on the next one, on three connections at most."},
	{"resent-n", "Not found after more than one try is marked as resent."},
	{"one-release", "Releases of one token share one request and its outcome; each caller can cancel for itself."},
	{"lane-end", "The client tries its own releases until a reply or the lease's end; a full table drops the newest."},
	{"grant-wins", "A grant that was read counts, even if the caller cancelled or its time ran out in between."},
	{"held-grant", "The client itself releases no held grant. A grant is held until its release or the end of the " +
		"granted lease; if it leaves the table without a release, the mark rises."},
	{"wrong-key", "A grant with the right owner and another key matches no request."},
	{"one-hint", "A node that is named as the leader is dialled next, but once; else the configured nodes take turns."},
	{"proven", "Only a matched reply proves a connection good, and only that resets the delays."},
	{"pacing", "The client dials only for a request that waits, and only after the delay that the last end asks for."},
	{"shut-down", "Close settles every request, dials no more, and leaves no connection and no timer."},
	{"redact", "The credential and the text of errors appear in no output."},
	{"lease-start", "A grant is reported with the lease that the service named, whenever that began."},
}

// Find returns the rule with that ID. It panics if there is none.
func Find(id string) Rule {
	for _, r := range All {
		if r.ID == id {
			return r
		}
	}
	panic("rule: there is no rule " + id)
}
