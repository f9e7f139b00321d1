package invariant

import (
	"cmp"

	"ticketing/model/rule"
	"ticketing/model/trace"
)

// returns: Every call returns once: by its deadline, and by the client's own limits for a connection and for a reply.

// checkReturnsOnce reports whether the call that returns is open.
func (c *client) checkReturnsOnce(call *call) bool {
	if call == nil {
		c.fail(rule.Returns, some(trace.OutcomeReached), "that call has returned already, or was never made")
		return false
	}
	if call.op != trace.CloseOp {
		c.countUnlessExcused(call.excused, rule.Returns, c.exemptTainted(call.tainted))
	}
	return true
}

// queueLimit returns how long after its start a call with the given wait stops waiting for a connection.
func (c *client) queueLimit(wait trace.Time) trace.Time {
	switch {
	case c.traits.FailsFast:
		return c.traits.QueueTimeout
	case c.traits.StrictWait && wait > 0:
		return wait
	}
	return max(wait, atLeast(c.traits.QueueTimeout))
}

func (c *client) checkReturns() {
	for i := range c.calls {
		switch call := &c.calls[i]; {
		case c.hasPassed(call.deadline, 0):
			c.failLate(call, "its caller's deadline", call.called.deadline)
		case call.stage == queued && c.hasPassed(call.start, c.traits.QueueTimeout):
			c.checkQueueLimit(call)
		case call.stage == awaiting && !call.release && c.traits.ReplyStall > 0:
			c.checkReplyLimit(call)
		}
		if call := &c.calls[i]; call.stage == writing || call.stage == awaiting {
			c.checkCallLimit(call)
		}
	}
}

// longestWait returns the longest wait that a request of call may ask for. On wire 0.4, a wait of 0 stays a try-lock.
func (c *client) longestWait(call *call) trace.Time {
	if call.isAcquire() && (call.wait > 0 || c.traits.Wire == trace.Wire03) {
		return wholeSeconds(call.wait)
	}
	return 0
}

func (c *client) checkQueueLimit(call *call) {
	limit := c.queueLimit(c.longestWait(call))
	if call.op != trace.CloseOp && c.hasPassed(call.start, limit) && !c.excuseLate(call, c.traits.QueueTimeout) {
		c.failLate(call, "its limit for finding a connection", limit)
	}
}

// checkReplyLimit applies to an acquire of a client that keeps its connection when the reply is overdue.
func (c *client) checkReplyLimit(call *call) {
	limit := c.traits.ReplyTimeout + driftDuring(wholeSeconds(call.wait))
	if c.hasPassed(call.replyDue, limit) && !c.excuseLate(call, c.traits.ReplyTimeout) {
		c.failLate(call, "its limit for the reply", call.replyDue.reading+limit-call.start.reading)
	}
}

// excuseLate reports whether call may overrun a limit, because the client has not declared the timeout behind that.
func (c *client) excuseLate(call *call, timeout trace.Time) bool {
	return c.excuseOnce(&call.excused, rule.Returns, c.exemptUndeclared(timeout))
}

func (c *client) failLate(call *call, what string, limit trace.Time) {
	if !c.excuseOnce(&call.excused, rule.Returns, c.exemptTainted(call.tainted) || c.exemptAwaitsTransport(call)) {
		c.omit(rule.Returns, c.eventOf(&call.called), call.called,
			"the call does not return by %s, which is %s after it began", what, trace.Span(max(0, limit)))
	}
}

func (c *client) checkAllReturned() {
	for i := range c.calls {
		if call := &c.calls[i]; !c.exemptTainted(call.tainted) {
			c.fail(rule.Returns, call.called, "the %s never returns", c.callText(call))
		}
	}
}

// exemptAwaitsTransport applies to a call whose connection was closed during a write. Only the end of that write tells
// the client what was sent. It ends one slack after the write.
func (c *client) exemptAwaitsTransport(call *call) bool {
	conn := c.conn(call.conn)
	waits := conn != nil && conn.down && conn.writing
	return c.exempt("awaits-transport", waits || !c.hasReacted(call.changedAt)) || c.exemptSharedWrite(call)
}

// atLeast returns how long a client must wait with a timeout that it may not have declared.
func atLeast(timeout trace.Time) trace.Time { return cmp.Or(timeout, trace.Second) }

// exemptUndeclared applies to a call, dial, write or reply for which the client declares no timeout. It may take
// any time.
func (c *client) exemptUndeclared(timeout trace.Time) bool {
	return c.exempt("undeclared", timeout == 0)
}

// stall: A dial, handshake, write or reply that stalls is given up within its timeout, by closing the connection.

