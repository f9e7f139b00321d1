package invariant

import (
	"math/bits"
	"slices"

	"ticketing/client/wire"
	"ticketing/model/rule"
	"ticketing/model/trace"
)

// This file keeps a client from giving up for no reason. A cause is something in the trace that entitles the client to
// fail a call or to close a connection, such as a cancel or a timeout. A cause never obliges it to.

// justified-failure: A call ends without a result only for a cause that the trace shows.

// checkJustified requires that call, which returns in e, either has a result or has a cause to fail.
func (c *client) checkJustified(e *trace.Event, call *call) {
	tainted := c.exemptTainted(call.tainted)
	if claimsResult(e.Outcome, call) {
		// If the client was free to fail the call, then its result does not show that it keeps the rule.
		c.count(rule.JustifiedFailure, tainted || c.mayGiveUp(call))
		return
	}
	if c.judgeAndCount(rule.JustifiedFailure, func() bool { return c.mayFail(e.Outcome, call) }) {
		return
	}
	if tainted || c.exemptRacedLoss(e.Outcome, call) || c.exemptEarlierRequest(e.Outcome, call) {
		c.count(rule.JustifiedFailure, true)
		return
	}
	c.failUnjustified(e.Outcome, call)
}

// failUnjustified reports that call has failed without a cause. The message rules out the cause that the client has
// most likely acted on.
func (c *client) failUnjustified(outcome trace.Outcome, call *call) {
	unsent := call.stage == queued && !call.sent
	switch {
	case unsent && c.refusedBy != 0:
		c.fail(rule.JustifiedFailure, call.called, "nobody has cancelled it, its time is not up, and only %d of %d "+
			"nodes have refused the secret since one last accepted it", bits.OnesCount8(c.refusedBy), c.knownNodes())
	case call.reserved && !call.written:
		c.fail(rule.JustifiedFailure, call.called, "nobody has cancelled it, its time is not up, and the client "+
			"reserves room for the first release of a grant that it holds")
	case unsent, call.lost && outcome == trace.NotSent:
		c.fail(rule.JustifiedFailure, call.called, "nobody has cancelled it, the client has room for it, and only %s "+
			"have passed of the %s for which it waits for a connection", trace.Span(c.highest-call.start.reading),
			trace.Span(c.queueLimit(millis(call.wait))))
	case call.stage == answered:
		c.fail(rule.JustifiedFailure, call.reply, "that ignores %v, and nothing has gone wrong", call.reply)
	default:
		c.fail(rule.JustifiedFailure, markOfKind(trace.FrameWritten),
			"nobody has cancelled it, its connection works, and its reply is not overdue")
	}
}

// claimsResult reports whether an outcome of call claims to pass on a reply. checkOutcome verifies that claim.
func claimsResult(outcome trace.Outcome, call *call) bool {
	if outcome == trace.Expired || outcome == trace.Refused {
		return call.stage == answered // These do not say whether the server or the client has ended the call.
	}
	return outcome != trace.NotSent && !outcome.InDoubt()
}

// mayFail reports whether call has a cause to end with the given outcome, which is not a result.
//
// The order of the cases matters to the Score: the failure counts as exempt if any exemption has applied by the time
// that a cause is found (see judgeAndCount).
func (c *client) mayFail(outcome trace.Outcome, call *call) bool {
	disownsRequest := call.shared && outcome == trace.NotSent
	switch conn := c.conn(call.conn); {
	case c.mayGiveUp(call), c.exemptFull(call), call.reply.isDismissal():
		return true
	case disownsRequest && !c.traits.FailsFast:
		// The call claims that its own request has not left, so what happens to the request of another release is no
		// cause. Only a client with FailsFast fails an unsent call together with a connection.
		return c.exemptRefusedSecret()
	case call.lost, c.exemptUnread(call):
		return true
	case call.stage == queued:
		return c.exemptFailedWrite(outcome, call) || c.exemptRefusedSecret()
	case conn == nil:
		return false
	case conn.down, c.exemptDoomedConnection(conn):
		return true
	}
	// The timer of a strict wait may fire just as the reply arrives.
	return call.stage == answered && c.isStrictWaitOver(call)
}

