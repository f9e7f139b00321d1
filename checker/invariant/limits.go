package invariant

import (
	"cmp"

	"ticketing/model/rule"
	"ticketing/model/trace"
)

// This file keeps a client from waiting for too long. It holds calls, connections and Close to the timeouts that the
// client has declared in its trace.Traits. That it does not give up too early is checked in causes.go.

// returns: Every call returns once: by its deadline, and by the client's own limits for a connection and for a reply.

// checkReturnsOnce requires the call that returns to be open, and reports whether it is. call is nil if it is not.
func (c *client) checkReturnsOnce(call *call) bool {
	if call == nil {
		c.fail(rule.Returns, markOfKind(trace.OutcomeReached), "that call has returned already, or was never made")
		return false
	}
	if call.op != trace.CloseOp {
		c.countUnlessCounted(call.counted, rule.Returns, c.exemptTainted(call.tainted))
	}
	return true
}

// queueLimit returns the queue limit of a call with the given wait: how long after its start it stops waiting for a
// connection. A release has a wait of 0.
//
// With a QueueTimeout of 3 s, the limit is usually 3 s for a wait of 1 s, and 10 s for a wait of 10 s. With FailsFast
// it is 3 s for both, and with StrictWait it is 1 s and 10 s.
func (c *client) queueLimit(wait trace.Time) trace.Time {
	switch {
	case c.traits.FailsFast:
		return c.traits.QueueTimeout
	case c.traits.StrictWait && wait > 0:
		return wait
	}
	return max(wait, orOneSecond(c.traits.QueueTimeout))
}

// checkReturns reports the open calls that have outlasted their caller's deadline, or a limit of the client.
func (c *client) checkReturns() {
	// Without a ReplyStall, the client closes the connection as soon as a reply is overdue, and the call ends with
	// that. checkStalls then covers the limit for the reply.
	keepsConnection := c.traits.ReplyStall > 0

	for i := range c.calls {
		call := &c.calls[i]
		switch {
		case c.hasPassed(call.deadline, 0):
			c.failLate(call, "its caller's deadline", call.called.deadline)
		case call.stage == queued:
			c.checkQueueLimit(call)
		case call.stage == awaiting && !call.release && keepsConnection:
			c.checkReplyLimit(call)
		}
		if call.stage == writing || call.stage == awaiting {
			c.checkCallLimit(call)
		}
	}
}

// longestWait returns the longest wait that a request of call may ask for: the caller's, rounded up to whole seconds.
// It returns 0 for a release, and for a try-lock on wire 0.4. Wire 0.3 has no try-lock, so a wait of 0 becomes 1 s.
func (c *client) longestWait(call *call) trace.Time {
	if call.isAcquire() && (call.wait > 0 || c.traits.Wire == trace.Wire03) {
		return ceilSeconds(call.wait)
	}
	return 0
}

// checkQueueLimit requires call, which is at the stage queued, to return by its queue limit. It allows every call the
// QueueTimeout, even one whose strict wait is shorter.
func (c *client) checkQueueLimit(call *call) {
	if call.op == trace.CloseOp || !c.hasPassed(call.start, c.traits.QueueTimeout) {
		return
	}
	limit := c.queueLimit(c.longestWait(call))
	if c.hasPassed(call.start, limit) && !c.countIfUndeclared(call, c.traits.QueueTimeout) {
		c.failLate(call, "its limit for finding a connection", limit)
	}
}

// checkReplyLimit requires an acquire to return once its reply is overdue, although the client keeps the connection
// for its ReplyStall.
func (c *client) checkReplyLimit(call *call) {
	limit := c.traits.ReplyTimeout + driftDuring(ceilSeconds(call.wait))
	if c.hasPassed(call.replyDue, limit) && !c.countIfUndeclared(call, c.traits.ReplyTimeout) {
		c.failLate(call, "its limit for the reply", call.replyDue.reading+limit-call.start.reading)
	}
}

