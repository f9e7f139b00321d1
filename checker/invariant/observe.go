package invariant

import (
	"ticketing/client/wire"
	"ticketing/model/trace"
)

// This file says, for each event of a client, what is recorded and what is checked. A check that comes before the
// record sees the state before the event.

func (c *client) observe(e *trace.Event) {
	// The clock did show the reading from before a jump, and a client may have seen it when it started.
	if from := c.running; c.advance(e.Local - e.Jump) {
		c.checkOverdue()
		c.checkTryTime(from)
	}

	switch e.Kind {
	case trace.StepEnded:
		c.stepEnded(e)
	case trace.AcquireCalled, trace.ReleaseCalled:
		reserved := e.Kind == trace.ReleaseCalled && c.takeReservation(releaseOf(e))
		call := c.recordCall(e)
		call.reserved = reserved
		c.noteLoad(call)
		c.checkCancel(call) // its context may be done already
	case trace.CloseCalled:
		c.recordCall(e)
		c.closeBy = c.now().add(c.traits.CloseTimeout)
		clear(c.route.paced[:]) // the client may hurry, since its time is short
	case trace.CancelCalled:
		if call := c.call(e.Op); call != nil {
			call.cancelled = true
			c.checkCancel(call)
		}
	case trace.OutcomeReached:
		c.returned(e)
	case trace.DialStarted:
		c.noteDial()
		conn := c.recordDial(e)
		c.checkDial(conn)
		c.checkNotClosed(conn)
	case trace.ClientCrashed, trace.ClientStopped:
		c.countStallsLeft()
		c.copyFrom(&client{clock: c.clock})
	case trace.FaultInjected: // one that suspends the client
		c.resumes = c.highest + e.Pause
	case trace.TimerFired, trace.ClockJumped:
	default:
		if conn := c.conn(e.Conn); conn != nil {
			c.observeConn(e, conn)
		}
	}
}

func (c *client) observeConn(e *trace.Event, conn *conn) {
	switch e.Kind {
	case trace.ConnOpened:
		c.noteCause(conn, c.handshakeExpiry(conn))
		conn.open = true
		conn.openedAt = c.begun()
	case trace.FrameWritten:
		c.frameWritten(e, conn)
	case trace.WriteStarted:
		c.recordWrite(e, conn)
		conn.midFrame = len(e.Word) > 0
	case trace.FrameSent, trace.FrameUnsent:
		c.frameEnded(e, conn)
	case trace.WriteEnded:
		c.noteCause(conn, c.writeExpiry(conn))
		c.noteCause(conn, c.handshakeExpiry(conn))
		c.noteWriteEnd(conn)
		c.recordWriteEnd(e, conn)
	case trace.BytesReceived:
		c.recordInput(e)
		c.noteUnparsed(conn)
	case trace.ReplyRead:
		if !conn.down {
			c.delivered(e, conn)
		}
	case trace.ReadWhilePreempted:
		c.noteEarlyRead(conn)
	case trace.ConnClosed:
		if !conn.down {
			c.checkClose(conn)
			c.wentDown(conn)
		}
	case trace.ConnEnded:
		if !conn.down {
			c.wentDown(conn)
		}
		for i := range c.requests {
			if req := &c.requests[i]; req.conn == conn.id {
				c.noteRequestEnded(req)
			}
		}
		c.recordEnd(conn)
	}
}

// checkOverdue checks all that the client has to do in time, the most specific rules first.
func (c *client) checkOverdue() {
	c.checkReactions()
	c.checkStalls()
	c.checkShutdown()
	c.checkReturns()
	c.checkDialsForCalls()
}

// checkReactions checks what the client has to do within its slack.
func (c *client) checkReactions() {
	c.checkObligations()
	c.checkOrphans()
	c.checkPrompt()
	c.checkDoubts()
	c.checkRefusals()
	c.checkDetached()
}

func (c *client) stepEnded(e *trace.Event) {
	c.steps++
	c.wake = e.Timer
	c.input = input{}
	c.forgetStrays()
	c.noteRoom()
	if !c.hasSlack() {
		c.checkReactions()
	}
	c.noteDrained()
}