// exemptFailedWrite lets a call fail at once after a write has failed before the first byte of its request, instead of
// waiting for another connection. The outcome has to be in doubt, unless the client declares FailsFast. call must be
// at the stage queued, and not lost.
//
// For example, a client that does not count the bytes of a write gets an error from one, closes the connection, and
// returns Failed. Without the exemption, justified-failure would require it to keep the unsent call until its
// QueueTimeout. The exemption ends when the request is written again.
//
// Test trace: "passes by failed-write" in testdata/causes.txt.
func (c *client) exemptFailedWrite(outcome trace.Outcome, call *call) bool {
	wasInWrite := call.conn != 0
	return c.exempt("failed-write", wasInWrite && (c.traits.FailsFast || outcome.InDoubt()))
}

// exemptDoomedConnection lets the calls on conn fail while it is still up, if the client must or may close it.
//
// For example, a write fails, and the client first returns Indeterminate for an acquire that it had sent earlier, and
// then closes the connection. Without the exemption, justified-failure would see a call fail on an intact connection.
// The exemption ends when conn goes down, or the cause to close it goes away.
//
// Test trace: "passes by doomed-connection" in testdata/causes.txt.
func (c *client) exemptDoomedConnection(conn *conn) bool {
	return c.exempt("doomed-connection", conn.sawFatalFrame() || c.hasCauseToClose(conn))
}

// exemptRefusedSecret lets the calls that wait for a connection fail after a node has refused the secret. If the client
// declares RetriesAuth, every node must have refused it.
//
// For example, the client dials for an acquire, reads E auth_failed, and returns NotSent at once. Without the
// exemption, justified-failure would require it to keep the call until its QueueTimeout. The exemption ends when a node
// accepts the secret.
//
// Test trace: "passes by refused-secret" in testdata/causes.txt.
func (c *client) exemptRefusedSecret() bool {
	needed := 1
	if c.traits.RetriesAuth {
		needed = c.knownNodes()
	}
	return c.exempt("refused-secret", bits.OnesCount8(c.refusedBy) >= needed)
}

// knownNodes returns the number of nodes for which the client has an address.
func (c *client) knownNodes() int { return min(c.config.Nodes, len(c.config.Addrs)) }

// noteRefusalsKept restores the refusals of the secret that were cleared when the node of conn accepted it, if conn
// goes down before the client has surely read that. Such a client still counts the refusals from before. cutShort is
// the result of exemptCutShort.
func (c *client) noteRefusalsKept(conn *conn, cutShort bool) {
	if conn.cleared != 0 && c.exemptUnreadFrame(cutShort, conn, conn.id, conn.clearedAt) {
		c.refusedBy |= conn.cleared
	}
}

// mayGiveUp reports whether call has a cause to end that does not depend on its connection: a cancel, Close, or a
// timer.
func (c *client) mayGiveUp(call *call) bool {
	if call.cancelled || c.isEndedByClose(call) {
		return true
	}
	return c.mayHavePassed(call.deadline, 0) || c.mayHaveQueuedOut(call) || c.mayReplyBeOverdue(call)
}

// mayReplyBeOverdue reports whether the client's timer for the reply to call may have fired.
func (c *client) mayReplyBeOverdue(call *call) bool {
	return c.mayHavePassed(call.replyDue, orOneSecond(c.traits.ReplyTimeout)) || c.exemptTimedFromCall(call)
}

// isEndedByClose reports whether Close is a cause to end call. It is for every call, except that a client which drains
// has to go on with the releases that were called before Close.
func (c *client) isEndedByClose(call *call) bool {
	if !c.closing {
		return false
	}
	mustFinish := call.release && c.wasSeenBeforeClose(call) && c.isDraining()
	return !mustFinish
}

// wasSeenBeforeClose reports whether the client has surely seen call before it saw Close.
func (c *client) wasSeenBeforeClose(call *call) bool {
	return call.start.running+c.traits.Slack < c.closeCalledAt.running
}

// mayNoticeAfter reports whether the client may have noticed an input only after the moment m, because the input came
// later than m, or less than one slack earlier. For example, a connection is lost 1 ms before a call begins. The client
// may still pass the call to that connection, and so the loss can explain why the call fails.
func (c *client) mayNoticeAfter(input, m moment) bool {
	return input.running+c.traits.Slack > m.running
}

// mayBeTurnedAway reports whether the client may have refused call right away, because it was full or closed.
func (c *client) mayBeTurnedAway(call *call) bool {
	return call.atCapacity || c.closing && !c.wasSeenBeforeClose(call)
}

