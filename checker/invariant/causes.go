package invariant

import (
	"slices"

	"ticketing/client/wire"
	"ticketing/model/rule"
	"ticketing/model/trace"
)

// justified-failure: A call ends without a result only for a cause that the trace shows.

func (c *client) checkJustified(e *trace.Event, call *call) {
	exempt := c.exemptTainted(call.tainted)
	switch {
	case isResult(e.Outcome, call):
		c.count(rule.JustifiedFailure, exempt || c.mayGiveUp(call))
	case c.mayFail(e.Outcome, call):
	case exempt, c.exemptRacedLoss(e.Outcome, call), c.exemptEarlierRequest(e.Outcome, call):
		c.count(rule.JustifiedFailure, true)
	case call.stage == queued && !call.sent:
		c.fail(rule.JustifiedFailure, call.called, "nobody has cancelled it, the client has room for it, and only %s "+
			"have passed of the %s for which it waits for a connection", trace.Span(c.highest-call.start.reading),
			trace.Span(c.queueLimit(millis(call.wait))))
	case call.stage == answered:
		c.fail(rule.JustifiedFailure, call.reply, "that ignores %v, and nothing has gone wrong", call.reply)
	default:
		c.fail(rule.JustifiedFailure, some(trace.FrameWritten),
			"nobody has cancelled it, its connection works, and its reply is not overdue")
	}
}

// isResult reports whether an outcome claims to pass on a reply. checkMatch sees to it that this is true.
func isResult(outcome trace.Outcome, call *call) bool {
	if outcome == trace.Expired || outcome == trace.Refused {
		return call.stage == answered
	}
	return outcome != trace.NotSent && !outcome.InDoubt()
}

// mayFail reports whether call has a cause to end with an outcome that is no result.
func (c *client) mayFail(outcome trace.Outcome, call *call) bool {
	switch conn := c.conn(call.conn); {
	case c.mayGiveUp(call), call.atCapacity, call.lost, call.unread, call.reply.isDismissal():
		return true
	case call.stage == queued:
		// A write that failed leaves a doubt to a client that does not count its bytes.
		failedWrite := call.conn != 0 && (c.traits.FailsFast || outcome.InDoubt())
		return failedWrite || c.secretRefused
	case conn != nil:
		return conn.down || conn.sawFatalFrame() || c.hasCause(conn) || call.stage == answered && c.isWaitOver(call)
	}
	return false
}

// mayGiveUp reports whether call has a cause to end that does not depend on its connection.
func (c *client) mayGiveUp(call *call) bool {
	return call.cancelled || c.isEndedByClose(call) || c.mayHavePassed(call.deadline, 0) || c.mayHaveQueuedOut(call) ||
		c.mayHavePassed(call.replyDue, atLeast(c.traits.ReplyTimeout)) || c.exemptTimedFromCall(call)
}

// isEndedByClose reports whether Close may end call. A client that drains goes on with the releases that it has taken.
func (c *client) isEndedByClose(call *call) bool {
	return c.closing && !(call.release && c.wasTaken(call) && c.isDraining())
}

// wasTaken reports whether the client has surely seen call before Close.
func (c *client) wasTaken(call *call) bool {
	return call.start.running+c.traits.Slack < c.closedAt.running
}

// mayHaveQueuedOut reports whether the time for which call waits for a connection, or is tried again, may be over.
func (c *client) mayHaveQueuedOut(call *call) bool {
	if call.stage != queued && (!call.release || c.traits.FailsFast) {
		return false // a request under way has the timeout of its reply
	}
	start := call.start
	if c.exemptShared(call) {
		start.reading = min(start.reading, c.grants.find(call.name).givenUpAt)
	}
	return c.mayHavePassed(start, c.queueLimit(millis(call.wait)))
}

// isWaitOver reports whether call is an acquire that a client with trace.Traits.StrictWait may give up by now.
func (c *client) isWaitOver(call *call) bool {
	return c.traits.StrictWait && !call.release && c.mayHavePassed(call.start, c.queueLimit(millis(call.wait)))
}

// noteLoad notes whether the client had room for a new call. With slack, that call may overtake other recent ones.
func (c *client) noteLoad(newest *call) {
	limit := c.traits.MaxAcquires
	if newest.release {
		limit = c.traits.MaxReleases
	}
	if limit == 0 || len(c.calls)+len(c.requests)+len(c.leftovers) <= limit {
		return
	}

	load := 0
	for _, l := range c.leftovers {
		if l.release == newest.release && c.exemptLeftover(l) {
			load++
		}
	}
	for i := range c.calls {
		if call := &c.calls[i]; call.release == newest.release && call.op != trace.CloseOp && call.stage == queued {
			load++
		}
	}
	load += c.underWay(newest.release)
	for i := range c.calls {
		if call := &c.calls[i]; load > limit && call.release == newest.release && !c.hasReacted(call.start) {
			call.atCapacity = true
		}
	}
}

