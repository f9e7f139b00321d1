package invariant

import (
	"slices"

	"ticketing/client/wire"
	"ticketing/model/rule"
	"ticketing/model/trace"
)

// This file has the rules that depend on whether a request was sent. A request is written once it is a part of a write
// that the client has started, and sent once the transport has accepted a byte of it. Only the end of the write tells
// the client whether a written request was sent.

// ends-sent: However a connection ends, every acquire sent on it without a reply becomes Indeterminate.
// close-proves-nothing: A closed socket is never taken as a release.

// checkEndsSent requires an acquire to return if its request was sent and will get no reply that the client reads,
// because its connection has gone down. It does nothing if that has not happened to call. checkOutcome then rejects
// an outcome that claims a result, or that nothing was sent.
func (c *client) checkEndsSent(call *call) {
	if !call.lost && !call.unread {
		return
	}
	if call.release {
		// A release need not return, because it may be sent again.
		c.count(rule.CloseProvesNothing, c.exemptTainted(call.tainted))
		return
	}
	// This is when a client would be tempted to send the acquire again, so it is an occasion of no-resend too.
	c.mustReturn(only(rule.EndsSent)|only(rule.NoResend), call)
}

// lossRule returns the rule that is broken if call claims a result although it has lost its connection.
func lossRule(call *call) rule.Invariant {
	if call.release {
		return rule.CloseProvesNothing
	}
	return rule.EndsSent
}

// no-resend: Once a byte of an acquire is on the wire, it is never sent again, on any connection.

// checkNoResend forbids the acquire frame in e if its owner, or another request of its call, may have been sent before.
// call is the open call that it belongs to, or nil.
func (c *client) checkNoResend(e *trace.Event, call *call) {
	switch owner := c.owner(e.Owner.N); {
	case call != nil && call.reply.frame == wire.OpBusy:
		c.fail(rule.Busy, call.reply, "the client retries after %v", call.reply)
	case owner != nil && owner.sent:
		c.fail(rule.NoResend, markOfKind(trace.FrameSent), "an acquire with this owner was sent before")
	case call != nil && call.mayBeSent():
		c.fail(rule.NoResend, markOfKind(trace.FrameWritten),
			"an earlier request of this call may have reached the server")
	}
}

// mayBeSent reports whether a request of call was sent, or is in a write that may yet send it.
func (call *call) mayBeSent() bool { return call.sent || call.stage == writing }

// not-sent: A request of which provably no byte reached the wire is not Indeterminate, and only such a one is NotSent.

// checkNotSent verifies the claim of call, which returns, that its request was not sent. If the request is still being
// written, the verdict is left to checkNotWithdrawn.
func (c *client) checkNotSent(call *call) {
	exempt := c.exemptOthersRequest(call)
	c.count(rule.NotSent, exempt)
	switch {
	case exempt:
	case call.sent:
		c.failWasSent(call)
	case call.stage == writing:
		c.request(call.conn, call.name).withdrawn = true
	}
}

// failWasSent reports that call has returned as not sent although it was, under the most specific rule.
func (c *client) failWasSent(call *call) {
	const sent = "the transport has accepted a byte of its request"
	switch {
	case call.shared:
		// The request may have been written for another caller, so a cancel of this one need not be what went wrong.
		c.fail(rule.NotSent, markOfKind(trace.FrameSent),
			"the transport has accepted a byte of a release of its grant, and that request is this call's too")
	case call.cancelled:
		c.fail(rule.Cancel, markOfKind(trace.FrameSent), sent)
	case call.lost && !call.release:
		c.fail(rule.EndsSent, markOfKind(trace.FrameSent), sent)
	default:
		c.fail(rule.NotSent, markOfKind(trace.FrameSent), sent)
	}
}