// mayHaveQueuedOut reports whether the queue limit of call may have run out (see queueLimit).
func (c *client) mayHaveQueuedOut(call *call) bool {
	if !c.mayHaveQueueTimer(call) {
		return false
	}
	start := call.start
	if c.exemptFirstReleaseTimer(call) {
		start.reading = min(start.reading, c.grants.find(call.name).releaseCalledAt)
	}
	return c.mayHavePassed(start, c.queueLimit(millis(call.wait)))
}

// mayHaveQueueTimer reports whether the queue limit may still apply to call, at the stage that it has reached.
func (c *client) mayHaveQueueTimer(call *call) bool {
	switch {
	case call.stage == queued:
		return true
	case !call.release:
		return false // An acquire that is under way has the timeout of its reply instead.
	case c.traits.FailsFast:
		// The limit is only for unsent calls. A shared release may be one, if the request is that of another release.
		return call.shared
	}
	return true // The limit of a release covers all its tries.
}

// isStrictWaitOver reports whether call is an acquire that a client with StrictWait may give up by now. Such a client
// ends an acquire when its wait is over, and leaves no extra time for the reply.
func (c *client) isStrictWaitOver(call *call) bool {
	return c.traits.StrictWait && !call.release && c.mayHavePassed(call.start, c.queueLimit(millis(call.wait)))
}

// exemptFirstReleaseTimer lets the queue limit of a shared release count from the first call of Release for its grant.
//
// For example, the client has no connection and a QueueTimeout of 3 s. A caller releases a grant, and 2 s later a
// second caller does too. The client joins the two calls, and fails both at 3 s. Without the exemption,
// justified-failure would report that the second call has waited for only 1 s. The exemption ends with the call.
//
// Test trace: "passes by first-release-timer" in testdata/causes.txt.
func (c *client) exemptFirstReleaseTimer(call *call) bool {
	return c.exempt("first-release-timer", call.shared)
}

// exemptTimedFromCall lets a client without a QueueTimeout give up call, and close its connection, as soon as the reply
// would be overdue if the request had been written at once. Such a client may have one timer for the whole call.
//
// For example, an acquire has a wait of 1 s, and the ReplyTimeout is 500 ms. The request is written only after 1 s,
// and the client closes the connection at 1.5 s. Without the exemption, justified-close would require it to wait until
// 2.5 s. The exemption ends with the call.
//
// Test trace: "passes by timed-from-call" in testdata/causes.txt.
func (c *client) exemptTimedFromCall(call *call) bool {
	return c.exempt("timed-from-call", c.traits.QueueTimeout == 0 && c.mayBeOverdueFromCall(call))
}

// mayBeOverdueFromCall reports whether the wait of call and the ReplyTimeout may have passed since the call began.
func (c *client) mayBeOverdueFromCall(call *call) bool {
	return c.mayHavePassed(call.start, millis(call.wait)+orOneSecond(c.traits.ReplyTimeout))
}

// exemptRacedLoss lets a client with slack fail a call together with a connection, although the trace shows no request
// of the call on it. The outcome has to be in doubt, unless the client declares FailsFast.
//
// For example, a caller calls Acquire, and the client passes the request to the thread that writes. The connection
// ends before the write begins, and the call returns Indeterminate. Without the exemption, justified-failure would
// require the call to wait for another connection. (That it may be Indeterminate rather than NotSent is a matter for
// exemptUnseenWrite.) The exemption ends one slack after the connection.
//
// Test trace: "passes by raced-loss" in testdata/causes.txt.
func (c *client) exemptRacedLoss(outcome trace.Outcome, call *call) bool {
	if !c.hasSlack() || call.stage != queued {
		return false
	}
	if !outcome.InDoubt() && !c.traits.FailsFast {
		return false
	}
	failing := first(c.conns, func(conn *conn) bool {
		return conn.down || conn.sawFatalFrame() || c.hasCauseToClose(conn)
	})
	justFailed := !c.hasReacted(later(c.lostAt, c.endedAt))
	return c.exempt("raced-loss", failing != nil || justFailed)
}