// A leftover is work that the trace no longer shows, but that may still take up room in the client.
type leftover struct {
	release bool
	until   moment
}

func (c *client) addLeftover(release bool, span trace.Time) {
	c.leftovers = slices.DeleteFunc(c.leftovers, func(l leftover) bool { return c.hasPassed(l.until, 0) })
	c.leftovers = append(c.leftovers, leftover{release: release, until: c.now().add(span)})
}

// noteDetached applies to a call that returns. A cancelled release may go on until it has had the time for a last try.
func (c *client) noteDetached(call *call) {
	if t := c.traits; call.release && call.cancelled && t.DetachedRelease {
		c.addLeftover(true, atLeast(t.QueueTimeout)+atLeast(t.WriteTimeout)+atLeast(t.ReplyTimeout))
	}
}

// noteRequestEnded applies to a request that is answered or lost. A client with slack may not know that yet.
func (c *client) noteRequestEnded(req *request) {
	if req.abandoned && c.hasSlack() {
		c.addLeftover(req.release, 0)
	}
}

// noteReplyPassedOver applies to a call that returns. If it ends Indeterminate although its reply has come, a client
// with slack may not have read that reply yet, and still keep the waiter.
func (c *client) noteReplyPassedOver(e *trace.Event, call *call) {
	if e.Outcome == trace.Indeterminate && call.stage == answered && c.hasSlack() && c.traits.KeepsWaiters {
		c.addLeftover(call.release, 0)
	}
}

// exemptLeftover lets l count toward the load of the client. It ends one slack after the time of l.
func (c *client) exemptLeftover(l leftover) bool {
	return c.exempt("leftover", !c.hasPassed(l.until, 0))
}

// underWay counts the releases, or the acquires, that have a request: those of open calls, and those whose caller has
// left.
func (c *client) underWay(release bool) (count int) {
	for i := range c.calls {
		if call := &c.calls[i]; call.release == release && call.stage != queued {
			count++
		}
	}
	for i := range c.requests {
		if req := &c.requests[i]; req.release == release && req.abandoned {
			count++
		}
	}
	return count
}

// exemptTimedFromCall applies to a call whose reply would be overdue if it had been written at once. A client without a
// QueueTimeout may have one timer for the whole call.
func (c *client) exemptTimedFromCall(call *call) bool {
	return c.exempt("timed-from-call", c.traits.QueueTimeout == 0 && c.mayBeOverdueFromCall(call))
}

func (c *client) mayBeOverdueFromCall(call *call) bool {
	return c.mayHavePassed(call.start, millis(call.wait)+atLeast(c.traits.ReplyTimeout))
}

// exemptRacedLoss applies to a call that a client with slack may have passed to a connection which has just failed,
// before the trace shows a frame. It ends one slack after that.
func (c *client) exemptRacedLoss(outcome trace.Outcome, call *call) bool {
	if !c.hasSlack() || call.stage != queued || !outcome.InDoubt() && !c.traits.FailsFast {
		return false
	}
	failing := first(c.conns, func(conn *conn) bool { return conn.down || conn.sawFatalFrame() || c.hasCause(conn) })
	return c.exempt("raced-loss", failing != nil || !c.hasReacted(later(c.lostAt, c.endedAt)))
}

// exemptEarlierRequest applies to a release of a grant that has had several requests. The call's own may be an earlier
// one, which is overdue or lost.
func (c *client) exemptEarlierRequest(outcome trace.Outcome, call *call) bool {
	return c.exempt("earlier-request", call.shared && call.sentBefore && outcome.InDoubt())
}

// justified-close: A connection that is in use is closed only for a cause that the trace shows.