// exemptOthersRequest lets a shared release return NotSent although a request for its grant was sent, as long as that
// request can belong to someone else, or the client may have refused this call right away.
//
// For example, the release of one caller awaits its reply. A second caller releases the same grant, and cancels before
// the client has written a request for it. Without the exemption, not-sent would hold the first request against the
// second call. The exemption ends when nobody else is left to own the request: if both callers return NotSent, then the
// later of them is reported.
//
// Test trace: "passes by others-request" in testdata/sending.txt.
func (c *client) exemptOthersRequest(disowning *call) bool {
	if !c.exemptShared(disowning) {
		return false
	}
	g := c.grants.find(disowning.name)
	ofLane, ofReturnedCall := g.orphaned, g.concluded
	ofOpenCall := first(c.calls, func(call *call) bool {
		return call != disowning && call.name == disowning.name && call.written
	}) != nil
	ofOther := ofLane || ofReturnedCall || ofOpenCall
	return c.exempt("others-request", ofOther || c.mayBeTurnedAway(disowning))
}

// checkNotGranted verifies the outcome Refused or Expired in e. Those claim only that the acquire is not granted, which
// the client can know in two ways: the server has denied it with T or B, or it was not sent.
func (c *client) checkNotGranted(e *trace.Event, call *call) {
	denied := call.reply.frame == wire.OpTimedOut || call.reply.frame == wire.OpBusy
	reactsToFrame := call.sent && c.input.kind == trace.ReplyRead
	switch {
	case denied:
		c.checkReplyUsed(call)
	case call.stage == answered, reactsToFrame:
		// The client seems to have taken some other frame for a denial, and checkMatch blames the rule for that frame.
		c.checkMatch(e, call)
	default:
		c.checkNotSent(call)
	}
}

// checkNotWithdrawn reports req, which has turned out to be sent, if its caller was told that it was not.
func (c *client) checkNotWithdrawn(req *request) {
	if req.withdrawn {
		c.fail(rule.NotSent, markOfKind(trace.OutcomeReached), "its call has ended as if it had not been sent")
	}
}

// checkMaybeSent verifies the outcome Indeterminate in e: the client must be unable to rule out that the request of
// call was sent. If the request may still be in a buffer of the client, the verdict is left to checkDoubts.
func (c *client) checkMaybeSent(e *trace.Event, call *call) {
	switch {
	case call.mayBeSent():
		// The outcome is right.
	case c.exemptSharedDoubt(call),
		c.exemptDetachedRelease(call),
		c.exemptUnreadRejection(call),
		c.exemptOwnTransport(call),
		c.exemptUnseenWrite(call):
		c.count(rule.NotSent, true)
	case c.exemptInTransport():
		c.doubts = append(c.doubts, doubt{name: call.name, since: c.now(), outcome: markOf(e), called: call.called})
	case call.wasRejected():
		c.fail(rule.NotSent, call.reply, "%v says that its request was not executed, and no other was sent", call.reply)
	default:
		c.fail(rule.NotSent, call.called, "no byte of its request was sent")
	}
}

// A doubt is a call that has returned Indeterminate without a sent request, and whose verdict is open. Its request may
// have been waiting in a buffer of the client (see exemptInTransport). The doubt is borne out if the request appears
// later, or if a connection goes down that may have held it. Otherwise it is a violation.
type doubt struct {
	name
	since           moment // when the call returned
	outcome, called mark
}

