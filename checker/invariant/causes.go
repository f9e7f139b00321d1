package invariant

import (
	"math/bits"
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
	case c.allows(rule.JustifiedFailure, func() bool { return c.mayFail(e.Outcome, call) }):
	case exempt, c.exemptRacedLoss(e.Outcome, call), c.exemptEarlierRequest(e.Outcome, call):
		c.count(rule.JustifiedFailure, true)
	case call.stage == queued && !call.sent && c.refusedBy != 0:
		c.fail(rule.JustifiedFailure, call.called, "nobody has cancelled it, its time is not up, and only %d of %d "+
			"nodes have refused the secret since one last accepted it", bits.OnesCount8(c.refusedBy), c.knownNodes())
	case call.reserved && !call.written:
		c.fail(rule.JustifiedFailure, call.called, "nobody has cancelled it, its time is not up, and the client "+
			"reserves room for the first release of a grant that it holds")
	case call.stage == queued && !call.sent, call.lost && e.Outcome == trace.NotSent:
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
	case c.mayGiveUp(call), c.exemptFull(call), call.reply.isDismissal():
		return true
	case call.shared && outcome == trace.NotSent && !c.traits.FailsFast:
		// The call claims that its own request has not left, so what happens to that of another release is no cause.
		return c.exemptRefusedSecret()
	case call.lost, c.exemptUnread(call):
		return true
	case call.stage == queued:
		return c.exemptFailedWrite(outcome, call) || c.exemptRefusedSecret()
	case conn != nil:
		return conn.down || c.exemptDoomed(conn) || call.stage == answered && c.isWaitOver(call)
	}
	return false
}

// exemptFailedWrite applies to a call whose request was in a write that failed before its first byte. That leaves a
// doubt to a client that does not count its bytes. It ends when the request is written again.
func (c *client) exemptFailedWrite(outcome trace.Outcome, call *call) bool {
	return c.exempt("failed-write", call.conn != 0 && (c.traits.FailsFast || outcome.InDoubt()))
}

// exemptDoomed applies to the calls on a connection that the client must or may close. It may fail them first.
func (c *client) exemptDoomed(conn *conn) bool {
	return c.exempt("doomed-connection", conn.sawFatalFrame() || c.hasCause(conn))
}

// exemptRefusedSecret applies to the calls that wait for a connection after a node has refused the secret, or every
// node if the client declares trace.Traits.RetriesAuth. It ends when a node accepts the secret.
func (c *client) exemptRefusedSecret() bool {
	needed := 1
	if c.traits.RetriesAuth {
		needed = c.knownNodes()
	}
	return c.exempt("refused-secret", bits.OnesCount8(c.refusedBy) >= needed)
}

// knownNodes returns the number of nodes for which the client has an address.
func (c *client) knownNodes() int { return min(c.config.Nodes, len(c.config.Addrs)) }