// countIfUndeclared counts an exempt occasion, once for each call, if call has overrun a limit that rests on an
// undeclared timeout. It reports whether the timeout is undeclared, in which case there is no violation.
func (c *client) countIfUndeclared(call *call, timeout trace.Time) bool {
	return c.countOnceIfExempt(&call.counted, rule.Returns, c.exemptUndeclared(timeout))
}

// failLate reports that call has not returned within limit of its start, unless it is exempt. what names the limit.
func (c *client) failLate(call *call, what string, limit trace.Time) {
	exempt := c.exemptTainted(call.tainted) || c.exemptAwaitsTransport(call)
	if !c.countOnceIfExempt(&call.counted, rule.Returns, exempt) {
		c.failOmission(rule.Returns, c.eventOf(&call.called), call.called,
			"the call does not return by %s, which is %s after it began", what, trace.Span(max(0, limit)))
	}
}

// checkAllReturned reports the calls that are open at the end of the run. Even a call without a limit has to return.
func (c *client) checkAllReturned() {
	for i := range c.calls {
		if call := &c.calls[i]; !c.exemptTainted(call.tainted) {
			c.fail(rule.Returns, call.called, "the %s never returns", c.callText(call))
		}
	}
}

// exemptAwaitsTransport lets a call outlast its limits while a write is still pending on its connection, which is down.
// Only the end of that write tells the client whether the request was sent. Like any call that has just changed its
// stage, it then gets the time to react.
//
// For example, the deadline of an acquire passes while its write blocks. The client closes the connection, but the
// write returns only a second later, and the call after it. Without the exemption, the guarantee "returns" would report
// the missed deadline. The exemption ends with the step in which the write ends, or one slack later.
//
// Test trace: "passes by awaits-transport" in testdata/limits.txt.
func (c *client) exemptAwaitsTransport(call *call) bool {
	conn := c.conn(call.conn)
	writePending := conn != nil && conn.down && conn.writing
	justChanged := !c.hasReacted(call.changedAt)
	return c.exempt("awaits-transport", writePending || justChanged) || c.exemptSharedWrite(call)
}

// orOneSecond returns a declared timeout as it is, and one second for an undeclared one, which is 0. That is how long
// the client has to wait at least: an undeclared timeout may be anything from a second up.
func orOneSecond(timeout trace.Time) trace.Time { return cmp.Or(timeout, trace.Second) }

// exemptUndeclared lets a call, dial, write or reply take any time if the client declares no timeout for it.
//
// For example, a client without a DialTimeout leaves it to the operating system to give up a dial. Without the
// exemption, the guarantee "stall" would hold that dial to a timeout of 0. The exemption ends with the call, dial,
// write or reply. A call still has to return by its caller's deadline, and by the end of the run.
//
// Test trace: "passes by undeclared" in testdata/limits.txt.
func (c *client) exemptUndeclared(timeout trace.Time) bool {
	return c.exempt("undeclared", timeout == 0)
}

// stall: A dial, handshake, write or reply that stalls is given up within its timeout, by closing the connection.

// handshakeTimer returns the start and the shortest length of the timer that limits the dial or handshake of conn. The
// DialTimeout covers both, unless the client declares a HandshakeTimeout.
func (c *client) handshakeTimer(conn *conn) (moment, trace.Time) {
	if conn.open && c.traits.HandshakeTimeout > 0 {
		return conn.openedAt, c.traits.HandshakeTimeout
	}
	return conn.dialedAt, c.traits.DialTimeout
}

// handshakeLimit returns the start and the greatest length of the timer that limits the dial or handshake of conn. It
// differs from handshakeTimer for a client with a DialTimeoutMax, which gives its dials more and more time, so that a
// slow network does not lock it out.
func (c *client) handshakeLimit(conn *conn) (moment, trace.Time) {
	if conn.open && c.traits.HandshakeTimeout > 0 {
		return c.handshakeTimer(conn)
	}
	return conn.dialedAt, c.traits.LongestDial()
}