// exemptEarlierRequest lets a shared release end in doubt if its grant has had several requests. The checker ties the
// call to the latest of them, but the call's own may be an earlier one that is overdue or lost.
//
// For example, two callers release one grant, and the client sends a request for each. It closes the connection of the
// first request, writes the second on a new one, and then returns Indeterminate to the first caller. Without the
// exemption, justified-failure would see that call fail while its request is under way on an intact connection. The
// exemption ends with the call, or when it has surely joined the other releases (see exemptShared).
//
// Test trace: "passes by earlier-request" in testdata/causes.txt.
func (c *client) exemptEarlierRequest(outcome trace.Outcome, call *call) bool {
	return c.exempt("earlier-request", c.exemptShared(call) && call.sentBefore && outcome.InDoubt())
}

// justified-close: A connection that is in use is closed only for a cause that the trace shows.

// checkClose requires that the client, which closes conn, either has a cause for that or does not need conn.
func (c *client) checkClose(conn *conn) {
	switch {
	case !c.mustRead(conn):
		// The client was free to drop the connection already.
	case c.hasCauseToClose(conn):
		// An idle connection may be closed anyway, so that is no occasion.
		if c.hasRequests(conn) || c.userOf(conn) != nil {
			c.count(rule.JustifiedClose, true)
		}
	case c.closing:
		c.checkDrained()
	default:
		c.checkCloseWithoutCause(conn)
	}
}

// checkCloseWithoutCause reports a violation if the client, which closes conn without a cause, still needs it. If the
// close is the reaction to a harmless input, such as a matching reply, an L or the start of a valid frame, then the
// client has broken the rule for that input.
func (c *client) checkCloseWithoutCause(conn *conn) {
	if call := c.strictWaitOverOn(conn); call != nil {
		// The client's timer explains the close, so no input is to blame. If the reply has just come, nothing is lost.
		if call.stage != answered {
			c.fail(rule.JustifiedClose, call.called, "the client gives up the %s as soon as its wait is over, which "+
				"leaves no time for the reply", c.callText(call))
		}
		return
	}

	// An L must not close even an idle connection. But if the same read has answered a request, the client may close
	// the connection because it is done with it.
	in := &c.input
	onlyNotice := in.rule == rule.Notice && !in.afterAnswer
	if in.conn == conn.id && (c.hasRequests(conn) || onlyNotice) {
		broken := in.rule
		if in.late {
			broken = rule.JustifiedClose // The rules for a reply are about its call, and that has returned.
		}
		c.fail(broken, in.mark, "%v is no reason to close it, and nothing has timed out", in.mark)
		return
	}

	if call := c.userOf(conn); call != nil {
		f := newFailure(c.event, rule.JustifiedClose.String(), conn.dial.kind,
			"the "+c.callText(call)+" needs it, and nothing on it has failed, timed out or been cancelled")
		f.Call = call.op
		c.report(rule.JustifiedClose, f, conn.dial.step)
	}
}

// hasRequests reports whether any request on conn is unanswered.
func (c *client) hasRequests(conn *conn) bool {
	return first(c.requests, func(req *request) bool { return req.conn == conn.id }) != nil
}

// userOf returns a call that needs the connection which is being closed, or nil. A call needs it if it waits for a
// reply on it, or has yet to be written and has no other connection to wait for.
func (c *client) userOf(closed *conn) *call {
	other := first(c.conns, func(conn *conn) bool { return conn != closed && !conn.down })
	onlyChoice := other == nil && !c.traits.EveryNode
	return first(c.calls, func(call *call) bool {
		if call.needsRequest() {
			return onlyChoice && c.hasReacted(call.start)
		}
		return call.waitsFor(closed.id, call.name)
	})
}

// strictWaitOverOn returns an acquire on conn for which isStrictWaitOver holds, or nil.
func (c *client) strictWaitOverOn(conn *conn) *call {
	if !c.traits.StrictWait {
		return nil
	}
	return first(c.calls, func(call *call) bool { return call.conn == conn.id && c.isStrictWaitOver(call) })
}

// mustRead reports whether the client has to handle what conn delivers. It need not once conn is down, is tainted or
// has delivered a fatal frame, nor during Close unless it is draining.
func (c *client) mustRead(conn *conn) bool {
	if conn.down || conn.sawFatalFrame() {
		return false
	}
	return !c.exemptTainted(conn.tainted) && !c.exemptClosing()
}

// hasCauseToClose reports whether the client has a cause to close conn, other than a fatal frame and Close. Each such
// cause is an exemption.
func (c *client) hasCauseToClose(conn *conn) bool {
	if c.exemptTornWrite(conn) || c.exemptRejectedRequest(conn) || c.exemptRecentCause(conn) {
		return true
	}
	expired := first(c.requests, func(req *request) bool { return req.conn == conn.id && c.exemptTimedOutRelease(req) })
	if expired != nil || c.exemptTimedOut(conn) {
		return true
	}
	return c.exemptGivenUpCall(conn) || c.exemptBackgroundHandedOver(conn)
}