// checkClose applies when the client closes conn. If it does so in reaction to a harmless input, such as a matching
// reply, an L or the start of a valid frame, it has broken the rule for that input.
func (c *client) checkClose(conn *conn) {
	if !c.mustRead(conn) || c.hasCause(conn) {
		return
	}
	if c.closing {
		c.checkDrained()
		return
	}
	in := &c.input
	carries := first(c.requests, func(req *request) bool { return req.conn == conn.id }) != nil
	onlyNotice := in.rule == rule.Notice && !in.settled

	if call := c.waitOverOn(conn); call != nil {
		if call.stage != answered {
			c.fail(rule.JustifiedClose, call.called, "the client gives up the %s as soon as its wait is over, which "+
				"leaves no time for the reply", c.callText(call))
		}
	} else if in.conn == conn.id && (carries || onlyNotice) {
		broken := in.rule
		if in.late {
			broken = rule.JustifiedClose // the rules for replies are about their calls
		}
		c.fail(broken, in.mark, "%v is no reason to close it, and nothing has timed out", in.mark)
	} else if call := c.userOf(conn); call != nil {
		f := newFailure(c.event, rule.JustifiedClose.String(), conn.dial.kind,
			"the "+c.callText(call)+" needs it, and nothing on it has failed, timed out or been cancelled")
		f.Call = call.op
		c.report(rule.JustifiedClose, f, conn.dial.step)
	}
}

// userOf returns a call that waits for a reply on a connection, or that has no other one to wait for, or nil.
func (c *client) userOf(closed *conn) *call {
	other := first(c.conns, func(conn *conn) bool { return conn != closed && !conn.down })
	return first(c.calls, func(call *call) bool {
		if call.needsRequest() {
			return other == nil && !c.traits.EveryNode && c.hasReacted(call.start)
		}
		return call.waitsFor(closed.id, call.name)
	})
}

// waitOverOn returns an acquire on conn whose strict wait is over, or nil.
func (c *client) waitOverOn(conn *conn) *call {
	if !c.traits.StrictWait {
		return nil
	}
	return first(c.calls, func(call *call) bool { return call.conn == conn.id && c.isWaitOver(call) })
}

// mustRead reports whether the client has to handle what conn delivers.
func (c *client) mustRead(conn *conn) bool {
	return !conn.down && !conn.sawFatalFrame() && !c.exemptTainted(conn.tainted) && !c.exemptClosing()
}

// hasCause reports whether the client has a cause to close conn, other than a fatal frame and Close.
func (c *client) hasCause(conn *conn) bool {
	if conn.torn || conn.rejecting || c.exemptRecentCause(conn) {
		return true
	}
	expired := first(c.requests, func(req *request) bool { return req.conn == conn.id && c.exemptTimedOutRelease(req) })
	_, stalled := c.stalledTimeout(conn)
	return stalled || expired != nil || first(c.calls, func(call *call) bool { return c.givesCause(call, conn) }) != nil
}

// mayCutShort reports whether the client may not have read all that conn has delivered, now that it goes down.
func (c *client) mayCutShort(conn *conn) bool {
	if !c.hasSlack() && c.input.conn != conn.id {
		return false
	}
	// A client with slack may learn of the end from a write.
	return c.hasCause(conn) || c.waitOverOn(conn) != nil || c.hasSlack() && c.event.Kind == trace.ConnEnded
}

// The following return the earliest moment at which the client may give up what is under way on a connection.

func (c *client) handshakeExpiry(conn *conn) moment {
	if conn.greeted {
		return never
	}
	start, timeout := c.handshakeTimer(conn)
	return start.add(atLeast(timeout))
}

func (c *client) writeExpiry(conn *conn) moment {
	if !conn.writing {
		return never
	}
	return conn.writeAt.add(atLeast(c.traits.WriteTimeout))
}

func (c *client) replyExpiry(conn *conn, req *request) moment {
	if req.isLeaderCheck() && !conn.greeted {
		return never // it is a part of the handshake
	}
	least, _ := c.replyTimeouts(req)
	return req.due.add(atLeast(least))
}

// stalledTimeout returns the timeout that may have run out on conn, and whether there is one.
func (c *client) stalledTimeout(conn *conn) (trace.Time, bool) {
	if c.mayHavePassed(c.handshakeExpiry(conn), 0) {
		_, timeout := c.handshakeTimer(conn)
		return timeout, true
	}
	if c.mayHavePassed(c.writeExpiry(conn), 0) {
		return c.traits.WriteTimeout, true
	}
	overdue := first(c.requests, func(req *request) bool {
		return req.conn == conn.id && (c.mayHavePassed(c.replyExpiry(conn, req), 0) || c.exemptForgedCheck(req))
	})
	return c.traits.ReplyTimeout, overdue != nil
}

