package invariant

import (
	"slices"

	"ticketing/client/wire"
	"ticketing/model/rule"
	"ticketing/model/trace"
)

// ends-sent: However a connection ends, every acquire sent on it without a reply becomes Indeterminate.
// close-proves-nothing: A closed socket is never taken as a release.

// checkEndsSent applies to a call that may have just lost its connection. A release may be sent again. Any outcome but
// Indeterminate fails checkMatch or checkNotSent.
func (c *client) checkEndsSent(call *call) {
	switch {
	case !call.lost && !call.unread:
	case call.release:
		c.count(rule.CloseProvesNothing, c.exemptTainted(call.tainted))
	default:
		c.mustReturn(only(rule.EndsSent)|only(rule.NoResend), call)
	}
}

func lossRule(call *call) rule.Invariant {
	if call.release {
		return rule.CloseProvesNothing
	}
	return rule.EndsSent
}

// no-resend: Once a byte of an acquire is on the wire, it is never sent again, on any connection.

// checkNoResend checks the acquire frame in e. call is the open call that it belongs to, or nil.
func (c *client) checkNoResend(e *trace.Event, call *call) {
	switch owner := c.owner(e.Owner.N); {
	case call != nil && call.reply.frame == wire.OpBusy:
		c.fail(rule.Busy, call.reply, "the client retries after %v", call.reply)
	case owner != nil && owner.sent:
		c.fail(rule.NoResend, some(trace.FrameSent), "an acquire with this owner was sent before")
	case call == nil:
	case call.sent, call.stage == writing:
		c.fail(rule.NoResend, some(trace.FrameWritten), "an earlier request of this call may have reached the server")
	}
}

// not-sent: A request of which provably no byte reached the wire is not Indeterminate, and only such a one is NotSent.

func (c *client) checkNotSent(call *call) {
	exempt := c.exemptOthersRequest(call)
	c.count(rule.NotSent, exempt)

	const sent = "the transport has accepted a byte of its request"
	switch {
	case exempt:
	case call.sent && call.shared:
		c.fail(rule.NotSent, some(trace.FrameSent), "the transport has accepted a byte of a release of its grant, "+
			"and that request is this call's too")
	case call.sent && call.cancelled:
		c.fail(rule.Cancel, some(trace.FrameSent), sent)
	case call.sent && call.lost && !call.release:
		c.fail(rule.EndsSent, some(trace.FrameSent), sent)
	case call.sent:
		c.fail(rule.NotSent, some(trace.FrameSent), sent)
	case call.stage == writing:
		c.request(call.conn, call.name).withdrawn = true
	}
}

// exemptOthersRequest lets a shared release be NotSent although a request for its grant was sent, as long as that
// request can be another's: the lane's, that of a call which has returned, or that of a call which was open when it
// was written. So the callers cannot all disown it.
func (c *client) exemptOthersRequest(disowning *call) bool {
	if !c.exemptShared(disowning) {
		return false
	}
	g := c.grants.find(disowning.name)
	other := first(c.calls, func(call *call) bool {
		return call != disowning && call.name == disowning.name && call.written
	})
	ofOther := g.orphaned || g.concluded || other != nil
	return c.exempt("others-request", ofOther || c.mayBeTurnedAway(disowning))
}

// checkNotGranted requires grounds for the vague claim that an acquire is not granted: it was denied, or not sent.
func (c *client) checkNotGranted(e *trace.Event, call *call) {
	switch {
	case call.reply.frame == wire.OpTimedOut, call.reply.frame == wire.OpBusy:
		c.checkReplyUsed(call)
	case call.stage == answered, call.sent && c.input.kind == trace.ReplyRead:
		c.checkMatch(e, call) // blames the frame that the client has taken for a denial
	default:
		c.checkNotSent(call)
	}
}

// checkNotWithdrawn applies to a request that turns out to be sent.
func (c *client) checkNotWithdrawn(req *request) {
	if req.withdrawn {
		c.fail(rule.NotSent, some(trace.OutcomeReached), "its call has ended as if it had not been sent")
	}
}

// checkMaybeSent requires a doubt for the outcome Indeterminate in e.
func (c *client) checkMaybeSent(e *trace.Event, call *call) {
	switch {
	case call.sent, call.stage == writing:
	case c.exemptSharedDoubt(call), c.exemptDetached(call), c.exemptUnreadRejection(call),
		c.exemptOwnTransport(call), c.exemptUnseenWrite(call):
		c.count(rule.NotSent, true)
	case c.exemptInTransport():
		c.doubts = append(c.doubts, doubt{name: call.name, since: c.now(), outcome: markOf(e), called: call.called})
	case call.rejected():
		c.fail(rule.NotSent, call.reply, "%v says that its request was not executed, and no other was sent", call.reply)
	default:
		c.fail(rule.NotSent, call.called, "no byte of its request was sent")
	}
}

// A doubt is a call that has ended Indeterminate while its request may have been waiting in the client's transport.
type doubt struct {
	name
	since           moment
	outcome, called mark
}

