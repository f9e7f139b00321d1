package invariant

import (
	"ticketing/client/wire"
	"ticketing/model/rule"
	"ticketing/model/trace"
)

// This file has the rules that differ on wire 0.4, where every request and its reply have an ID.

// match: A reply belongs to the request with its ID, which is used once on a connection.
// unmatched: A reply with an unknown ID closes the connection. Replies name no key on this wire, so the client cannot
// release such a grant.

// checkFreshID forbids that req, which has been sent, has the ID of an earlier request on its connection.
func (c *client) checkFreshID(req *request) {
	if req.wireID == 0 {
		return
	}
	used := c.usedIDs.add(name{id: req.wireID, key: int32(req.conn)})
	if *used {
		c.fail(rule.Match, markOfKind(trace.FrameSent), "a request with this ID was sent on this connection before")
	}
	*used = true
}

// observeReplyWithID matches the reply in e with the request that has its ID, and passes it on to the right handler.
func (c *client) observeReplyWithID(e *trace.Event, conn *conn) {
	req := first(c.requests, func(req *request) bool { return req.conn == conn.id && req.wireID == e.ID })
	switch {
	case req == nil:
		c.observeUnmatched(e, conn)
	case c.input.isDismissal():
		c.observeDismissal(e, conn, req)
	default:
		c.observeAnswer(e, conn, req)
	}
}

// moved, backoff: M, E not_active and E no_leader settle one request as not executed. A paced retry may follow.
// fatal: An E with any other code fails its call.
// no-resend: After I, an acquire is Indeterminate. A release may always be sent again.

// observeDismissal handles a dismissal: a reply that ends req without a result. The dismissals M and E are rejections,
// which say that the request was not executed. The third, I, says that the server cannot tell. After each of them, the
// client may keep the connection or close it.
func (c *client) observeDismissal(e *trace.Event, conn *conn, req *request) {
	what := c.takeRequest(req)
	conn.rejecting = true
	c.doubtLeader()
	if o := c.orphan(what); o != nil {
		o.changedAt = c.now() // The time for the next try of the release starts now.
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
	default:
		c.input.rule = rule.Fatal
	}

	for i := range c.calls {
		if call := &c.calls[i]; call.waitsFor(conn.id, what) {
			c.recordDismissal(call, conn)
			c.checkDismissal(call)
		}
	}
}

// recordDismissal records that the current input has ended the request of call without a result. If that request was
// rejected, it no longer counts as sent.
func (c *client) recordDismissal(call *call, conn *conn) {
	c.recordResult(call, conn)
	call.stage = queued
	call.sent = call.sentBefore || !call.wasRejected()
}

// wasRejected reports whether the latest request of call got an M or E, and so is known not to have been executed.
func (call *call) wasRejected() bool {
	return call.reply.frame == wire.OpMoved || call.reply.frame == wire.OpError
}

// checkDismissal imposes what a dismissal requires of call. A call that has been cancelled must return. So must an
// acquire after an I or a fatal E, because it may not be sent again. Any other call may go on to its next try.
func (c *client) checkDismissal(call *call) {
	c.checkCancel(call)
	switch {
	case call.replyRule == rule.Moved, call.replyRule == rule.Backoff:
		c.count(call.replyRule, c.exemptTainted(call.tainted) || c.exemptUnread(call))
	case !call.release:
		c.requireReturn(call, only(call.replyRule))
	}
}

// checkRejectionUsed checks a call that returns Indeterminate. If the only request of the call has just been rejected,
// the client knows that nothing was executed, and has broken the rule for that M or E.
func (c *client) checkRejectionUsed(call *call) {
	if !call.wasRejected() || call.sent {
		return
	}
	if call.reply.step != c.event.Step {
		return // An outcome in a later step need not be a reaction to the rejection, and is left to the rule not-sent.
	}
	if conn := c.conn(call.conn); c.mustRead(conn) && !c.exemptShared(call) && !c.mayGiveUp(call) {
		c.fail(call.replyRule, call.reply, "%v says that its request was not executed", call.reply)
	}
}

// retriesMax is how often in a row a call may be sent again without a pause. That is enough to try every node.
const retriesMax = trace.MaxNodes

// checkSentAgain checks a request that is being written for call, which may be nil, after an earlier one was rejected.
// It forbids sending an acquire again after a fatal E, and more than retriesMax tries in a row without a pause.
func (c *client) checkSentAgain(call *call) {
	if call == nil || !call.wasRejected() {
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

// exemptOrphanRetry lets a client on wire 0.4 pause before it writes the release of an orphan again, and write acquires
// meanwhile.
//
// For example, the release gets the reply I, and the connection stays open. The client backs off before its next try,
// although the connection is idle. That would be reported as a violation of lane. The exemption ends after the client's
// longest back-off. That counts from the reply, or from when the connection became working if that was later, since the
// client could not try before.
//
// Test trace: "passes by orphan-retry" in testdata/wire04.txt.
func (c *client) exemptOrphanRetry(o *orphan) bool {
	isRetry := o.tried && c.traits.Wire == trace.Wire04
	since := later(o.changedAt, c.route.workingAt)
	return c.exempt("orphan-retry", isRetry && !c.hasPassed(since, orOneSecond(c.traits.BackoffMax)))
}