// exemptTornWrite lets the client close a connection on which a write has failed or was short. The stream may end in
// the middle of a frame, so it is of no more use.
//
// For example, an acquire awaits its reply when a later write fails, and the client closes the connection. Without the
// exemption, justified-close would report that the acquire still needs it. The exemption ends with the connection.
//
// Test trace: "passes by torn-write" in testdata/causes.txt.
func (c *client) exemptTornWrite(conn *conn) bool { return c.exempt("torn-write", conn.torn) }

// exemptRejectedRequest lets the client close a connection that has dismissed one request (see isDismissal).
//
// For example, two acquires await their replies on wire 0.4, and the node answers the first with E no_leader. The
// client closes the connection to try another node. Without the exemption, justified-close would report that the second
// acquire still needs it. The exemption ends when the connection is working again: a client that has sent it a new
// request, and got the result, has chosen to stay.
//
// Test trace: "passes by rejected-request" in testdata/causes.txt.
func (c *client) exemptRejectedRequest(conn *conn) bool {
	return c.exempt("rejected-request", conn.rejecting)
}

// exemptTimedOut lets the client close a connection on which a timeout may have run out.
//
// For example, the write of an acquire blocks, and the client closes the connection after its WriteTimeout, as the
// guarantee "stall" requires. Without the exemption, justified-close would report that the acquire still needs it. The
// exemption ends when the overdue handshake, write or reply completes after all; exemptRecentCause then takes over.
//
// Test trace: "passes by timed-out" in testdata/causes.txt.
func (c *client) exemptTimedOut(conn *conn) bool {
	return c.exempt("timed-out", c.mayHaveStalled(conn))
}

// exemptGivenUpCall lets the client close a connection to be rid of the request of an open call that it may give up.
// The protocol has no other way to take a request back.
//
// For example, the deadline of a sent acquire passes, and a client without KeepsWaiters closes the connection before it
// returns Indeterminate. Without the exemption, justified-close would report that the acquire still needs the
// connection. The exemption ends when the call returns; exemptRecentCause then takes over.
//
// Test trace: "passes by given-up-call" in testdata/causes.txt.
func (c *client) exemptGivenUpCall(conn *conn) bool {
	givenUp := first(c.calls, func(call *call) bool { return c.givesCauseToClose(call, conn) })
	return c.exempt("given-up-call", givenUp != nil)
}

// exemptCutShort lets the client miss the last frames of conn, which goes down in the current event. The client may
// have closed it for a cause before it read them, or with slack may have learned of its end from a write.
//
// For example, a connection delivers T and ends right afterwards. A client with slack notices the end first, and
// returns Indeterminate. Without the exemption, the rule "values" would report that it has ignored T. The exemption is
// decided once, when conn goes down. exemptUnread and exemptUnreadFrame then apply it to the single frames.
//
// Test trace: "passes by cut-short" in testdata/causes.txt.
func (c *client) exemptCutShort(conn *conn) bool {
	if !c.hasSlack() && c.input.conn != conn.id {
		return false // The client has read what came in earlier steps, and nothing has come in this one.
	}
	closedFirst := c.hasCauseToClose(conn) || c.strictWaitOverOn(conn) != nil
	sawEndFirst := c.hasSlack() && c.event.Kind == trace.ConnEnded
	return c.exempt("cut-short", closedFirst || sawEndFirst)
}

// handshakeExpiry returns the earliest moment at which the client may give up the dial or handshake of conn. It returns
// never if the handshake is over.
func (c *client) handshakeExpiry(conn *conn) moment {
	if conn.greeted {
		return never
	}
	start, timeout := c.handshakeTimer(conn)
	return start.add(orOneSecond(timeout))
}

// writeExpiry returns the earliest moment at which the client may give up the write on conn. It returns never if there
// is no write.
func (c *client) writeExpiry(conn *conn) moment {
	if !conn.writing {
		return never
	}
	return conn.writeAt.add(orOneSecond(c.traits.WriteTimeout))
}