// noteDoubtWritten ends the doubt that req bears out, if there is one, by turning up after its call has returned.
func (c *client) noteDoubtWritten(req *request) {
	d := first(c.doubts, func(d *doubt) bool {
		if d.name == req.name {
			return true
		}
		// The trace shows no owner for an acquire that was never written, so any acquire of the same key will do, if no
		// open call accounts for it.
		bothAcquires := !d.release && !req.release
		return bothAcquires && d.key == req.key && !c.awaited(req)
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

// checkDoubts reports the oldest doubt as a violation once no connection can be holding its request any more.
func (c *client) checkDoubts() {
	if len(c.doubts) == 0 || !c.hasReacted(c.doubts[0].since) {
		return
	}
	if first(c.conns, c.mayHoldUnseenRequest) != nil {
		return
	}

	d := c.doubts[0]
	e := c.eventOf(&d.outcome)
	e.Outcome = trace.Indeterminate // A mark does not keep the outcome.
	c.failOmission(rule.NotSent, e, d.called,
		"its request was not sent, and was not on its way either: the connections stay open, and do not carry it")
}

// mayHoldUnseenRequest reports whether conn is up, and the client may have passed a request to it that the trace has
// yet to show.
func (c *client) mayHoldUnseenRequest(conn *conn) bool {
	if conn.down || !c.isCarrier(conn) {
		return false
	}
	if conn.torn || conn.sawFatalFrame() {
		return true // It need not write any more, and may take the request with it when it goes down.
	}
	flushed := conn.greeted && !conn.writing && c.hasReacted(conn.idleAt)
	return !flushed
}

// An unwritten is an acquire that has returned before its frame appeared. If a frame appears that belongs to no open
// call, checkAcquireWithoutCall looks for its call among these.
type unwritten struct {
	key            int32
	lease          trace.Time
	mayStillAppear bool // its outcome allows the frame to be written later
}

// unwrittenMax bounds how many unwritten acquires are remembered. The frame of an older one is reported as a violation
// of "terms", unless exemptForgottenCall applies.
const unwrittenMax = 64

// noteUnwritten remembers call, which returns in e, if it is an acquire whose frame the client might write after all.
func (c *client) noteUnwritten(e *trace.Event, call *call) {
	if !call.isAcquire() || call.stage != queued {
		return
	}
	// An acquire that was sent is queued again if it has lost its connection. It has had its one frame, but after a
	// violation a second frame of it must not be blamed on other rules.
	if call.sent && !call.tainted {
		return
	}

	if len(c.unwritten) == unwrittenMax {
		c.forgetOlderUnwritten()
	}
	c.unwritten = append(c.unwritten, unwritten{
		key:            call.key,
		lease:          ceilSeconds(call.lease),
		mayStillAppear: c.exemptTainted(call.tainted) || c.exemptBufferedFrame(e.Outcome),
	})
}

// forgetOlderUnwritten forgets the older half of the unwritten acquires, and keeps only a count of the frames that may
// still appear for them.
func (c *client) forgetOlderUnwritten() {
	for _, u := range c.unwritten[:unwrittenMax/2] {
		if u.mayStillAppear {
			c.forgotten++
		}
	}
	c.unwritten = slices.Delete(c.unwritten, 0, unwrittenMax/2)
}

// takeUnwritten returns and forgets the latest unwritten acquire with the key and the lease of the frame in e.
func (c *client) takeUnwritten(e *trace.Event) (_ unwritten, ok bool) {
	for i, u := range slices.Backward(c.unwritten) {
		if u.key == int32(e.Key) && u.lease == millis(e.Lease) {
			c.unwritten = slices.Delete(c.unwritten, i, i+1)
			return u, true
		}
	}
	return unwritten{}, false
}

// exemptForgottenCall lets the client write an acquire that belongs to no known call, if the checker has forgotten a
// call whose frame may still appear.
//
// For example, 65 acquires return Failed while the client has no connection, which is more than unwrittenMax. The
// client then connects, and writes the frame of the first. Without the exemption, the guarantee "terms" would report
// that no caller has asked for it. The exemption ends when each such call has had one frame: checkAcquireWithoutCall
// counts client.forgotten down.
//
// Test trace: "passes by forgotten-call" in testdata/sending.txt.
func (c *client) exemptForgottenCall() bool { return c.exempt("forgotten-call", c.forgotten > 0) }

// exemptSharedDoubt lets a shared release return Indeterminate without a request of its own, once any request for its
// grant was written.
//
// For example, the request of a release is lost with its connection. A second caller releases the same grant and
// cancels, and the client tells it that the lock may have been freed. Without the exemption, not-sent would report that
// nothing was sent for the second call. The exemption ends with the call.
//
// Test trace: "passes by shared-doubt" in testdata/sending.txt.
func (c *client) exemptSharedDoubt(call *call) bool {
	return c.exempt("shared-doubt", call.shared && c.grants.find(call.name).written)
}

// exemptUnreadRejection lets a call return Indeterminate although an M or E has said that its request was not executed,
// if the client may not have read that reply.
//
// For example, a node answers an acquire with E no_leader on wire 0.4. A client with slack gives the call up 5 ms
// later, and knows only that it has sent it. Without the exemption, not-sent would require NotSent. The exemption ends
// when the client has had the time to read the reply, or with the call if the connection went down before that.
//
// Test trace: "passes by unread-rejection" in testdata/sending.txt.
func (c *client) exemptUnreadRejection(call *call) bool {
	unread := call.unread || !c.hadTimeToRead(c.conn(call.conn), call.changedAt)
	return c.exempt("unread-rejection", call.wasRejected() && unread)
}

// exemptOwnTransport lets a client with slack return Indeterminate for a request whose write has failed before its
// first byte. Such a client has threads and buffers of its own between its calls and the writes that the trace shows,
// so it may have no proof that nothing left. call must be neither sent nor being written.
//
// For example, the client passes an acquire to the thread that writes. The write fails, and all that the call learns is
// that its connection is gone. Without the exemption, not-sent would require NotSent. The exemption ends when the
// request is written again, or with the call.
//
// Test trace: "passes by own-transport" in testdata/sending.txt.
func (c *client) exemptOwnTransport(call *call) bool {
	// The call was in a write and does not count as sent, so either that write failed or the request was rejected.
	writeFailed := call.conn != 0 && !call.wasRejected()
	return c.exempt("own-transport", c.hasSlack() && writeFailed)
}

// exemptUnseenWrite lets a client with slack return Indeterminate for a request that the trace never showed, if a
// connection has gone down to which the client may have passed it.
//
// For example, the client passes an acquire to the thread that writes, and the connection ends before the write begins.
// Without the exemption, not-sent would require NotSent. For an acquire the exemption ends one slack after the
// connection. A release may be tried again, so it keeps the exemption until it returns, and passes it on to any release
// of the same grant that is called meanwhile.
//
// Test trace: "passes by unseen-write" in testdata/sending.txt.
func (c *client) exemptUnseenWrite(call *call) bool {
	if !c.hasSlack() {
		return false
	}
	ending := first(c.conns, func(conn *conn) bool { return conn.down && c.isCarrier(conn) })
	justLost := ending != nil || !c.hasReacted(c.carrierLostAt)
	lostDuringRelease := call.release && c.mayNoticeAfter(c.carrierLostAt, call.firstStart)
	return c.exempt("unseen-write", justLost || lostDuringRelease)
}

// exemptInTransport lets a client with slack return Indeterminate for a request that the trace has not shown yet, if
// the request may be in the buffer of a connection, from which the client cannot take it back.
//
// For example, a write blocks, and the client queues an acquire behind it. The deadline of the acquire passes, and its
// frame appears only when the write has ended. Without the exemption, not-sent would require NotSent at the deadline.
// The exemption ends when every connection is idle: by then the frame must have appeared, unless a connection went down
// first (see checkDoubts).
//
// Test trace: "passes by in-transport" in testdata/sending.txt.
func (c *client) exemptInTransport() bool {
	return c.exempt("in-transport", c.hasSlack() && first(c.conns, c.isCarrier) != nil)
}

// exemptBufferedFrame lets the client write the frame of an acquire after the call has returned, if the outcome left
// open whether it was sent. The frame may be in a buffer from which the client cannot take it back. After Cancelled
// that is believed only if a write is in its way, because a cancel has to withdraw an unsent request.
//
// For example, an acquire returns Failed while the client has no connection. The client then connects, and writes what
// it has buffered. Without the exemption, not-sent would report a frame whose call has ended as if it had not been
// sent. The exemption ends with that one frame.
//
// Test trace: "passes by buffered-frame" in testdata/sending.txt.
func (c *client) exemptBufferedFrame(outcome trace.Outcome) bool {
	mayBeBuffered := outcome.InDoubt()
	if outcome == trace.Cancelled {
		mayBeBuffered = first(c.conns, func(conn *conn) bool { return conn.writing }) != nil
	}
	return c.exempt("buffered-frame", mayBeBuffered)
}

// cancel: A cancel before the first byte withdraws a request. A later one makes it Indeterminate and closes the
// connection.

// checkCancel requires call to return if it is cancelled. If its request awaits a reply, it also requires the client to
// close the connection, which is the only way to take a request back.
func (c *client) checkCancel(call *call) {
	switch {
	case !call.cancelled:
		return
	case call.stage == writing:
		return // The outcome depends on whether the write sends the request. This is called again when that is known.
	case call.stage == answered:
		return // The reply already requires the call to return.
	}
	if c.countOnceIfExempt(&call.counted, rule.Cancel, c.exemptDoneRelease(call)) {
		return
	}
	c.mustReturn(only(rule.Cancel), call)
	if call.stage != awaiting {
		return
	}

	// The request of a release may go on, for another caller or in the background.
	if c.exemptShared(call) || c.exemptDetachedRelease(call) {
		c.count(rule.Cancel, true)
		return
	}
	cancel := cancellation{request: call.name, op: call.op, deadline: call.deadline}
	c.impose(obligation{rules: only(rule.Cancel), conn: call.conn, cancel: cancel})
}

// checkWasCancelled verifies the outcome Cancelled of call.
func (c *client) checkWasCancelled(call *call) {
	if !call.cancelled {
		c.fail(rule.Cancel, call.called, "nobody has cancelled it")
	}
}

// isExemptFromCancelClose reports whether o, an obligation to close a connection, stems from a cancel and has become
// exempt since: something else may have ended the call first, or another call needs its request.
func (c *client) isExemptFromCancelClose(o *obligation) bool {
	if o.rules != only(rule.Cancel) {
		return false
	}
	overtaken := c.exemptReplyFirst(o) || c.exemptDeadlineFirst(o) || c.exemptCloseFirst(o)
	return overtaken || c.exemptJoinedRelease(o)
}

// exemptDetachedRelease lifts the rule "cancel" for a release, if the client declares DetachedRelease. The connection
// may stay open, and the call may go on, or return Indeterminate even though its request is yet to be sent.
//
// For example, a caller cancels a release that awaits its reply. The client returns Indeterminate, and keeps the
// connection so that the lock is still freed. Without the exemption, the rule would require it to close the connection.
// The exemption ends with the call, which keeps the limits of any other release.
//
// Test trace: "passes by detached-release" in testdata/sending.txt.
func (c *client) exemptDetachedRelease(call *call) bool {
	return c.exempt("detached-release", call.release && call.cancelled && c.traits.DetachedRelease)
}

// exemptDeadlineFirst lifts o, the obligation to close the connection of a cancelled acquire, if the deadline of that
// acquire came before the client had to act on the cancel. After a deadline, the connection may stay open.
//
// For example, a sent acquire is cancelled at the moment of its deadline. The client sees the deadline first, returns
// Indeterminate, and keeps the waiter for the late reply. Without the exemption, the rule "cancel" would report that
// the connection stays open. The exemption does not cover a deadline that comes more than one slack after the cancel.
//
// Test trace: "passes by deadline-first" in testdata/sending.txt.
func (c *client) exemptDeadlineFirst(o *obligation) bool {
	// This may run long after the client had to act, so the deadline must have passed at least that long ago.
	mustActBy := o.since.running + c.traits.Slack + resolution
	overdueFor := max(0, c.running-mustActBy)
	return c.exempt("deadline-first", c.mayHavePassed(o.cancel.deadline, overdueFor))
}

// exemptCloseFirst lifts o, the obligation to close the connection of a cancelled acquire, if a client with slack may
// have seen Close before the cancel.
//
// For example, Close is called while an acquire awaits its reply, and the acquire is cancelled 5 ms later. A client
// that drains has ended the call for Close, and keeps the connection so that it can release a late grant. Without the
// exemption, the rule "cancel" would report that the connection stays open. The exemption does not cover a Close that
// comes more than one slack after the cancel.
//
// Test trace: "passes by close-first" in testdata/sending.txt.
func (c *client) exemptCloseFirst(o *obligation) bool {
	closedFirst := c.closing && c.closeCalledAt.running <= o.since.running+c.traits.Slack
	return c.exempt("close-first", c.hasSlack() && closedFirst && !o.cancel.request.release)
}

// exemptReplyFirst lifts o, the obligation to close the connection of a cancelled request, if that request has got its
// reply meanwhile. There is nothing left to take back.
//
// For example, a sent acquire is cancelled, and its reply T arrives right afterwards. A client with slack sees T first,
// and returns TimedOut. Without the exemption, the rule "cancel" would report that the connection stays open. The
// exemption does not cover a reply that comes after o is overdue.
//
// Test trace: "passes by reply-first" in testdata/sending.txt.
func (c *client) exemptReplyFirst(o *obligation) bool {
	req := c.request(o.conn, o.cancel.request)
	// A release that was written after the cancel has the same name, but is another request.
	gone := req == nil || req.writtenAt.steps > o.since.steps
	return c.exempt("reply-first", gone)
}

// exemptJoinedRelease lifts o, the obligation to close the connection of a cancelled release, if another call may be
// waiting for the same request.
//
// For example, a caller cancels a sent release, and a second caller releases the same grant right afterwards. A client
// with slack lets the second call join the request before it sees the cancel. Without the exemption, the rule "cancel"
// would report that the connection stays open. The exemption does not cover a call that is made after o is overdue, or
// that has returned by then.
//
// Test trace: "passes by joined-release" in testdata/sending.txt.
func (c *client) exemptJoinedRelease(o *obligation) bool {
	other := first(c.calls, func(call *call) bool {
		// Once the cancelled call has returned, a later call can have the same ID.
		isCancelledCall := call.op == o.cancel.op && call.start.steps <= o.since.steps
		return call.name == o.cancel.request && !isCancelledCall
	})
	return c.exempt("joined-release", o.cancel.request.release && other != nil)
}

// exemptWriteInDoubt lifts o, the obligation to return the cancelled call, if a write has come in between. Either the
// call has changed its stage since the cancel, or one of several requests for its grant is still being written.
//
// For example, a queued acquire is cancelled, but a client with slack starts to write it before it sees the cancel.
// Only the end of that write tells the outcome. Without the exemption, the rule "cancel" would report that the call
// does not return. The exemption ends with the write of the call's request, when checkCancel imposes a new obligation.
//
// Test trace: "passes by write-in-doubt" in testdata/sending.txt.
func (c *client) exemptWriteInDoubt(call *call, o *obligation) bool {
	changedSinceCancel := call.changedAt.steps > o.since.steps
	beingWritten := first(c.requests, func(req *request) bool { return req.name == call.name && !req.sent })
	return c.exempt("write-in-doubt", changedSinceCancel || beingWritten != nil)
}

// exemptSharedWrite lets a shared release do nothing while a write is still pending on a connection that is down. It
// need not be written, nor return after a cancel, a reply or a limit. The call may have joined a request in that write,
// and then learns only at its end what was sent.
//
// For example, the write of a release blocks, and the client closes the connection. A second caller releases the same
// grant, and waits with the first for the end of the write, although a new connection is idle. Without the exemption,
// the guarantee "prompt" would require a request for the second call. The exemption ends with the write.
//
// Test trace: "passes by shared-write" in testdata/limits.txt.
func (c *client) exemptSharedWrite(call *call) bool {
	pending := first(c.conns, func(conn *conn) bool { return conn.down && conn.writing })
	return c.exempt("shared-write", call.shared && pending != nil)
}