// givesCause reports whether the client may close conn to be rid of the request of call.
func (c *client) givesCause(call *call, conn *conn) bool {
	switch {
	case call.stage == queued:
		return c.exemptHandedOver(call, conn)
	case call.conn != conn.id:
		return false
	case call.cancelled, c.exemptTimedFromCall(call):
		return true
	case call.release:
		return !c.traits.KeepsWaiters && c.mayHaveQueuedOut(call)
	case c.traits.KeepsWaiters && call.stage != writing && !c.exemptJustSent(call):
		return false
	}
	return c.mayHavePassed(call.deadline, 0)
}

// A pastCause is a cause to close a connection that has gone away, or would have been one from some moment on.
type pastCause struct {
	conn       trace.ConnID
	from, gone moment
}

// noteCause notes that the current event ends what is a cause to close conn from the given moment on.
func (c *client) noteCause(conn *conn, from moment) {
	c.pastCauses = slices.DeleteFunc(c.pastCauses, func(p pastCause) bool { return c.hasReacted(p.gone) })
	if from != never && (c.hasSlack() || c.mayHavePassed(from, 0)) {
		c.pastCauses = append(c.pastCauses, pastCause{conn: conn.id, from: from, gone: c.now()})
	}
}

// noteCauseOf applies to a call that returns.
func (c *client) noteCauseOf(call *call) {
	for i := range c.conns {
		if conn := &c.conns[i]; c.givesCause(call, conn) {
			c.noteCause(conn, c.now())
			conn.callerLeft = conn.callerLeft || c.leaves(call, conn)
		}
	}
}

// noteCauseOfReply applies to the reply to req. Unless there is a cause, that is an occasion to keep conn open.
func (c *client) noteCauseOfReply(conn *conn, req *request) {
	c.noteCause(conn, c.replyExpiry(conn, req))
	if c.exemptDroppedWaiter(req) {
		c.noteCause(conn, c.now())
	}
	c.count(rule.JustifiedClose, !c.mustRead(conn) || conn.rejecting || c.exemptRecentCause(conn))
}

// exemptRecentCause applies to a connection whose cause has just gone away, as when an overdue reply comes after all.
// The client may have decided before, or not have stopped its timer yet. It ends with the step, or after one slack.
func (c *client) exemptRecentCause(conn *conn) bool {
	recent := first(c.pastCauses, func(p *pastCause) bool {
		return p.conn == conn.id && !c.hasReacted(p.gone) && c.mayHavePassed(p.from, 0)
	})
	return c.exempt("recent-cause", recent != nil)
}

// exemptHandedOver applies to a connection while a client with slack gives up a call without a request. It may have
// passed the call to that connection before the trace shows a frame. If a write or a delay of the client holds the
// frame up, even the timers of its write and its reply may fire.
func (c *client) exemptHandedOver(call *call, conn *conn) bool {
	if !c.hasSlack() {
		return false
	}
	givenUp := call.cancelled || c.mayHavePassed(call.deadline, 0) || c.isWaitOver(call)
	heldUp := conn.writing || c.recentDelay() > resolution
	timedOut := c.mayBeOverdueFromCall(call) || c.mayHavePassed(call.start, atLeast(c.traits.WriteTimeout))
	return c.exempt("handed-over", givenUp || heldUp && timedOut)
}

// exemptTimedOutRelease applies to a release in the background whose time may be up: that of an orphan, or that of the
// call which began it. A client that keeps no waiters closes the connection to be rid of it, as it would for a call.
func (c *client) exemptTimedOutRelease(req *request) bool {
	if c.traits.KeepsWaiters || !req.release || c.awaited(req) {
		return false
	}
	orphan, g := c.orphan(req.name), c.grants.find(req.name)
	ofLane := orphan != nil && c.mayHavePassed(orphan.arrivedAt, c.laneTimeout())
	ofCall := g != nil && g.givenUp && c.mayHavePassed(moment{reading: g.givenUpAt}, c.queueLimit(0))
	return c.exempt("timed-out-release", ofLane || ofCall)
}

// exemptJustSent applies to a call whose write a client with slack may still take for unfinished.
func (c *client) exemptJustSent(call *call) bool {
	return c.exempt("just-sent", c.hasSlack() && !c.hasReacted(call.changedAt))
}

// exemptDroppedWaiter applies to the reply to a request whose caller has left. To a client that has dropped the waiter,
// it is unmatched.
func (c *client) exemptDroppedWaiter(req *request) bool {
	return c.exempt("dropped-waiter", req.abandoned && !c.traits.KeepsWaiters)
}

// isDismissal reports whether m is a reply that ends one request without a result, as only those of wire 0.4 do.
func (m *mark) isDismissal() bool {
	return m.frame == wire.OpMoved || m.frame == wire.OpError || m.frame == wire.OpIndeterminate
}