// runEnded checks a client that will never be woken again.
func (c *client) runEnded() {
	c.running += forever
	c.highest += forever
	c.checkReactions()
	c.countStallsLeft()
	c.checkStalls()
	c.checkShutdown()
	c.checkAllReturned()
}

func (c *client) returned(e *trace.Event) {
	call := c.call(e.Op)
	if !c.checkReturnsOnce(call) {
		return
	}
	c.meet(call.op, 0)

	if call.op == trace.CloseOp {
		c.checkCloseOutcome(e)
		c.closeReturned(call)
	} else {
		c.checkOutcome(e, call)
		c.checkCommitted(e, call)
		c.checkJustified(e, call)
		c.checkDetails(e, call)
		c.checkRecovers(e, call)
		c.noteCauseOf(call)
	}
	if e.Outcome == trace.Granted {
		c.checkReportedLease(e, call)
		c.checkValidity(e, call)
		c.checkGrantedBeforeClose(call)
		c.checkHolder(name{id: e.Token, key: call.key, release: true})
	} else {
		c.noteDeclined(e, call)
	}
	c.noteUnwritten(e, call)
	c.noteDetached(e, call)
	c.noteDoneRelease(call)
	c.noteReplyPassedOver(e, call)
	c.recordReturn(e, call)
}

// checkOutcome checks what an outcome claims about the request and its reply.
func (c *client) checkOutcome(e *trace.Event, call *call) {
	switch {
	case c.exemptTainted(call.tainted):
	case e.Outcome == trace.NotSent:
		c.checkNotSent(call)
	case e.Outcome == trace.Indeterminate:
		c.checkReplyUsed(call)
		c.checkRejectionUsed(call)
		c.checkMaybeSent(e, call)
	case e.Outcome == trace.Failed:
		c.checkReplyUsed(call)
	case e.Outcome == trace.Cancelled:
		c.checkWasCancelled(call)
	case e.Outcome == trace.Refused, e.Outcome == trace.Expired && !c.hasReplyFor(e, call):
		c.checkNotGranted(e, call)
	default:
		c.checkMatch(e, call)
	}
}

func (c *client) frameWritten(e *trace.Event, conn *conn) {
	switch {
	case e.Frame == wire.OpNone:
		c.checkMalformedWrite(e, conn)
	case e.Frame == wire.OpRelease:
		c.checkTokenKnown(nameOf(e))
		c.noteForeignKey(nameOf(e))
		c.checkSentAgain(c.call(e.Op))
		c.countPrompt(c.call(e.Op), conn)
		req := c.recordRequest(e, nil)
		c.checkNotHeld(req)
		c.checkOrphanWritten(req)
		c.noteDoubtWritten(req)
		c.noteStrayClaimed(req)
	case e.Frame == wire.OpAcquire:
		call := c.call(e.Op)
		c.checkNoResend(e, call)
		c.checkSentAgain(call)
		c.checkRefusedUnwritten(call)
		c.checkNotDone(call)
		withdrawn := c.checkTerms(e, call)
		c.countPrompt(call, conn)
		c.noteOvertaken(call)
		req := c.recordRequest(e, call)
		req.withdrawn = withdrawn
		c.noteDoubtWritten(req)
		c.noteStrayClaimed(req)
	}
	if conn.used && !e.LeaderCheck {
		c.noteLeaderReached(conn)
	}
}

// frameEnded handles the news of whether a frame was sent.
func (c *client) frameEnded(e *trace.Event, conn *conn) {
	what := nameOf(e)
	req := first(c.requests, func(req *request) bool { return req.name == what && req.conn == conn.id && !req.sent })
	if req == nil {
		return // it is no request, or has its reply already
	}
	sent := e.Kind == trace.FrameSent
	if sent {
		c.wasSent(req)
	} else {
		c.requests = remove(c.requests, req)
	}

	for i := range c.calls {
		if call := &c.calls[i]; call.waitsFor(conn.id, what) {
			c.recordFrameEnd(call, conn, sent)
			c.checkCancel(call)
			c.checkEndsSent(call)
		}
	}
}

