package invariant

import (
	"ticketing/client/wire"
	"ticketing/model/rule"
	"ticketing/model/trace"
)

// This file has the rules that differ on wire 0.4, where every request and its reply have an ID.

// match: A reply belongs to the request with its ID, which is used once on a connection.
// unmatched: A reply with an unknown ID closes the connection. Its key is unknown, so nothing is released.

// checkFreshID applies to a request that was sent.
func (c *client) checkFreshID(req *request) {
	if req.wireID == 0 {
		return
	}
	used := c.usedIDs.add(name{id: req.wireID, key: int32(req.conn)})
	if *used {
		c.fail(rule.Match, some(trace.FrameSent), "a request with this ID was sent on this connection before")
	}
	*used = true
}

// deliveredByID handles a reply that has an ID.
func (c *client) deliveredByID(e *trace.Event, conn *conn) {
	req := first(c.requests, func(req *request) bool { return req.conn == conn.id && req.wireID == e.ID })
	switch {
	case req == nil:
		c.checkUnmatched(e, conn)
	case c.input.isDismissal():
		c.dismissed(e, conn, req)
	default:
		c.answered(e, conn, req)
	}
}

// moved, backoff: M, E not_active and E no_leader settle one request as not executed. A paced retry may follow.
// fatal: Any other E fails its call.
// no-resend: After I, an acquire is Indeterminate. A release may always be sent again.

// dismissed handles the M, E or I for req. The client may keep the connection or close it.
func (c *client) dismissed(e *trace.Event, conn *conn, req *request) {
	what := c.takeRequest(req)
	conn.rejecting = true
	c.doubtLeader()
	if o := c.orphan(what); o != nil {
		o.changedAt = c.now()
	}

	switch _, backsOff := c.backoffAfter(e); {
	case e.Frame == wire.OpIndeterminate:
		c.input.rule = rule.NoResend
	case e.Frame == wire.OpMoved:
		c.input.rule = rule.Moved
		c.takeHint(e, conn)
	case backsOff:
		c.input.rule = rule.Backoff
		c.route.forgetHint()
	}

	for i := range c.calls {
		if call := &c.calls[i]; call.waitsFor(conn.id, what) {
			c.recordDismissal(call, conn)
			c.checkDismissal(call)
		}
	}
}

func (c *client) recordDismissal(call *call, conn *conn) {
	c.recordResult(call, conn)
	call.stage = queued
	call.sent = call.sentBefore || !call.rejected()
}

// rejected reports whether the latest request of call is known not to have been executed.
func (call *call) rejected() bool {
	return call.reply.frame == wire.OpMoved || call.reply.frame == wire.OpError
}

func (c *client) checkDismissal(call *call) {
	c.checkCancel(call)
	switch {
	case call.replyRule == rule.Moved, call.replyRule == rule.Backoff:
		c.count(call.replyRule, c.exemptTainted(call.tainted) || c.exemptUnread(call))
	case !call.release:
		c.checkReply(call, only(call.replyRule))
	}
}

// checkRejectionUsed forbids answering the rejection of a call's only request with Indeterminate.
func (c *client) checkRejectionUsed(call *call) {
	if !call.rejected() || call.sent || call.reply.step != c.event.Step {
		return
	}
	if conn := c.conn(call.conn); c.mustRead(conn) && !c.exemptShared(call) && !c.mayGiveUp(call) {
		c.fail(call.replyRule, call.reply, "%v says that its request was not executed", call.reply)
	}
}

// retriesMax is how often in a row a call may be sent again without a pause. That is enough to try every node.
const retriesMax = trace.MaxNodes

// checkSentAgain applies to a request that is being written for call, which may be nil.
func (c *client) checkSentAgain(call *call) {
	if call == nil || !call.rejected() {
		return
	}
	call.retries++
	if c.highest > call.changedAt.reading {
		call.retries = 0
	}

	switch {
	case c.exemptTainted(call.tainted):
	case call.replyRule == rule.Fatal && !call.release:
		c.fail(rule.NoResend, call.reply, "%v has failed this call", call.reply)
	case call.retries > retriesMax && !c.exemptShared(call):
		c.fail(call.replyRule, call.reply, "the call was rejected %d times in a row, and sent again without a pause",
			call.retries)
	}
}

// exemptOrphanRetry applies to an orphan whose release got no result. The client may pause before its next try, and
// write acquires meanwhile. It ends after the client's longest back-off.
func (c *client) exemptOrphanRetry(o *orphan) bool {
	retries := o.tried && c.traits.Wire == trace.Wire04
	since := later(o.changedAt, c.route.workingAt)
	return c.exempt("orphan-retry", retries && !c.hasPassed(since, atLeast(c.traits.BackoffMax)))
}