// replyTimeouts returns the least and the most time for which the client may keep a connection without the reply to
// req, counted from the end of its wait. replyLimit adds to the most if the connection delivers other replies.
func (c *client) replyTimeouts(req *request) (least, most trace.Time) {
	t := c.traits
	reply := t.ReplyTimeout + t.ReplyStall

	if req.isLeaderCheck() {
		// The client may time a leader check like any other request, or like a handshake.
		handshake := cmp.Or(t.HandshakeTimeout, t.DialTimeout)
		most = max(reply, handshake)
		if conn := c.conn(req.conn); !conn.greeted {
			_, grown := c.handshakeLimit(conn)
			most = max(most, grown)
		}
		return min(reply, handshake), most
	}

	tryLock := !req.release && req.frame.wait == 0
	if tryLock && t.StrictWait {
		// Such a client ends an acquire with its wait. A try-lock has none, and may get the QueueTimeout instead.
		return reply, max(reply, t.QueueTimeout)
	}
	return reply, reply
}

// checkStalls reports each dial, handshake, write and reply that the client should have given up by now, and each
// silent connection that it should have tested.
func (c *client) checkStalls() {
	for i := range c.conns {
		if conn := &c.conns[i]; !conn.down {
			c.checkConnStall(conn)
		}
	}
	for i := range c.requests {
		req := &c.requests[i]
		if c.closing {
			c.checkCloseStall(req)
		}
		c.checkReplyStall(req)
	}
}

// checkConnStall holds conn, which is up, to the timeouts of its handshake and its write, and to the Heartbeat.
func (c *client) checkConnStall(conn *conn) {
	if start, timeout := c.handshakeLimit(conn); !conn.greeted && c.hasPassed(start, timeout) {
		what := "the dial with its handshake"
		if c.traits.ChecksLeader {
			what = "the dial with its handshake and its first leader check"
		}
		c.failStall(conn, &conn.dial, what, timeout)
	}
	if conn.writing && c.hasPassed(conn.writeAt, c.traits.WriteTimeout) && !c.mayWriteBeUntimed(conn) {
		c.failStall(conn, &conn.write, "the write", c.traits.WriteTimeout)
	}
	if c.traits.Heartbeat > 0 && c.hasPassed(conn.heardAt, c.traits.Heartbeat) {
		c.checkHeartbeat(conn)
	}
}

// checkReplyStall requires the client to close the connection of req once the limit for its reply has passed.
func (c *client) checkReplyStall(req *request) {
	if !c.hasPassed(req.due, c.traits.ReplyTimeout) {
		return // No limit is shorter than this one, which is cheaper to compute.
	}
	conn := c.conn(req.conn)
	if !conn.down && c.hasReplyLimitPassed(req) && !c.mayReplyBeUntimed(req) {
		c.failStall(conn, &req.frame, "the reply, counted from the write plus the wait,", c.replyLimit(req))
	}
}

// replyLimit returns the most time for which the client may keep a connection without the reply to req, counted from
// the end of its wait. While the connection delivers other replies, less than ReplyStall apart, the client may wait for
// its ReplyStallMax instead of its ReplyStall.
func (c *client) replyLimit(req *request) trace.Time {
	t := c.traits
	_, most := c.replyTimeouts(req)

	// The client may be late to read the last reply, and late again for the timer that it then sets. hasPassed allows
	// for only one of the two.
	silent := c.hasPassed(c.conn(req.conn).heardAt, t.ReplyStall+t.Slack)
	if !silent {
		most += t.LongestStall() - t.ReplyStall
	}
	return most
}

// hasReplyLimitPassed reports whether the client has had time to give up the reply to req.
func (c *client) hasReplyLimitPassed(req *request) bool {
	return c.hasPassed(req.due, c.replyLimit(req)+req.drift)
}

// silentSince returns since when Close has been waiting for conn to deliver a reply.
func (c *client) silentSince(conn *conn) moment {
	return later(c.closeCalledAt, later(conn.dialedAt, conn.heardAt))
}

