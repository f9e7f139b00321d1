package invariant

import (
	"ticketing/client/wire"
	"ticketing/model/trace"
)

// This file says, for each event of a client, what is recorded and what is checked. A check that comes before the
// record sees the state before the event.

// observe handles an event of the client, or a fault that strikes it.
func (c *client) observe(e *trace.Event) {
	// At a clock jump, e.Local is the reading after the jump. The tracker takes the one before, because the clock did
	// show it, and a client that was just starting up may have read it without any event.
	runningBefore := c.running
	if timePassed := c.advance(e.Local - e.Jump); timePassed {
		c.checkOverdue()
		c.checkTryTime(runningBefore)
	}

	switch e.Kind {
	case trace.StepEnded:
		c.observeStepEnd(e)
	case trace.AcquireCalled, trace.ReleaseCalled:
		reserved := e.Kind == trace.ReleaseCalled && c.takeReservation(releaseOf(e))
		call := c.recordCall(e)
		call.reserved = reserved
		c.noteRoomForCall(call)
		c.checkCancel(call) // Its context may be done already.
	case trace.CloseCalled:
		c.recordCall(e)
		c.closeBy = c.now().add(c.traits.CloseTimeout)
		clear(c.route.paced[:]) // Close has little time, so the client's earlier dials need not slow it down.
	case trace.CancelCalled:
		if call := c.call(e.Op); call != nil {
			call.cancelled = true
			c.checkCancel(call)
		}
	case trace.OutcomeReached:
		c.observeOutcome(e)
	case trace.DialStarted:
		c.noteUnseenCloses()
		conn := c.recordDial(e)
		c.checkDial(conn)
		c.checkNoDialAfterClose(conn)
	case trace.ClientCrashed, trace.ClientStopped:
		c.countStallsAtEnd()
		c.copyFrom(&client{clock: c.clock}) // The next incarnation inherits nothing but the clock.
	case trace.FaultInjected: // The only fault that gets here is one that suspends the client.
		c.resumes = c.highest + e.Pause
	case trace.TimerFired, trace.ClockJumped: // These only tell the time.
	default:
		if conn := c.conn(e.Conn); conn != nil {
			c.observeConn(e, conn)
		}
	}
}