// noteDoubtWritten ends a doubt that req bears out, by turning up after its call has returned.
func (c *client) noteDoubtWritten(req *request) {
	d := first(c.doubts, func(d *doubt) bool {
		return d.name == req.name || !d.release && !req.release && d.key == req.key && !c.awaited(req)
	})
	if d != nil {
		c.count(rule.NotSent, true)
		c.doubts = remove(c.doubts, d)
	}
}

// noteDoubtsLost ends all doubts if conn, which goes down, may take their requests with it.
func (c *client) noteDoubtsLost(conn *conn) {
	if c.isCarrier(conn) {
		for range c.doubts {
			c.count(rule.NotSent, true)
		}
		c.doubts = c.doubts[:0]
	}
}

// checkDoubts reports the oldest doubt once every connection has had the time to write what was passed to it.
func (c *client) checkDoubts() {
	if len(c.doubts) == 0 || !c.hasReacted(c.doubts[0].since) {
		return
	}
	busy := first(c.conns, func(conn *conn) bool {
		drained := conn.greeted && !conn.writing && c.hasReacted(conn.idleAt)
		return c.isCarrier(conn) && !conn.down && (!drained || conn.torn || conn.sawFatalFrame())
	})
	if busy != nil {
		return
	}

	d := c.doubts[0]
	e := c.eventOf(&d.outcome)
	e.Outcome = trace.Indeterminate
	c.omit(rule.NotSent, e, d.called,
		"its request was not sent, and was not on its way either: the connections stay open, and do not carry it")
}

// An unwritten is an acquire that has returned before its frame appeared.
type unwritten struct {
	key      int32
	lease    trace.Time
	maybeYet bool // its frame may still be written
}

// unwrittenMax bounds how many of them are remembered. A frame of an older one is reported as a violation of terms,
// unless exemptForgottenCall applies.
const unwrittenMax = 64

// noteUnwritten remembers an acquire that returns, if the trace has shown no request for it.
func (c *client) noteUnwritten(e *trace.Event, call *call) {
	if !call.isAcquire() || call.stage != queued || call.sent && !call.tainted {
		return
	}
	if len(c.unwritten) == unwrittenMax {
		for _, u := range c.unwritten[:unwrittenMax/2] {
			if u.maybeYet {
				c.forgotten++
			}
		}
		c.unwritten = slices.Delete(c.unwritten, 0, unwrittenMax/2)
	}
	maybeYet := c.exemptTainted(call.tainted) || c.exemptBuffered(e.Outcome)
	c.unwritten = append(c.unwritten, unwritten{key: call.key, lease: wholeSeconds(call.lease), maybeYet: maybeYet})
}

// takeUnwritten returns and forgets the latest such acquire that the frame in e can belong to.
func (c *client) takeUnwritten(e *trace.Event) (_ unwritten, ok bool) {
	for i, u := range slices.Backward(c.unwritten) {
		if u.key == int32(e.Key) && u.lease == millis(e.Lease) {
			c.unwritten = slices.Delete(c.unwritten, i, i+1)
			return u, true
		}
	}
	return unwritten{}, false
}

// exemptForgottenCall applies to an acquire frame that belongs to no known call, if the checker has forgotten a call
// whose frame may still be written. It allows one frame for each such call.
func (c *client) exemptForgottenCall() bool { return c.exempt("forgotten-call", c.forgotten > 0) }

// exemptSharedDoubt applies to a shared release after any request for its grant was written. It may report the doubt of
// that request as its own.
func (c *client) exemptSharedDoubt(call *call) bool {
	return c.exempt("shared-doubt", call.shared && c.grants.find(call.name).written)
}

// exemptUnreadRejection applies to a call whose request got an M or E, until the client has had the time to read that.
func (c *client) exemptUnreadRejection(call *call) bool {
	unread := call.unread || !c.hasRead(c.conn(call.conn), call.changedAt)
	return c.exempt("unread-rejection", call.rejected() && unread)
}

// exemptOwnTransport applies to a call whose request was in a write that failed before its first byte. A client with
// slack has a transport of its own between it and the trace, and so no proof of that.
func (c *client) exemptOwnTransport(call *call) bool {
	return c.exempt("own-transport", c.hasSlack() && call.conn != 0 && !call.rejected())
}

// exemptUnseenWrite applies to a call that a client with slack may have passed to a connection which went down before
// the trace showed a frame. For an acquire it ends one slack after that connection. A release may be tried again, and
// keeps the doubt until it returns. So does a second release that was called before then, and may have joined it.
func (c *client) exemptUnseenWrite(call *call) bool {
	if !c.hasSlack() {
		return false
	}
	ending := first(c.conns, func(conn *conn) bool { return conn.down && c.isCarrier(conn) })
	lostSinceCall := c.carrierLostAt.running+c.traits.Slack > call.firstStart.running
	return c.exempt("unseen-write", ending != nil || !c.hasReacted(c.carrierLostAt) || call.release && lostSinceCall)
}