// checkCloseStall requires a client that drains to close the connection of req, if that is a release and the connection
// has been silent for the CloseStall. The client would otherwise spend all the time for Close at a dead node.
func (c *client) checkCloseStall(req *request) {
	if c.traits.CloseStall == 0 || !c.isDraining() {
		return
	}
	conn := c.conn(req.conn)
	freesLock := req.release && !req.isLeaderCheck() // On the wire, a leader check is a release too.
	if conn.down || !freesLock {
		return
	}

	// The client may be late to start its timer, and late again when that fires. hasPassed allows for only one of the
	// two.
	if c.hasPassed(later(c.silentSince(conn), req.writtenAt), c.traits.CloseStall+c.traits.Slack) {
		c.failStall(conn, &req.frame, "the reply, during Close,", c.traits.CloseStall)
	}
}

// mayWriteBeUntimed reports whether an exemption lets the write on conn outlast the WriteTimeout.
func (c *client) mayWriteBeUntimed(conn *conn) bool {
	return c.exemptHandshakeWrite(conn) || c.exemptAcceptedWrite(conn)
}

// mayReplyBeUntimed reports whether an exemption lets the client keep the connection of req without a reply to it.
func (c *client) mayReplyBeUntimed(req *request) bool {
	return c.exemptClosing() || c.exemptForgedCheck(req) || c.exemptWaiterGone(req)
}

// checkHeartbeat requires the client to test conn, which has delivered no reply for the time of a Heartbeat, if an
// acquire has waited on it for that long. An acquire may wait for hours, and only a test tells a node that has frozen
// from a lock that is held. A release has no wait, so its ReplyTimeout does that.
func (c *client) checkHeartbeat(conn *conn) {
	oldest := first(c.requests, func(req *request) bool {
		return req.conn == conn.id && !req.release && !c.exemptWaiterGone(req)
	})
	if oldest == nil || !c.hasPassed(oldest.writtenAt, c.traits.Heartbeat) {
		return
	}
	if conn.writing || !c.hasReacted(conn.idleAt) {
		return // The test may be waiting behind another write.
	}
	if conn.torn || !c.mustRead(conn) {
		return // The client may be about to close the connection, and has no use for a test.
	}

	test := first(c.requests, func(req *request) bool { return req.conn == conn.id && req.isConnectionTest() })
	if test == nil {
		c.failOmission(rule.Stall, c.eventOf(&oldest.frame), markOfKind(trace.ReplyRead),
			"its connection has delivered no reply for %s, but the client does not test it",
			trace.Span(c.traits.Heartbeat))
	}
}

// isConnectionTest reports whether req is for a key that no caller uses, as the leader check is. The checker takes any
// such request for a test of its connection.
func (req *request) isConnectionTest() bool { return req.key < 0 }

// failStall reports that the client keeps conn although a timeout has run out, unless it is exempt. start is the event
// that began the dial, write or request, and what names it in the message.
func (c *client) failStall(conn *conn, start *mark, what string, timeout trace.Time) {
	if !c.exemptTainted(conn.tainted) && !c.exemptUndeclared(timeout) {
		c.failOmission(rule.Stall, c.eventOf(start), markOfKind(trace.DialStarted),
			"%s takes longer than the %s that the client allows, and it does not close the connection in time", what,
			trace.Span(timeout))
	}
}

// countStalls counts an occasion for each dial, write and reply on conn whose timeout has run out, when conn goes down
// or is left open at the end. Unless the client's own timer has closed conn, it would have passed without that timeout
// too, and the occasion counts only if it is exempt.
func (c *client) countStalls(conn *conn) {
	closedByTimer := c.isClosedByTimer(conn)
	count := func(timeout trace.Time, exempt bool) {
		exempt = exempt || c.exemptTainted(conn.tainted) || c.exemptUndeclared(timeout)
		if closedByTimer || exempt {
			c.count(rule.Stall, exempt)
		}
	}

	if c.mayHavePassed(c.handshakeExpiry(conn), 0) {
		_, timeout := c.handshakeTimer(conn)
		count(timeout, false)
	}
	if c.mayHavePassed(c.writeExpiry(conn), 0) {
		count(c.traits.WriteTimeout, c.mayWriteBeUntimed(conn))
	}
	for i := range c.requests {
		if req := &c.requests[i]; req.conn == conn.id && c.mayHavePassed(c.replyExpiry(conn, req), 0) {
			count(c.traits.ReplyTimeout, c.mayReplyBeUntimed(req))
		}
	}
}