// replyExpiry returns the earliest moment at which the client may close conn because req has no reply.
func (c *client) replyExpiry(conn *conn, req *request) moment {
	if req.isLeaderCheck() && !conn.greeted {
		return never // The first leader check is a part of the handshake, and has its timer.
	}
	least, _ := c.replyTimeouts(req)
	return req.due.add(orOneSecond(least))
}

// closeExpiry returns the earliest moment at which Close may give up the silent connection conn, in order to take a
// release to another node. It returns never unless the client declares a CloseStall and may have such a release.
func (c *client) closeExpiry(conn *conn) moment {
	if !c.closing || c.traits.CloseStall == 0 || !c.mayOweRelease() {
		return never
	}
	return c.silentSince(conn).add(c.traits.CloseStall)
}

// mayOweRelease reports whether the client may be working on a release: for a caller, an orphan, or in the background.
func (c *client) mayOweRelease() bool {
	if len(c.orphans) > 0 || len(c.detached) > 0 || len(c.leftovers) > 0 {
		return true
	}
	inFlight := first(c.requests, func(req *request) bool { return req.release && !req.isLeaderCheck() })
	return inFlight != nil || first(c.calls, func(call *call) bool { return call.release }) != nil
}

// mayHaveStalled reports whether the timeout of the handshake, a write, Close or a reply may have run out on conn.
func (c *client) mayHaveStalled(conn *conn) bool {
	switch {
	case c.mayHavePassed(c.handshakeExpiry(conn), 0),
		c.mayHavePassed(c.writeExpiry(conn), 0),
		c.mayHavePassed(c.closeExpiry(conn), 0):
		return true
	}
	overdue := first(c.requests, func(req *request) bool {
		if req.conn != conn.id {
			return false
		}
		// Where a leader check cannot be told from a release, the trace does not show which timer is running.
		return c.mayHavePassed(c.replyExpiry(conn, req), 0) || c.exemptForgedCheck(req)
	})
	return overdue != nil
}

// givesCauseToClose reports whether the client may close conn to be rid of the request of call.
func (c *client) givesCauseToClose(call *call, conn *conn) bool {
	switch {
	case call.stage == queued:
		return c.exemptHandedOver(call, conn)
	case call.conn != conn.id:
		return false
	case call.cancelled, c.exemptTimedFromCall(call):
		return true
	case call.release:
		// A release has no deadline, so its queue limit takes that place.
		return !c.traits.KeepsWaiters && c.mayHaveQueuedOut(call)
	}

	// What remains is the deadline of an acquire. A client with KeepsWaiters has promised to keep the connection then,
	// but only for a request that it knows to be sent.
	if c.traits.KeepsWaiters {
		knownSent := call.stage != writing && !c.exemptJustSent(call)
		if knownSent {
			return false
		}
	}
	return c.mayHavePassed(call.deadline, 0)
}

// A pastCause is a cause to close a connection that has just gone away, and on which the client may still act (see
// exemptRecentCause). If it is a timer, it may have gone away before it was due.
type pastCause struct {
	conn trace.ConnID
	from moment // when it became a cause, or would have
	gone moment // when it went away
}

// noteCauseGone notes that the current event removes a cause to close conn. For example, the end of a write removes the
// timeout of that write. from is when the cause arose or would have arisen, or never if there was none.
func (c *client) noteCauseGone(conn *conn, from moment) {
	c.pastCauses = slices.DeleteFunc(c.pastCauses, func(p pastCause) bool { return c.hasReacted(p.gone) })
	if from == never {
		return
	}
	// A client with slack stops its timer late, so even one that is not due yet may still fire.
	if c.hasSlack() || c.mayHavePassed(from, 0) {
		c.pastCauses = append(c.pastCauses, pastCause{conn: conn.id, from: from, gone: c.now()})
	}
}

// noteCausesGoneWithCall notes the connections that call, which returns, has given a cause to close. The client may
// return the call first and close them afterwards.
func (c *client) noteCausesGoneWithCall(call *call) {
	for i := range c.conns {
		if conn := &c.conns[i]; c.givesCauseToClose(call, conn) {
			c.noteCauseGone(conn, c.now())
			conn.callerLeft = conn.callerLeft || c.isGivenUpByCaller(call, conn)
		}
	}
}

