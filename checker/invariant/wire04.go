package invariant

import (
	"slices"

	"ticketing/client/wire"
	"ticketing/model/rule"
	"ticketing/model/trace"
)

// This file has the rules that differ on wire 0.4, where every request and its reply have an ID.

// A requestID identifies a request of a client on wire 0.4.
type requestID struct {
	conn trace.ConnID
	id   uint64
}

// A rejection is an M or E, which says that one request was not executed.
type rejection struct {
	cause
	rule rule.Invariant // moved or backoff if the call may be sent again, otherwise fatal
	fast trace.Time     // when it was delivered
}

// match: A reply belongs to the request with its ID, which is used once on a connection.
// unmatched: A reply with an unknown ID closes the connection. Its key is unknown, so nothing is released.

func (c *client) checkFreshID(r *request) {
	id := requestID{r.conn, r.wireID}
	if slices.Contains(c.usedIDs, id) {
		c.fail(rule.Match, some(trace.FrameSent), "a request with this ID was sent on this connection before")
	}
	c.usedIDs = append(c.usedIDs, id)
}

// deliveredByID handles a reply that has an ID.
func (c *client) deliveredByID(e *trace.Event, n *conn) {
	i := slices.IndexFunc(c.requests, func(r request) bool { return r.conn == n.id && r.wireID == e.ID })
	switch {
	case i < 0:
		c.closeUnmatched(n)
	case e.Frame == wire.OpMoved || e.Frame == wire.OpError || e.Frame == wire.OpIndeterminate:
		c.endedWithoutResult(e, n, i)
	default:
		c.answered(e, n, i)
	}
}

// endedWithoutResult handles the M, E or I for request i. The client may keep the connection or close it.
func (c *client) endedWithoutResult(e *trace.Event, n *conn, i int) {
	r := c.requests[i]
	c.requests = slices.Delete(c.requests, i, i+1)
	if !r.sent {
		c.markSent(&r)
	}
	if c.fast >= r.patience {
		c.excuse(n)
	}
	if o := c.orphan(r.name); o != nil {
		o.owed = false // the client does not say how long it pauses before the next try
	}
	n.dismissed = true
	c.troubled = c.troubled || e.Frame == wire.OpIndeterminate
	c.doubtLeader()

	switch {
	case e.Frame == wire.OpIndeterminate:
		c.input.rule = rule.NoResend
	case e.Frame == wire.OpMoved:
		c.input.rule = rule.Moved
		c.takeHint(e, n)
	case asksForBackoff(e):
		c.input.rule = rule.Backoff
		c.waiveHint()
	}
	for i := range c.calls {
		if k := &c.calls[i]; k.waitsFor(n.id, r.name) {
			c.checkNoResult(k, n)
		}
	}
}

// moved, backoff: M, E not_active and E no_leader settle one request as not executed. A paced retry may follow.
// fatal: Any other E fails its call.
// no-resend: After I, an acquire is Indeterminate. A release may always be sent again.

// checkNoResult applies the current M, E or I to its call.
func (c *client) checkNoResult(k *call, n *conn) {
	applies := c.input.rule
	k.writing = false
	k.sent = true
	if applies != rule.NoResend {
		k.rejection = rejection{cause: c.input.cause, rule: applies, fast: c.fast}
		k.sent = k.sentBefore
		k.conn = 0
	}

	switch {
	case k.cancelled:
		c.waive(rule.Cancel, n.id) // the client may see the reply first
	case !c.reads(n):
	case applies == rule.Moved || applies == rule.Backoff:
		c.exercise(applies)
	case !k.release:
		c.mustReturn(applies, k)
	}
}

// checkRejectionUsed forbids answering the rejection of a call's only request with Indeterminate.
func (c *client) checkRejectionUsed(k *call) {
	r := &k.rejection
	if r.frame == wire.OpNone || r.step != c.event.Step || k.sent || k.writing || k.ambiguous || k.cancelled {
		return
	}
	if n := c.conn(c.input.conn); n != nil && c.reads(n) && !c.excused(n) {
		c.fail(r.rule, r.cause, "%v says that its request was not executed", r.cause)
	}
}

// hastyMax is how often in a row a call may be sent again without a pause. That is enough to try every node.
const hastyMax = trace.MaxNodes

// checkSentAgain checks the request of k that follows a rejection.
func (c *client) checkSentAgain(k *call) {
	r := k.rejection
	k.rejection = rejection{}
	if k.hasty++; c.fast > r.fast {
		k.hasty = 0
	}
	switch {
	case k.suspect, k.ambiguous:
	case r.rule == rule.Fatal && !k.release:
		c.fail(rule.NoResend, r.cause, "%v has failed this call", r.cause)
	case k.hasty > hastyMax:
		c.fail(r.rule, r.cause, "the call was rejected %d times in a row, and sent again without a pause", k.hasty)
	}
}