// observeConn handles an event of one connection.
//
// Some of these events stop a timer of the client, such as the end of a write. The client may have seen that timer fire
// just before, and be about to close the connection. So the expiry of the timer is noted before the event is recorded.
func (c *client) observeConn(e *trace.Event, conn *conn) {
	switch e.Kind {
	case trace.ConnOpened:
		c.noteCauseGone(conn, c.handshakeExpiry(conn))
		conn.open = true
		conn.openedAt = c.timerStart()
	case trace.FrameWritten:
		c.observeFrameWritten(e, conn)
	case trace.WriteStarted:
		c.recordWriteStart(e, conn)
	case trace.FrameSent, trace.FrameUnsent:
		c.observeFrameEnd(e, conn)
	case trace.WriteEnded:
		c.noteCauseGone(conn, c.writeExpiry(conn))
		c.noteCauseGone(conn, c.handshakeExpiry(conn))
		c.noteWriteEnd(conn)
		c.recordWriteEnd(e, conn)
	case trace.BytesReceived:
		c.recordInput(e)
		c.noteUnparsed(conn)
	case trace.ReplyRead:
		if !conn.down {
			c.observeFrameRead(e, conn)
		}
	case trace.ReadWhilePreempted:
		c.noteEarlyRead(conn)
	case trace.ConnClosed: // The client closes the connection.
		if !conn.down {
			c.checkClose(conn)
			c.observeDown(conn)
		}
	case trace.ConnEnded: // The transport tells the client that the connection is gone.
		if !conn.down {
			c.observeDown(conn)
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
	c.checkAcquiresEndedByClose()
	c.checkOwedReleases()
}

// observeStepEnd handles the end of a step. By then, a client without slack must have reacted to the step's input.
func (c *client) observeStepEnd(e *trace.Event) {
	c.steps++
	c.wake = e.Timer
	c.input = input{}
	c.forgetStrays()
	c.noteRoomRegained()
	if !c.hasSlack() {
		c.checkReactions()
	}
	c.noteDrained()
}

// observeRunEnd checks a client that will never be woken again. It lets endless time pass, so that all that the client
// has left undone is overdue.
func (c *client) observeRunEnd() {
	c.running += forever
	c.highest += forever
	c.checkReactions()
	c.countStallsAtEnd()
	c.checkStalls()
	c.checkShutdown()
	c.checkAllReturned()
}

// observeOutcome handles a call that returns. It checks the outcome, notes what may outlive the call, and forgets the
// call.
func (c *client) observeOutcome(e *trace.Event) {
	call := c.call(e.Op)
	if !c.checkReturnsOnce(call) {
		return
	}
	c.meetReturn(call)

	if call.op == trace.CloseOp {
		c.checkCloseOutcome(e)
		c.observeCloseReturn(call)
	} else {
		c.checkOutcome(e, call)
		c.checkCommitted(e, call)
		c.checkJustified(e, call)
		c.checkDetails(e, call)
		c.checkRecovers(e, call)
		c.noteCausesGoneWithCall(call)
	}
	if e.Outcome == trace.Granted {
		c.checkReportedLease(e, call)
		c.checkValidity(e, call)
		c.checkNoGrantAfterClose(call)
		c.checkGrantNotReleased(name{id: e.Token, key: call.key, release: true})
	} else {
		c.noteDeclined(e, call)
	}
	c.noteUnwritten(e, call)
	c.noteDetached(e, call)
	c.noteOwedRelease(call)
	c.noteWaiterKept(e, call)
	c.recordReturn(e, call)
}

// checkOutcome checks what the outcome in e claims about the request of call and its reply.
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
		c.checkReplyUsed(call) // Failed claims nothing, so it is wrong only in place of a result.
	case e.Outcome == trace.Cancelled:
		c.checkWasCancelled(call)
	case e.Outcome == trace.Refused, e.Outcome == trace.Expired && !c.hasReplyFor(e, call):
		// These claim only that the lock is not granted. Without a T, Expired comes from the client's own timer.
		c.checkNotGranted(e, call)
	default:
		c.checkMatch(e, call)
	}
}

// observeFrameWritten handles a frame that the client is about to write on conn.
func (c *client) observeFrameWritten(e *trace.Event, conn *conn) {
	switch e.Frame {
	case wire.OpNone:
		c.checkMalformedWrite(e, conn)
	case wire.OpRelease:
		c.observeReleaseWritten(e, conn)
	case wire.OpAcquire:
		c.observeAcquireWritten(e, conn)
	}

	// A handshake or a leader check does not get a call to the leader, so only another request ends the search for it.
	if conn.used && !e.LeaderCheck {
		c.endSearchAtLeader(conn)
	}
}

func (c *client) observeReleaseWritten(e *trace.Event, conn *conn) {
	call := c.call(e.Op)
	c.checkTokenKnown(nameOf(e))
	c.noteNearMiss(nameOf(e))
	c.checkSentAgain(call)
	c.countPrompt(call, conn)

	req := c.recordReleaseWritten(e)
	c.checkReleaseNotHeld(req)
	c.checkOrphanWritten(req)
	c.noteDoubtWritten(req)
	c.noteStrayClaimed(req)
}

func (c *client) observeAcquireWritten(e *trace.Event, conn *conn) {
	call := c.call(e.Op)
	c.checkNoResend(e, call)
	c.checkSentAgain(call)
	c.checkNotCalledAfterClose(call)
	c.checkNotCancelledBefore(call)
	withdrawn := false
	if call == nil {
		withdrawn = c.checkAcquireWithoutCall(e)
	} else {
		c.checkTerms(e, call)
		c.countPrompt(call, conn)
		c.noteOvertaken(call)
	}

	req := c.recordAcquireWritten(e, call)
	req.withdrawn = withdrawn
	c.noteDoubtWritten(req)
	c.noteStrayClaimed(req)
}