// handshakeTimer returns the start and the length of the timer that limits the dial or handshake of conn.
func (c *client) handshakeTimer(conn *conn) (moment, trace.Time) {
	if conn.open && c.traits.HandshakeTimeout > 0 {
		return conn.openedAt, c.traits.HandshakeTimeout
	}
	return conn.dialedAt, c.traits.DialTimeout
}

// handshakeLimit is handshakeTimer with the greatest length to which that timer may have grown.
func (c *client) handshakeLimit(conn *conn) (moment, trace.Time) {
	if conn.open && c.traits.HandshakeTimeout > 0 {
		return c.handshakeTimer(conn)
	}
	return conn.dialedAt, c.traits.LongestDial()
}

// replyTimeouts returns the least and the most time for which the client may keep a connection without the reply to
// req, once its wait is over. Other replies can add to the latter; see replyLimit.
func (c *client) replyTimeouts(req *request) (least, most trace.Time) {
	t := c.traits
	reply := t.ReplyTimeout + t.ReplyStall
	switch {
	case req.isLeaderCheck():
		handshake := cmp.Or(t.HandshakeTimeout, t.DialTimeout)
		most = max(reply, handshake)
		if conn := c.conn(req.conn); !conn.greeted {
			_, grown := c.handshakeLimit(conn)
			most = max(most, grown)
		}
		return min(reply, handshake), most
	case t.StrictWait && !req.release && req.frame.wait == 0:
		return reply, max(reply, t.QueueTimeout)
	}
	return reply, reply
}

func (c *client) checkStalls() {
	for i := range c.conns {
		conn := &c.conns[i]
		if conn.down {
			continue
		}
		if start, timeout := c.handshakeLimit(conn); !conn.greeted && c.hasPassed(start, timeout) {
			c.failStall(conn, &conn.dial, "the dial with its handshake", timeout)
		}
		if conn.writing && c.hasPassed(conn.writeAt, c.traits.WriteTimeout) && !c.mayLeaveWrite(conn) {
			c.failStall(conn, &conn.write, "the write", c.traits.WriteTimeout)
		}
		if c.traits.Heartbeat > 0 && c.hasPassed(conn.heardAt, c.traits.Heartbeat) {
			c.checkHeartbeat(conn)
		}
	}

	for i := range c.requests {
		req := &c.requests[i]
		if c.closing {
			c.checkCloseStall(req)
		}
		if !c.hasPassed(req.due, c.traits.ReplyTimeout) {
			continue
		}
		conn := c.conn(req.conn)
		if !conn.down && c.isReplyMissing(req) && !c.mayLeaveReply(req) {
			c.failStall(conn, &req.frame, "the reply, once it is due,", c.replyLimit(req))
		}
	}
}

// replyLimit returns the most time for which the client may keep a connection without the reply to req, once its wait
// is over. That is longer while the connection delivers other replies.
func (c *client) replyLimit(req *request) trace.Time {
	t := c.traits
	_, most := c.replyTimeouts(req)

	// The client may be late to read the last reply, and late again for the timer that it then sets.
	if !c.hasPassed(c.conn(req.conn).heardAt, t.ReplyStall+t.Slack) {
		most += t.LongestStall() - t.ReplyStall
	}
	return most
}

// isReplyMissing reports whether the client has had time to give up the reply to req.
func (c *client) isReplyMissing(req *request) bool {
	return c.hasPassed(req.due, c.replyLimit(req)+req.drift)
}

// silentSince returns since when Close has been waiting for conn to deliver a reply.
func (c *client) silentSince(conn *conn) moment {
	return later(c.closedAt, later(conn.dialedAt, conn.heardAt))
}

// checkCloseStall requires Close to leave a connection on which a release goes unanswered, while there is time for
// another.
func (c *client) checkCloseStall(req *request) {
	conn := c.conn(req.conn)
	if c.traits.CloseStall == 0 || !c.isDraining() || conn.down || !req.release || req.isLeaderCheck() {
		return
	}
	if c.hasPassed(later(c.silentSince(conn), req.writtenAt), c.traits.CloseStall+c.traits.Slack) {
		c.failStall(conn, &req.frame, "the reply, during Close,", c.traits.CloseStall)
	}
}

// mayLeaveWrite reports whether the write on conn needs no timeout.
func (c *client) mayLeaveWrite(conn *conn) bool {
	return c.exemptHandshakeWrite(conn) || c.exemptAcceptedWrite(conn)
}

// mayLeaveReply reports whether the reply to req needs no timeout.
func (c *client) mayLeaveReply(req *request) bool {
	return c.exemptClosing() || c.exemptForgedCheck(req) || c.exemptWaiterGone(req)
}