// exemptInTransport applies to a call whose request a client with slack may have passed to a connection that is still
// up, into a buffer from which it cannot take it back. Then the frame must appear once the connection is idle, unless
// that goes down first (see checkDoubts).
func (c *client) exemptInTransport() bool {
	return c.exempt("in-transport", c.hasSlack() && first(c.conns, c.isCarrier) != nil)
}

// exemptBuffered applies to the one frame of an acquire whose outcome leaves open whether it was sent. That may be in a
// buffer from which the client cannot take it back. A cancel withdraws it, unless a write is in the way.
func (c *client) exemptBuffered(outcome trace.Outcome) bool {
	inDoubt := outcome.InDoubt()
	if outcome == trace.Cancelled {
		inDoubt = first(c.conns, func(conn *conn) bool { return conn.writing }) != nil
	}
	return c.exempt("buffered-frame", inDoubt)
}

// cancel: A cancel before the first byte withdraws a request. A later one makes it Indeterminate and closes the
// connection.

// checkCancel applies to a cancelled call as soon as it is known whether its request was sent.
func (c *client) checkCancel(call *call) {
	if !call.cancelled || call.stage == writing || call.stage == answered {
		return
	}
	if c.excuseOnce(&call.excused, rule.Cancel, c.exemptDoneRelease(call)) {
		return
	}
	c.mustReturn(only(rule.Cancel), call)
	if call.stage != awaiting {
		return
	}

	if c.exemptShared(call) || c.exemptDetached(call) {
		c.count(rule.Cancel, true)
	} else {
		cancel := cancellation{request: call.name, op: call.op, deadline: call.deadline}
		c.impose(obligation{rules: only(rule.Cancel), conn: call.conn, cancel: cancel})
	}
}

func (c *client) checkWasCancelled(call *call) {
	if !call.cancelled {
		c.fail(rule.Cancel, call.called, "nobody has cancelled it")
	}
}

// isExemptFromCancelClose reports whether o is the obligation to close after a cancel, and has become exempt since.
func (c *client) isExemptFromCancelClose(o *obligation) bool {
	if o.rules != only(rule.Cancel) {
		return false
	}
	overtaken := c.exemptReplyFirst(o) || c.exemptDeadlineFirst(o) || c.exemptCloseFirst(o)
	return overtaken || c.exemptJoined(o)
}

// exemptDetached applies to a cancelled release of a client whose releases go on in the background.
func (c *client) exemptDetached(call *call) bool {
	return c.exempt("detached-release", call.release && call.cancelled && c.traits.DetachedRelease)
}

// exemptDeadlineFirst applies to a cancelled acquire whose deadline has come before the client had to act on the
// cancel. It may notice the deadline first. The waiter may then stay, and with it the connection.
func (c *client) exemptDeadlineFirst(o *obligation) bool {
	// The check may run long after the client's slack was over, and the time since then does not count.
	overdueFor := max(0, c.running-o.since.running-c.traits.Slack-resolution)
	return c.exempt("deadline-first", c.mayHavePassed(o.cancel.deadline, overdueFor))
}

// exemptCloseFirst applies to a cancelled acquire if a client with slack may have seen Close first. That has ended the
// call, so the cancel comes too late, and a client that drains keeps the connection for the reply.
func (c *client) exemptCloseFirst(o *obligation) bool {
	closedFirst := c.closing && c.closedAt.running <= o.since.running+c.traits.Slack
	return c.exempt("close-first", c.hasSlack() && closedFirst && !o.cancel.request.release)
}

// exemptReplyFirst applies to a cancelled request whose reply the client may see before the cancel. A release
// that was written after the cancel is another request.
func (c *client) exemptReplyFirst(o *obligation) bool {
	req := c.request(o.conn, o.cancel.request)
	return c.exempt("reply-first", req == nil || req.writtenAt.steps > o.since.steps)
}

// exemptJoined applies to a release request that a call other than the cancelled one may be waiting for.
func (c *client) exemptJoined(o *obligation) bool {
	other := first(c.calls, func(call *call) bool {
		// Once the cancelled call has returned, a later call can have the same ID.
		return call.name == o.cancel.request && (call.op != o.cancel.op || call.start.steps > o.since.steps)
	})
	return c.exempt("joined-release", o.cancel.request.release && other != nil)
}

// exemptWriteInDoubt applies to a cancelled call whose request was written after all, or may be one of several that are
// being written. Only the end of that write tells its outcome, and imposes the obligation anew.
func (c *client) exemptWriteInDoubt(call *call, o *obligation) bool {
	unsent := first(c.requests, func(req *request) bool { return req.name == call.name && !req.sent })
	return c.exempt("write-in-doubt", call.changedAt.steps > o.since.steps || unsent != nil)
}

// exemptSharedWrite applies to a shared release while a closed connection has a write in flight. The call may have
// joined a request in that write, and then learns only at its end what was sent.
func (c *client) exemptSharedWrite(call *call) bool {
	closed := first(c.conns, func(conn *conn) bool { return conn.down && conn.writing })
	return c.exempt("shared-write", call.shared && closed != nil)
}