// observeFrameEnd handles the event that tells, at the end of a write, whether one of its frames was sent.
func (c *client) observeFrameEnd(e *trace.Event, conn *conn) {
	what := nameOf(e)
	req := first(c.requests, func(req *request) bool { return req.name == what && req.conn == conn.id && !req.sent })
	if req == nil {
		return // The frame is no request, or has its reply already.
	}
	sent := e.Kind == trace.FrameSent
	if sent {
		c.observeSent(req)
	} else {
		c.requests = remove(c.requests, req)
	}

	for i := range c.calls {
		call := &c.calls[i]
		if !call.waitsFor(conn.id, what) {
			continue
		}
		if sent {
			c.recordCallSent(call, conn)
		} else {
			c.recordCallUnsent(call)
		}

		// If the call was cancelled or lost its connection during the write, only now does the client know its outcome.
		c.checkCancel(call)
		c.checkEndsSent(call)
	}
}

// observeSent handles the news that req was sent, which comes with the end of its write or with its reply.
func (c *client) observeSent(req *request) {
	c.recordSent(req)
	c.checkNotWithdrawn(req)
	c.checkFreshID(req)
}

// observeFrameRead handles a complete frame that conn delivers.
func (c *client) observeFrameRead(e *trace.Event, conn *conn) {
	c.recordInput(e)
	if e.ID != 0 { // Only the replies of wire 0.4 have an ID.
		c.observeReplyWithID(e, conn)
		return
	}

	switch e.Frame {
	case wire.OpKeepAlive:
	case wire.OpChallenge:
		conn.challenged = true
	case wire.OpAccepted:
		c.observeAccepted(conn)
	case wire.OpMoved:
		c.observeMoved(e, conn)
	case wire.OpNotice:
		c.observeNotice(e, conn)
	case wire.OpError, wire.OpRefused, wire.OpNone:
		if refusesSecret(e) {
			// The node is trace.None after a dial to an address that is not configured. A shift by that would panic.
			c.refusedBy |= 1 << max(0, conn.node)
			c.everRefused = true
		}
		if backoff, ok := c.backoffAfter(e); ok {
			c.observeBackoffError(e, conn, backoff)
		} else {
			c.observeFatalFrame(conn)
		}
	default:
		if req := c.request(conn.id, nameOf(e)); req != nil {
			c.observeAnswer(e, conn, req)
		} else {
			c.observeUnmatched(e, conn)
			c.noteUnmatchedGrant(e, conn)
			c.recordGrantReply(e, conn)
		}
		return // The trace goes on parsing after a reply, even after an unmatched one.
	}
	c.noteUnparsed(conn)
}

// observeAccepted handles a frame which shows that the node of conn has accepted the client's secret.
func (c *client) observeAccepted(conn *conn) {
	c.noteCauseGone(conn, c.handshakeExpiry(conn))
	c.recordAccepted(conn)
}

// observeAnswer handles the reply in e, which has the result of req. The calls that wait for req must now return. If no
// call waits, a grant in the reply is an orphan.
func (c *client) observeAnswer(e *trace.Event, conn *conn, req *request) {
	rules := c.replyRules(e, req)
	c.input.rule = mostSpecific(rules)
	c.input.answered = true
	c.input.late = req.abandoned
	c.countLateReply(req)
	c.noteCausesGoneWithReply(conn, req)
	c.observeAccepted(conn)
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
			c.requireReturn(call, rules)
		}
	}

	if claimed || what.release {
		c.noteOrphanAnswered(e, conn)
	} else {
		c.noteLateGrant(e, conn)
	}
	c.recordGrantReply(e, conn)
	if claimed && e.Frame == wire.OpGranted {
		c.recordClaimed(e)
		c.noteReservation(releaseOf(e), leaseEnds)
	}
}

// takeRequest forgets a request that has a reply, which proves that it was sent, and returns its name.
func (c *client) takeRequest(req *request) name {
	if !req.sent {
		c.observeSent(req)
	}
	what := req.name
	c.requests = remove(c.requests, req)
	return what
}

// observeDown handles the moment at which conn goes down, whichever side has closed it.
func (c *client) observeDown(conn *conn) {
	cutShort := c.exemptCutShort(conn)
	c.countStalls(conn)
	c.countProgress(conn)
	c.checkTries(conn)
	c.notePace(conn)
	c.meetClose(conn)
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
			// The reply was delivered, but the client may not have read it, and then takes the request for lost. During
			// a write it may not even know yet whether the request was sent, so the call need not return.
			call.unread = true
			if !conn.writing {
				c.checkEndsSent(call)
			}
		}
	}
}