// noteCausesGoneWithReply notes the causes to close conn that last only until the client has handled the reply to req.
// It also counts the reply as an occasion to keep conn open, which is exempt if the client may close it.
func (c *client) noteCausesGoneWithReply(conn *conn, req *request) {
	c.noteCauseGone(conn, c.replyExpiry(conn, req))
	c.noteCauseGone(conn, c.closeExpiry(conn))
	if c.exemptDroppedWaiter(req) {
		c.noteCauseGone(conn, c.now())
	}

	mayClose := !c.mustRead(conn) || conn.rejecting || c.exemptRecentCause(conn)
	c.count(rule.JustifiedClose, mayClose)
}

// exemptRecentCause lets the client close a connection for a cause that has just gone away. It may have decided before,
// or may not have stopped its timer yet.
//
// For example, the reply to an acquire arrives in the very step in which it becomes overdue. The client returns the
// result, and closes the connection all the same. Without the exemption, the checker would report that the reply is no
// reason to close it. The exemption ends with the step, or after one slack.
//
// Test trace: "passes by recent-cause" in testdata/causes.txt.
func (c *client) exemptRecentCause(conn *conn) bool {
	recent := first(c.pastCauses, func(p *pastCause) bool {
		return p.conn == conn.id && !c.hasReacted(p.gone) && c.mayHavePassed(p.from, 0)
	})
	return c.exempt("recent-cause", recent != nil)
}

// exemptHandedOver lets a client with slack close conn to be rid of call, although the trace shows no request of that
// call on it. The client may have passed the request to conn already. If a write or a delay of the client holds the
// frame up, then even the timers for its write and its reply may fire.
//
// For example, one acquire awaits its reply. The client passes a second one to the thread that writes, sees it
// cancelled, and closes the connection. Without the exemption, justified-close would find no cause, because the cancel
// of an unwritten call is none. The exemption ends when the request is written, or the call returns.
//
// Test trace: "passes by handed-over" in testdata/causes.txt.
func (c *client) exemptHandedOver(call *call, conn *conn) bool {
	if !c.hasSlack() {
		return false
	}
	givenUp := call.cancelled || c.mayHavePassed(call.deadline, 0) || c.isStrictWaitOver(call)
	heldUp := conn.writing || c.recentDelay() > resolution
	timedOut := c.mayBeOverdueFromCall(call) || c.mayHavePassed(call.start, orOneSecond(c.traits.WriteTimeout))
	return c.exempt("handed-over", givenUp || heldUp && timedOut)
}

// A detached is a release whose call has returned in doubt. A client with slack may go on with it in the background,
// whether or not it promises that with the trait DetachedRelease.
type detached struct {
	name
	since moment // the start of its call
	until moment // when the client has had the time for a last try
}

// noteDetached remembers call, which returns in e, if it is a release without a result. The client may go on with it
// until it has had the time to find a connection, write the request and wait for the reply.
func (c *client) noteDetached(e *trace.Event, call *call) {
	if !call.release || claimsResult(e.Outcome, call) {
		return
	}
	t := c.traits
	lastTry := orOneSecond(t.QueueTimeout) + orOneSecond(t.WriteTimeout) + orOneSecond(t.ReplyTimeout)

	// Only a release that the client has promised to go on with may keep its room, and so be a cause to refuse others.
	if call.cancelled && t.DetachedRelease {
		c.addLeftover(ofReleases, lastTry)
	}
	if c.hasSlack() && e.Outcome != trace.NotSent {
		c.detached = slices.DeleteFunc(c.detached, func(d detached) bool { return c.hasPassed(d.until, 0) })
		c.detached = append(c.detached, detached{name: call.name, since: call.start, until: c.now().add(lastTry)})
	}
}

// backgroundSince returns since when the client may have been working on a release in the background: one that no
// caller waits for, because it releases an orphan or has outlived its call. It returns never if it cannot be.
func (c *client) backgroundSince(release name) moment {
	if o := c.orphan(release); o != nil && !o.settled {
		return o.arrivedAt
	}
	d := first(c.detached, func(d *detached) bool { return d.name == release && !c.hasPassed(d.until, 0) })
	if d == nil {
		return never
	}
	if g := c.grants.find(release); g.released || g.notFound {
		return never
	}
	return d.since
}