func (c *client) wasSent(req *request) {
	c.recordSent(req)
	c.checkNotWithdrawn(req)
	c.checkFreshID(req)
}

// delivered handles a complete frame.
func (c *client) delivered(e *trace.Event, conn *conn) {
	c.recordInput(e)
	if e.ID != 0 {
		c.deliveredByID(e, conn)
		return
	}

	switch e.Frame {
	case wire.OpKeepAlive:
	case wire.OpChallenge:
		conn.challenged = true
	case wire.OpAccepted:
		c.accepted(conn)
	case wire.OpMoved:
		c.checkMoved(e, conn)
	case wire.OpNotice:
		c.checkNotice(e, conn)
	case wire.OpError, wire.OpRefused, wire.OpNone:
		if refusesSecret(e) {
			c.refusedBy |= 1 << max(0, conn.node)
			c.everRefused = true
		}
		if backoff, ok := c.backoffAfter(e); ok {
			c.checkBackoff(e, conn, backoff)
		} else {
			c.checkFatal(conn)
		}
	default:
		if req := c.request(conn.id, nameOf(e)); req != nil {
			c.answered(e, conn, req)
		} else {
			c.checkUnmatched(e, conn)
			c.noteUnclaimedGrant(e, conn, false)
			c.recordGrantReply(e, conn, false)
		}
		return
	}
	c.noteUnparsed(conn)
}

// accepted handles a frame that shows that the node of conn serves the client.
func (c *client) accepted(conn *conn) {
	c.noteCause(conn, c.handshakeExpiry(conn))
	c.recordAccepted(conn)
}

// answered handles the reply that has the result of req.
func (c *client) answered(e *trace.Event, conn *conn, req *request) {
	rules := c.replyRules(e, req)
	c.input.rule = mostSpecific(rules)
	c.input.answered = true
	c.input.late = req.abandoned
	c.countLateReply(req)
	c.noteCauseOfReply(conn, req)
	c.accepted(conn)
	conn.heardAt = c.now()
	c.noteWorking(conn, req)
	c.noteRequestEnded(req)

	leaseEnds := req.writtenAt.reading + millis(req.frame.lease)
	what := c.takeRequest(req)
	claimed := false
	for i := range c.calls {
		if call := &c.calls[i]; call.waitsFor(conn.id, what) {
			claimed = true
			c.recordResult(call, conn)
			c.checkReply(call, rules)
		}
	}

	if claimed || what.release {
		c.noteOrphanSettled(e, conn)
	} else {
		c.noteUnclaimedGrant(e, conn, true)
	}
	c.recordGrantReply(e, conn, claimed)
	if claimed && e.Frame == wire.OpGranted {
		c.noteGrantRoom(releaseOf(e), leaseEnds)
	}
}

// takeRequest forgets a request that has a reply, which proves that it was sent, and returns its name.
func (c *client) takeRequest(req *request) name {
	if !req.sent {
		c.wasSent(req)
	}
	what := req.name
	c.requests = remove(c.requests, req)
	return what
}

// wentDown handles the end of conn, whichever side caused it.
func (c *client) wentDown(conn *conn) {
	cutShort := c.exemptCutShort(conn)
	c.countStalls(conn)
	c.countTry(conn)
	c.checkTries(conn)
	c.notePace(conn)
	c.meet(0, conn.id)
	c.noteRouteLost(conn, cutShort)
	c.noteOrphansLost(conn, cutShort)
	c.noteRefusalsKept(conn, cutShort)
	c.noteDoubtsLost(conn)
	c.recordDown(conn)

	for i := range c.calls {
		switch call := &c.calls[i]; {
		case call.conn != conn.id:
		case call.stage == awaiting:
			c.recordLoss(call)
			c.checkEndsSent(call)
		case call.stage == answered && (call.unread || cutShort):
			call.unread = true
			if !conn.writing { // or else the client may not know yet whether it was sent
				c.checkEndsSent(call)
			}
		}
	}
}