// countStallsAtEnd counts the stalls on the connections that are still up when the client or the run ends.
func (c *client) countStallsAtEnd() {
	for i := range c.conns {
		if conn := &c.conns[i]; !conn.down {
			c.countStalls(conn)
		}
	}
}

// countLateReply counts an exempt occasion if the reply to req arrives after its limit. The connection is still up, so
// checkStalls must have let it stay by an exemption, and countStalls will not see req any more.
func (c *client) countLateReply(req *request) {
	// If the ReplyTimeout is undeclared, the limit may be 0. A reply within a second is not late even then.
	mayBeOverdue := c.mayHavePassed(req.due, orOneSecond(c.traits.ReplyTimeout))
	if mayBeOverdue && c.hasReplyLimitPassed(req) {
		c.count(rule.Stall, true)
	}
}

// isClosedByTimer reports whether the client closes conn in the current event, and nothing but its own timers can have
// made it do so.
func (c *client) isClosedByTimer(conn *conn) bool {
	if c.event.Kind != trace.ConnClosed {
		return false
	}
	broken := conn.sawFatalFrame() || conn.torn
	shutDown := c.closing && !c.isDraining()
	return !broken && !shutDown && !c.hasCallerLeft(conn)
}

// exemptHandshakeWrite lets a write during the handshake of conn outlast the WriteTimeout. The client may have only one
// timer for the whole handshake.
//
// For example, the write of the digest blocks, and a client with a WriteTimeout of 1 s closes the connection after its
// DialTimeout of 2 s. Without the exemption, the guarantee "stall" would report the write after 1 s. The exemption ends
// with the handshake.
//
// Test trace: "passes by handshake-write" in testdata/limits.txt.
func (c *client) exemptHandshakeWrite(conn *conn) bool {
	return c.exempt("handshake-write", !conn.greeted)
}

// exemptAcceptedWrite lets a write of a real process outlast the WriteTimeout if its socket has taken the bytes. The
// trace shows the write as pending until the simulated network has taken them too, but for the process it is over.
//
// For example, a process sends 20 bytes, and its send returns at once, while the network is stalled. Without the
// exemption, the guarantee "stall" would require it to time out a write that it has seen succeed. The exemption ends
// with the write.
//
// Test trace: "passes by accepted-write" in testdata/limits.txt.
func (c *client) exemptAcceptedWrite(conn *conn) bool {
	// The size of the write is what the socket has taken. It is 0 if the send has found the socket full.
	return c.exempt("accepted-write", c.traits.Sockets && conn.write.size > 0)
}

// exemptForgedCheck lifts the limits for the reply to req, both the least and the most, if req looks like a leader
// check but may be the release of an orphan. A leader check is a release of a fixed key and token, so the two are the
// same frame once a node has forged a grant of that token. The trace cannot tell which of them a reply answers.
//
// For example, a node forges that grant, and the client releases it on its next connection. The checker may match a
// reply with the wrong one of two equal requests. Without the exemption, the guarantee "stall" would report the other
// as a leader check whose reply is overdue. The exemption ends with the request.
//
// Test trace: "passes by forged-check" in testdata/limits.txt.
func (c *client) exemptForgedCheck(req *request) bool {
	return c.exempt("forged-check", req.isLeaderCheck() && c.wasDelivered(req.id))
}

// exemptWaiterGone lets a client without KeepsWaiters stop watching for the reply to req once its calls have returned.
// It does not cover what the client sends for itself, to release an orphan or to test a connection.
//
// For example, an acquire returns at its deadline. The client drops its waiter, and with it the timer for the reply,
// but keeps the connection. Without the exemption, the guarantee "stall" would require it to close the connection when
// that reply is overdue. The exemption ends with the request, or when another release joins it.
//
// Test trace: "passes by waiter-gone" in testdata/limits.txt.
func (c *client) exemptWaiterGone(req *request) bool {
	ownRequest := req.lane || req.isConnectionTest()
	return c.exempt("waiter-gone", !ownRequest && c.mayHaveNoWaiter(req))
}