// exemptBackgroundHandedOver lets a client with slack close conn because a release in the background has timed out,
// although a write on conn has kept its frame from appearing in the trace.
//
// For example, a write blocks, and then a grant arrives for a caller who has left. The client queues the release of
// that orphan behind the write, starts the timer for its reply, and closes the connection when that fires. Without the
// exemption, justified-close would find nothing that has timed out. The exemption ends one slack after the write.
//
// Test trace: "passes by background-handed-over" in testdata/causes.txt.
func (c *client) exemptBackgroundHandedOver(conn *conn) bool {
	if !c.hasSlack() {
		return false
	}
	if !conn.writing && c.hasReacted(conn.idleAt) {
		return false // No write is in the way.
	}
	ofLane := first(c.orphans, func(o *orphan) bool { return c.mayTimeOutUnwritten(o.name, conn, c.laneTimeout()) })
	ofCall := first(c.detached, func(d *detached) bool { return c.mayTimeOutUnwritten(d.name, conn, c.queueLimit(0)) })
	return c.exempt("background-handed-over", ofLane != nil || ofCall != nil)
}

// mayTimeOutUnwritten reports whether a timer may have fired for a release in the background that waits behind the
// writes on conn. limit is the time that the client gives that release with all its tries.
func (c *client) mayTimeOutUnwritten(release name, conn *conn, limit trace.Time) bool {
	since := c.backgroundSince(release)
	if since == never || c.inFlight(release) {
		return false
	}

	// The timers for its write and its reply have started no earlier than the release, and than the writes in its way.
	timeout := min(orOneSecond(c.traits.ReplyTimeout), orOneSecond(c.traits.WriteTimeout))
	if c.mayHavePassed(later(since, conn.busyAt), timeout) {
		return true
	}
	// Only a client without KeepsWaiters closes a connection at the overall limit (see exemptTimedOutRelease).
	return !c.traits.KeepsWaiters && c.mayHavePassed(since, limit)
}

// exemptTimedOutRelease lets a client without KeepsWaiters close the connection of req, if that is a release in the
// background whose time may be up. The release of an orphan has the LaneTimeout. One that has outlived its call has the
// queue limit, counted from the first call of Release.
//
// For example, a caller cancels a sent release, and the client goes on with it. When its QueueTimeout is over, the
// client closes the connection to be rid of the request, as it would for an open call. Without the exemption,
// justified-close would find no cause, because the call has returned. The exemption ends with the request.
//
// Test trace: "passes by timed-out-release" in testdata/causes.txt.
func (c *client) exemptTimedOutRelease(req *request) bool {
	if c.traits.KeepsWaiters || !req.release || c.awaited(req) {
		return false
	}
	orphan, g := c.orphan(req.name), c.grants.find(req.name)
	ofLane := orphan != nil && c.mayHavePassed(orphan.arrivedAt, c.laneTimeout())
	ofCall := g != nil && g.releaseCalled && c.mayHavePassed(moment{reading: g.releaseCalledAt}, c.queueLimit(0))
	return c.exempt("timed-out-release", ofLane || ofCall)
}

// exemptJustSent lets a client with slack treat the request of call as still being written just after it was sent. At
// the deadline of such a call, even a client with KeepsWaiters may close the connection.
//
// For example, the write of an acquire ends 1 ms before its deadline. The client sees the deadline first, and closes
// the connection to end the write. Without the exemption, justified-close would require it to keep the connection for
// the reply. The exemption ends one slack after the call has reached its stage.
//
// Test trace: "passes by just-sent" in testdata/causes.txt.
func (c *client) exemptJustSent(call *call) bool {
	return c.exempt("just-sent", c.hasSlack() && !c.hasReacted(call.changedAt))
}

// exemptDroppedWaiter lets a client without KeepsWaiters close a connection when it delivers the reply to req, if the
// callers of req have left.
//
// For example, an acquire returns at its deadline, and the client forgets it. Its reply T then matches no waiter, so
// the client closes the connection, as the rule "unmatched" says. Without the exemption, justified-close would report
// that T is no reason to close it. The exemption ends with the step of the reply, or after one slack.
//
// Test trace: "passes by dropped-waiter" in testdata/causes.txt.
func (c *client) exemptDroppedWaiter(req *request) bool {
	return c.exempt("dropped-waiter", req.abandoned && !c.traits.KeepsWaiters)
}

// isDismissal reports whether m, the reply to a request, ends that request without a result: M (moved), E (error) or
// I (indeterminate). Only on wire 0.4 do such frames answer a single request.
func (m *mark) isDismissal() bool {
	return m.frame == wire.OpMoved || m.frame == wire.OpError || m.frame == wire.OpIndeterminate
}