// checkHeartbeat applies to a connection that has delivered no reply for the time of a heartbeat.
func (c *client) checkHeartbeat(conn *conn) {
	oldest := first(c.requests, func(req *request) bool {
		return req.conn == conn.id && !req.release && !c.exemptWaiterGone(req)
	})
	if oldest == nil || !c.hasPassed(oldest.writtenAt, c.traits.Heartbeat) {
		return
	}
	if conn.writing || conn.torn || !c.hasReacted(conn.idleAt) || !c.mustRead(conn) {
		return // the client cannot write, or need not
	}
	// A test is a request for a key that no caller uses.
	if first(c.requests, func(req *request) bool { return req.conn == conn.id && req.key < 0 }) == nil {
		c.omit(rule.Stall, c.eventOf(&oldest.frame), some(trace.ReplyRead),
			"its connection has delivered no reply for %s, but the client does not test it",
			trace.Span(c.traits.Heartbeat))
	}
}

func (c *client) failStall(conn *conn, start *mark, what string, timeout trace.Time) {
	if !c.exemptTainted(conn.tainted) && !c.exemptUndeclared(timeout) {
		c.omit(rule.Stall, c.eventOf(start), some(trace.DialStarted),
			"%s takes longer than the %s that the client allows, and it does not close the connection in time", what,
			trace.Span(timeout))
	}
}

// countStalls applies when conn goes down, or is left open at the end. Each dial, write and reply on it whose timeout has
// run out is an occasion. If the connection has ended for another reason, the client would have got away without that
// timeout, so the occasion counts only if it is exempt.
func (c *client) countStalls(conn *conn) {
	timedOut := c.isLeftUnprompted(conn)
	count := func(timeout trace.Time, exempt bool) {
		exempt = exempt || c.exemptTainted(conn.tainted) || c.exemptUndeclared(timeout)
		if timedOut || exempt {
			c.count(rule.Stall, exempt)
		}
	}

	if c.mayHavePassed(c.handshakeExpiry(conn), 0) {
		_, timeout := c.handshakeTimer(conn)
		count(timeout, false)
	}
	if c.mayHavePassed(c.writeExpiry(conn), 0) {
		count(c.traits.WriteTimeout, c.mayLeaveWrite(conn))
	}
	for i := range c.requests {
		if req := &c.requests[i]; req.conn == conn.id && c.mayHavePassed(c.replyExpiry(conn, req), 0) {
			count(c.traits.ReplyTimeout, c.mayLeaveReply(req))
		}
	}
}

// countStallsLeft applies to a client that will never be woken again.
func (c *client) countStallsLeft() {
	for i := range c.conns {
		if conn := &c.conns[i]; !conn.down {
			c.countStalls(conn)
		}
	}
}

// countLateReply applies to the reply to req. If the client was still waiting for it after its timeout, and that was no
// violation, an exemption has allowed it.
func (c *client) countLateReply(req *request) {
	c.excuse(rule.Stall, c.mayHavePassed(req.due, atLeast(c.traits.ReplyTimeout)) && c.isReplyMissing(req))
}

// isLeftUnprompted reports whether the client is closing conn, although neither a frame, a failed write, a caller nor
// Close has made it. That leaves only its own timers.
func (c *client) isLeftUnprompted(conn *conn) bool {
	prompted := conn.sawFatalFrame() || conn.torn || c.closing && !c.isDraining() || c.hasCallerLeft(conn)
	return c.event.Kind == trace.ConnClosed && !prompted
}

// exemptHandshakeWrite applies to a write of the handshake, which may have only the timer of that.
func (c *client) exemptHandshakeWrite(conn *conn) bool {
	return c.exempt("handshake-write", !conn.greeted)
}

// exemptAcceptedWrite applies to a write of a real process whose bytes the socket has taken. For that process it is
// over.
func (c *client) exemptAcceptedWrite(conn *conn) bool {
	return c.exempt("accepted-write", c.traits.Sockets && conn.write.size > 0)
}

// exemptForgedCheck applies to what looks like a leader check after a node has forged a grant of the check's own token.
// It may be the release of that orphan, and the trace cannot tell which of the two a reply answers.
func (c *client) exemptForgedCheck(req *request) bool {
	return c.exempt("forged-check", req.isLeaderCheck() && c.wasDelivered(req.id))
}

// exemptWaiterGone applies to the request of a call that has returned. A client may drop its waiter then, and keep the
// connection. What the client sends for itself, to release an orphan or to test a connection, has no such excuse.
func (c *client) exemptWaiterGone(req *request) bool {
	ownRequest := req.lane || req.key < 0
	return c.exempt("waiter-gone", !ownRequest && c.mayHaveNoWaiter(req))
}

// mayHaveNoWaiter reports whether the client may know nothing of req when its reply comes.
func (c *client) mayHaveNoWaiter(req *request) bool { return !c.traits.KeepsWaiters && !c.awaited(req) }