// mayHaveNoWaiter reports whether the client may know nothing of req when its reply comes.
func (c *client) mayHaveNoWaiter(req *request) bool { return !c.traits.KeepsWaiters && !c.awaited(req) }

// closes: Close settles every call, closes every connection and returns, all within its timeout.
//
// The time for Close ends at client.closeBy. That is one CloseTimeout after the call at first, and is brought forward
// when Close returns, or when a client that drains has nothing left to do.

// observeCloseReturn requires a client that drains to have finished when its call of Close returns. It also ends the
// time for Close, so that checkShutdown reports whatever is left.
func (c *client) observeCloseReturn(call *call) {
	c.countUnlessCounted(call.counted, rule.Closes, false)
	c.checkDrained()
	c.closeBy = c.now()
}

// isDraining reports whether Close was called, and the client has to go on with the releases that it owes.
func (c *client) isDraining() bool {
	return c.closing && c.traits.Drains && !c.mayHavePassed(c.closeBy, 0)
}

// checkDrained forbids a client that drains to stop early: while there is time left, and a request has no reply or an
// orphan is not released. It is called when Close returns, and when the client closes a connection for which it has no
// other cause than Close.
func (c *client) checkDrained() {
	if !c.isDraining() {
		return
	}
	if req := c.requestToDrain(); req != nil && !c.exemptTainted(c.conn(req.conn).tainted) {
		c.failUndrained(req.frame, "a request has no reply")
	}
	for i := range c.orphans {
		c.checkOrphanDrained(&c.orphans[i])
	}
}

// checkOrphanDrained reports o if the client, which stops draining, still has to release it.
func (c *client) checkOrphanDrained(o *orphan) {
	if !o.required || c.exemptLaneTimeout(o, c.now()) {
		return
	}
	if c.countOnceIfExempt(&o.counted, rule.Closes, c.exemptUnexpected(o)) {
		return
	}
	c.waiveForOverflow(o) // This clears o.required if a full lane explains that o was dropped.
	if o.required {
		c.failUndrained(o.delivery, "a grant that no caller got is not released")
	}
}

// exemptUnexpected lets a client with slack end Close without releasing o, if that grant has just arrived and answers
// no request. The client may not have read it yet, and had no reason to wait for it.
//
// For example, a node sends A for an acquire that it has already answered with T. Close is called at that moment, finds
// nothing to wait for, and returns. Without the exemption, the guarantee "closes" would report that the grant is not
// released. The exemption ends one slack after the delivery.
//
// Test trace: "passes by unexpected" in testdata/limits.txt.
func (c *client) exemptUnexpected(o *orphan) bool {
	return c.exempt("unexpected", o.unasked && c.hasSlack() && !c.hasReacted(o.arrivedAt))
}

// failUndrained reports that the client has stopped draining too early. what says which work it has left undone, and
// left is the event that began that work.
func (c *client) failUndrained(left mark, what string) {
	c.fail(rule.Closes, left, "%s, so a lock may be left to its lease, although Close may take %s", what,
		trace.Span(c.traits.CloseTimeout))
}

// requestToDrain returns a request whose reply a client that drains has to wait for, or nil. An acquire is one too,
// because its reply may be a grant that has to be released.
func (c *client) requestToDrain() *request {
	return first(c.requests, func(req *request) bool { return !req.isLeaderCheck() && !c.conn(req.conn).down })
}

// noteDrained ends the time for Close once a client that drains surely has nothing left to do. Such a client has
// promised not to wait for the rest of its CloseTimeout.
func (c *client) noteDrained() {
	if !c.isDraining() {
		return
	}
	if !c.hasReacted(c.closeCalledAt) {
		return // With slack, a later call may still overtake Close.
	}
	hasOtherCalls := len(c.calls) > 1 // One of the calls is Close itself.
	if hasOtherCalls || len(c.orphans) > 0 || c.requestToDrain() != nil {
		return
	}
	// A client with threads may offer to run a function under a lock, and then owes the release when that returns. The
	// trace shows only that a caller holds the grant, and not how it has asked for it.
	if c.hasSlack() && first(c.grants, func(g *entry[grant]) bool { return g.value.isInUse() }) != nil {
		return
	}
	// The client may also be busy with work that the trace no longer shows, such as a cancelled release.
	if first(c.leftovers, func(l *leftover) bool { return c.exemptLeftover(*l) }) == nil {
		c.closeBy = c.now()
	}
}