// noteRefusalsKept applies when conn goes down. If the client has not read that its node accepts the secret, it still
// counts the refusals from before.
func (c *client) noteRefusalsKept(conn *conn, cutShort bool) {
	if conn.cleared != 0 && c.exemptUnreadFrame(cutShort, conn, conn.id, conn.clearedAt) {
		c.refusedBy |= conn.cleared
	}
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

// mayBeTurnedAway reports whether the client may not have taken call, because it is full or closed.
func (c *client) mayBeTurnedAway(call *call) bool {
	return call.atCapacity || c.closing && !c.wasTaken(call)
}

// mayHaveQueuedOut reports whether the time for which call waits for a connection, or is tried again, may be over.
func (c *client) mayHaveQueuedOut(call *call) bool {
	// A request under way has the timeout of its reply. That of a shared release may not be under way yet.
	if call.stage != queued && (!call.release || c.traits.FailsFast && !call.shared) {
		return false
	}
	start := call.start
	if c.exemptFirstTimer(call) {
		start.reading = min(start.reading, c.grants.find(call.name).givenUpAt)
	}
	return c.mayHavePassed(start, c.queueLimit(millis(call.wait)))
}

// isWaitOver reports whether call is an acquire that a client with trace.Traits.StrictWait may give up by now.
func (c *client) isWaitOver(call *call) bool {
	return c.traits.StrictWait && !call.release && c.mayHavePassed(call.start, c.queueLimit(millis(call.wait)))
}

// exemptFirstTimer applies to a later release of a grant, whose time may count from the first call of Release.
func (c *client) exemptFirstTimer(call *call) bool {
	return c.exempt("first-release-timer", call.shared)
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
	return c.exempt("earlier-request", c.exemptShared(call) && call.sentBefore && outcome.InDoubt())
}

// justified-close: A connection that is in use is closed only for a cause that the trace shows.

// checkClose applies when the client closes conn. If it does so in reaction to a harmless input, such as a matching
// reply, an L or the start of a valid frame, it has broken the rule for that input.
func (c *client) checkClose(conn *conn) {
	if !c.mustRead(conn) {
		return
	}
	carries := first(c.requests, func(req *request) bool { return req.conn == conn.id }) != nil
	if c.hasCause(conn) {
		c.excuse(rule.JustifiedClose, carries || c.userOf(conn) != nil) // An idle connection may be closed anyway.
		return
	}
	if c.closing {
		c.checkDrained()
		return
	}
	in := &c.input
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
	if c.exemptTorn(conn) || c.exemptRejecting(conn) || c.exemptRecentCause(conn) {
		return true
	}
	expired := first(c.requests, func(req *request) bool { return req.conn == conn.id && c.exemptTimedOutRelease(req) })
	return expired != nil || c.exemptStalled(conn) || c.exemptGivenUp(conn) || c.exemptBackgroundHandedOver(conn)
}

// exemptTorn applies to a connection on which a write has failed or was short. It is of no more use.
func (c *client) exemptTorn(conn *conn) bool { return c.exempt("torn-write", conn.torn) }

// exemptRejecting applies to a connection that has delivered an M, E or I for one request. It ends when the connection
// works again: a client that has sent it a new request and got the result has chosen to stay.
func (c *client) exemptRejecting(conn *conn) bool {
	return c.exempt("rejected-request", conn.rejecting)
}

// exemptStalled applies to a connection while the timeout of its handshake, a write, a reply or Close may have run
// out.
func (c *client) exemptStalled(conn *conn) bool {
	_, stalled := c.stalledTimeout(conn)
	return c.exempt("timed-out", stalled)
}

// exemptGivenUp applies to a connection that the client may close to be rid of the request of an open call.
func (c *client) exemptGivenUp(conn *conn) bool {
	return c.exempt("given-up-call", first(c.calls, func(call *call) bool { return c.givesCause(call, conn) }) != nil)
}

// exemptCutShort applies to a connection that goes down while the client may not have read all that it has delivered.
// The client may have closed it for another cause first, or with slack may have learned of its end from a write. It
// covers only what was delivered in this step, or within the slack (see exemptUnread and exemptUnreadFrame).
func (c *client) exemptCutShort(conn *conn) bool {
	if !c.hasSlack() && c.input.conn != conn.id {
		return false
	}
	closedFirst := c.hasCause(conn) || c.waitOverOn(conn) != nil
	return c.exempt("cut-short", closedFirst || c.hasSlack() && c.event.Kind == trace.ConnEnded)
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

// closeExpiry is never unless the client may have a release to take to another node.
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

// stalledTimeout returns the timeout that may have run out on conn, and whether there is one.
func (c *client) stalledTimeout(conn *conn) (trace.Time, bool) {
	if c.mayHavePassed(c.handshakeExpiry(conn), 0) {
		_, timeout := c.handshakeTimer(conn)
		return timeout, true
	}
	if c.mayHavePassed(c.writeExpiry(conn), 0) {
		return c.traits.WriteTimeout, true
	}
	if c.mayHavePassed(c.closeExpiry(conn), 0) {
		return c.traits.CloseStall, true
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
	c.noteCause(conn, c.closeExpiry(conn))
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

// A detached is a release whose call has returned without a result. A client with slack may go on with it.
type detached struct {
	name
	since moment // the start of its call
	until moment
}

// noteDetached applies to a call that returns. A release without a result may go on until it has had the time for a
// last try. It takes up room only if it was cancelled, and the client declares that.
func (c *client) noteDetached(e *trace.Event, call *call) {
	if !call.release || isResult(e.Outcome, call) {
		return
	}
	t := c.traits
	span := atLeast(t.QueueTimeout) + atLeast(t.WriteTimeout) + atLeast(t.ReplyTimeout)
	if call.cancelled && t.DetachedRelease {
		c.addLeftover(true, span)
	}
	if c.hasSlack() && e.Outcome != trace.NotSent {
		c.detached = slices.DeleteFunc(c.detached, func(d detached) bool { return c.hasPassed(d.until, 0) })
		c.detached = append(c.detached, detached{name: call.name, since: call.start, until: c.now().add(span)})
	}
}

// backgroundSince returns since when the client may have been working on a release for no caller, or never.
func (c *client) backgroundSince(release name) moment {
	d := first(c.detached, func(d *detached) bool { return d.name == release && !c.hasPassed(d.until, 0) })
	switch o := c.orphan(release); {
	case o != nil && !o.settled:
		return o.arrivedAt
	case d != nil:
		g := c.grants.find(release)
		if !g.released && !g.notFound {
			return d.since
		}
	}
	return never
}

// exemptBackgroundHandedOver is exemptHandedOver for a release in the background: that of an orphan, or one that has
// outlived its call. While a write on conn holds its frame up, its timers may fire. They have started no earlier than
// the release and the writes in its way. It ends one slack after those writes.
func (c *client) exemptBackgroundHandedOver(conn *conn) bool {
	if !c.hasSlack() || !conn.writing && c.hasReacted(conn.idleAt) {
		return false
	}
	timeout := min(atLeast(c.traits.ReplyTimeout), atLeast(c.traits.WriteTimeout))
	timedOut := func(release name, limit trace.Time) bool {
		since := c.backgroundSince(release)
		if since == never || c.inFlight(release) {
			return false
		}
		return c.mayHavePassed(later(since, conn.busyAt), timeout) ||
			!c.traits.KeepsWaiters && c.mayHavePassed(since, limit)
	}
	ofLane := first(c.orphans, func(o *orphan) bool { return timedOut(o.name, c.laneTimeout()) })
	ofCall := first(c.detached, func(d *detached) bool { return timedOut(d.name, c.queueLimit(0)) })
	return c.exempt("background-handed-over", ofLane != nil || ofCall != nil)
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