// closes: Close settles every call, closes every connection and returns, all within its timeout.

// closeReturned notes that nothing may be left from now on.
func (c *client) closeReturned(call *call) {
	c.countUnlessExcused(call.excused, rule.Closes, false)
	c.checkDrained()
	c.closeBy = c.now()
}

// isDraining reports whether Close was called, and the client has to go on with the releases that it owes.
func (c *client) isDraining() bool {
	return c.closing && c.traits.Drains && !c.mayHavePassed(c.closeBy, 0)
}

// checkDrained applies when the client closes a connection for Close alone, and when Close returns.
func (c *client) checkDrained() {
	if !c.isDraining() {
		return
	}
	if req := c.unanswered(); req != nil && !c.exemptTainted(c.conn(req.conn).tainted) {
		c.failUndrained(req.frame, "a request has no reply")
	}
	for i := range c.orphans {
		o := &c.orphans[i]
		owed := o.required && !c.exemptLaneTimeout(o, c.now())
		if !owed || c.excuseOnce(&o.excused, rule.Closes, c.exemptUnexpected(o)) {
			continue
		}
		if c.blameOverflow(o); o.required {
			c.failUndrained(o.delivery, "a grant that no caller got is not released")
		}
	}
}

// exemptUnexpected applies to a grant that answers no request, for one slack after its delivery. The client may not
// have read it yet, and had no reason to wait for it before it ended Close.
func (c *client) exemptUnexpected(o *orphan) bool {
	return c.exempt("unexpected", o.unasked && c.hasSlack() && !c.hasReacted(o.arrivedAt))
}

func (c *client) failUndrained(left mark, what string) {
	c.fail(rule.Closes, left, "%s, so a lock may be left to its lease, although Close may take %s", what,
		trace.Span(c.traits.CloseTimeout))
}

// unanswered returns a request whose reply may still come, other than a leader check, or nil.
func (c *client) unanswered() *request {
	return first(c.requests, func(req *request) bool { return !req.isLeaderCheck() && !c.conn(req.conn).down })
}

// noteDrained ends the time for Close once a client that drains surely has nothing left to do.
func (c *client) noteDrained() {
	if !c.isDraining() || !c.hasReacted(c.closedAt) { // with slack, a later call may still overtake Close
		return
	}
	if len(c.calls) > 1 || len(c.orphans) > 0 || c.unanswered() != nil {
		return
	}
	if first(c.leftovers, func(l *leftover) bool { return c.exemptLeftover(*l) }) == nil {
		c.closeBy = c.now()
	}
}

// checkNotClosed applies to a dial.
func (c *client) checkNotClosed(conn *conn) {
	if c.closing && c.hasPassed(c.closeBy, 0) {
		c.failShutdown(conn.dial, "the client dials")
	}
}

func (c *client) checkShutdown() {
	if !c.closing || !c.hasPassed(c.closeBy, 0) {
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
		if !c.excuseOnce(&call.excused, rule.Closes, exempt) {
			c.failShutdown(call.called, "the "+c.callText(call)+" does not return")
		}
	}
}

func (c *client) failShutdown(left mark, what string) {
	over := "Close has returned"
	switch {
	case c.call(trace.CloseOp) == nil:
	case c.closeBy.running < c.closedAt.running+c.traits.CloseTimeout:
		over = "Close has no release to wait for"
	default:
		over = "the " + trace.Span(c.traits.CloseTimeout) + " that Close may take are over"
	}
	c.omit(rule.Closes, c.eventOf(&c.closeCall), left, "%s, but %s", over, what)
}

// exemptAwaitsEnds applies to Close while the transport has not confirmed the end of every connection.
func (c *client) exemptAwaitsEnds(call *call) bool {
	return c.exempt("awaits-ends", call.op == trace.CloseOp && (len(c.conns) > 0 || !c.hasReacted(c.endedAt)))
}

// recovers: Once the faults have stopped, the client gets a free lock again. With Config.FirstCall, it does so at the
// first try, which a job that makes a single call depends on.

func (c *client) checkRecovers(e *trace.Event, call *call) {
	first := c.firstCall
	c.firstCall = false
	granted := e.Outcome == trace.Granted
	lastTry := first || call.recovery == 1
	if !lastTry && !(granted && call.recovery > 0) {
		return
	}

	exempt := c.exemptTainted(call.tainted) || c.closing
	c.count(rule.Recovers, exempt)
	switch {
	case granted, exempt:
	case first:
		c.fail(rule.Recovers, call.called, "the lock was free and the leader was reachable")
	default:
		c.fail(rule.Recovers, some(trace.FaultsEnded),
			"the faults have stopped, yet every try to get this free lock failed")
	}
}