// isShutDown reports whether the time for Close is over, and the client has had the time to act on that.
func (c *client) isShutDown() bool { return c.closing && c.hasPassed(c.closeBy, 0) }

// checkNoDialAfterClose forbids the dial of conn if the time for Close is over.
func (c *client) checkNoDialAfterClose(conn *conn) {
	if c.isShutDown() {
		c.failShutdown(conn.dial, "the client dials")
	}
}

// checkShutdown reports the connections that are up, and the calls that are open, once the time for Close is over.
func (c *client) checkShutdown() {
	if !c.isShutDown() {
		return
	}
	for i := range c.conns {
		if conn := &c.conns[i]; !conn.down && !c.exemptTainted(conn.tainted) {
			c.failShutdown(conn.dial, "connection "+trace.NumberText(uint64(conn.id))+" is not closed")
		}
	}
	for i := range c.calls {
		call := &c.calls[i]
		exempt := c.exemptTainted(call.tainted) || c.exemptAwaitsTransport(call) || c.exemptAwaitsEnds(call)
		if !c.countOnceIfExempt(&call.counted, rule.Closes, exempt) {
			c.failShutdown(call.called, "the "+c.callText(call)+" does not return")
		}
	}
}

// failShutdown reports that a call or a connection outlasts the time for Close, and says why that time is over. what
// describes the call or connection, and left is the event that began it.
func (c *client) failShutdown(left mark, what string) {
	var over string
	switch {
	case c.call(trace.CloseOp) == nil:
		over = "Close has returned"
	case c.closeBy.running < c.closeCalledAt.running+c.traits.CloseTimeout: // noteDrained has brought it forward.
		over = "Close has no release to wait for"
	default:
		over = "the " + trace.Span(c.traits.CloseTimeout) + " that Close may take are over"
	}
	c.failOmission(rule.Closes, c.eventOf(&c.closeCall), left, "%s, but %s", over, what)
}

// exemptAwaitsEnds lets the call of Close outlast its time until the transport has confirmed the end of every
// connection.
//
// For example, Close closes the only connection at once, and returns when the transport reports its end, 9 s later.
// Without the exemption, the guarantee "closes" would report that Close does not return within its CloseTimeout. The
// exemption ends with the step in which the last connection ends, or one slack later.
//
// Test trace: "passes by awaits-ends" in testdata/limits.txt.
func (c *client) exemptAwaitsEnds(call *call) bool {
	waits := len(c.conns) > 0 || !c.hasReacted(c.endedAt)
	return c.exempt("awaits-ends", call.op == trace.CloseOp && waits)
}

// recovers: Once the faults have stopped, the client gets a free lock again. With Config.FirstCall, it does so at the
// first try, which a job that makes a single call depends on.

// checkRecovers requires call, which returns in e, to be granted if it was the client's last chance. After the faults,
// the workload tries several times to get a free lock, and call.recovery counts those tries down to 1. It is 0 for all
// other calls. With Config.FirstCall, the first call that returns is a last chance too.
func (c *client) checkRecovers(e *trace.Event, call *call) {
	isFirstCall := c.firstCall
	c.firstCall = false

	granted := e.Outcome == trace.Granted
	lastChance := isFirstCall || call.recovery == 1
	recovered := granted && call.recovery > 0
	if !lastChance && !recovered {
		return
	}

	exempt := c.exemptTainted(call.tainted) || c.closing
	c.count(rule.Recovers, exempt)
	if granted || exempt {
		return
	}
	if isFirstCall {
		c.fail(rule.Recovers, call.called, "the lock was free and the leader was reachable")
	} else {
		c.fail(rule.Recovers, markOfKind(trace.FaultsEnded),
			"the faults have stopped, yet every try to get this free lock failed")
	}
}
