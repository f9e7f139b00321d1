package invariant

import (
	"ticketing/model/rule"
	"ticketing/model/trace"
)

// This file has the checks of returns, terms, justified-failure and closes that follow a call from its start to its
// result, whatever became of its requests on the way.

// returns: The client's limits add up to a bound on the whole call.

// latestDue returns how long after its start the reply to call is due at the latest.
func (c *client) latestDue(call *call) trace.Time {
	if call.release {
		return c.queueLimit(0)
	}
	wait := c.longestWait(call)
	if c.traits.FailsFast {
		return c.queueLimit(wait) + wait
	}

	// This client spends the wait on finding a connection too, so the server gets only the rest. That is rounded up to
	// whole seconds, and is at least one.
	return c.queueLimit(wait) + trace.Second
}

// checkCallLimit applies to a call whose request is being written or awaits its reply. The other limits count from the
// request, and so say nothing if that is written too late or asks for too long a wait.
func (c *client) checkCallLimit(call *call) {
	if !c.hasPassed(call.start, millis(call.wait)) {
		return // This is the usual case, and is cheaper to tell.
	}

	limit := c.latestDue(call) + c.traits.ReplyTimeout
	if !call.release {
		limit += driftDuring(wholeSeconds(call.wait))
	}
	if call.release || call.stage == writing {
		limit += c.traits.LongestStall()
	}

	// Two timers run in sequence, and the client may be late for each.
	if !c.hasPassed(call.start, limit+resolution+c.traits.Slack) {
		return
	}
	if c.excuseLate(call, min(c.traits.QueueTimeout, c.traits.ReplyTimeout)) {
		return
	}
	if call.release {
		c.failLate(call, "its limit for finding a connection and getting the reply", limit)
	} else {
		c.failLate(call, "its limit for the whole wait, which counts from the call and not from the request", limit)
	}
}

// justified-failure, terms: A client need not explain an outcome, but what it says about it is true.

// checkDetails applies to an acquire or a release that returns.
func (c *client) checkDetails(e *trace.Event, call *call) {
	if e.Cause == trace.CauseNone && e.Tries == 0 || c.exemptTainted(call.tainted) {
		return
	}
	if untruth := c.untrueCause(e, call); untruth != "" {
		c.fail(rule.JustifiedFailure, call.called, "that is not the cause: %s", untruth)
	}
	if call.release {
		c.checkTriesReported(e, call)
		c.checkEnding(e, call)
	}
}

// untrueCause says why the cause in e cannot have ended call, or returns "".
func (c *client) untrueCause(e *trace.Event, call *call) string {
	switch e.Cause {
	case trace.CauseFull:
		if !c.mayBeFull(call) {
			return "the client had room for the call"
		}
	case trace.CauseCancelled:
		if !call.cancelled {
			return "nobody has cancelled the call"
		}
	case trace.CauseDeadline:
		if !c.mayHaveTimedOut(call) {
			return "neither the caller's deadline nor a limit of the client has passed"
		}
	case trace.CauseClosed:
		if !c.closing {
			return "nobody has closed the client"
		}
	case trace.CauseRefused:
		if c.refusedBy == 0 && !c.excuse(rule.JustifiedFailure, c.exemptOldRefusal()) {
			return "no node refuses the secret"
		}
	}
	return ""
}

// exemptOldRefusal lets a client with slack blame a call on a refusal of the secret although a node has accepted it
// since. The client may not have read that answer. It applies to one result.
func (c *client) exemptOldRefusal() bool {
	return c.exempt("old-refusal", c.hasSlack() && c.everRefused)
}

// mayBeFull reports whether the client may have had no room for call. One that declares no limit may have any.
func (c *client) mayBeFull(call *call) bool {
	if call.release {
		return call.atCapacity || c.traits.MaxReleases == 0
	}
	return call.atCapacity || c.traits.MaxAcquires == 0
}

// mayHaveTimedOut reports whether any timer that ends call may have fired.
func (c *client) mayHaveTimedOut(call *call) bool {
	if c.mayHavePassed(call.deadline, 0) || c.mayHaveQueuedOut(call) || c.isWaitOver(call) {
		return true
	}
	return c.mayHavePassed(call.replyDue, atLeast(c.traits.ReplyTimeout)) || c.exemptTimedFromCall(call)
}

// checkTriesReported applies to a release that returns. A client that counts its tries has to get the number right, and
// has to mention them if they can explain the reply N.
func (c *client) checkTriesReported(e *trace.Event, call *call) {
	if e.Tries == 0 || c.excuse(rule.Committed, c.exemptSharedTries(call)) {
		return
	}
	switch {
	case e.Tries != call.tries:
		c.fail(rule.Committed, some(trace.FrameSent), "the client counts %d tries, and the trace shows %d", e.Tries,
			call.tries)
	case e.Outcome == trace.NotFound && e.Tries > 1 && e.Cause != trace.CauseResent:
		c.fail(rule.Committed, some(trace.FrameSent),
			"the release was sent %d times, so an earlier try may have freed the lock, but the result does not say so",
			e.Tries)
	}
}

// checkEnding applies to a release that returns, and checks what that says about how the grant has ended. A caller who
// is told that its lease ran out has to doubt its work under the lock.
func (c *client) checkEnding(e *trace.Event, call *call) {
	switch e.Cause {
	case trace.CauseExpired:
		// A client that has sent only one release cannot know better, even if a forgery has made another free the lock.
		if g := c.grants.find(call.name); g.freed && g.sentTwice && !c.exemptForged(call) {
			c.fail(rule.Committed, some(trace.LockFreed),
				"the lease did not expire: an earlier release of this client has freed the lock")
		}
	case trace.CauseResent:
		if call.tries <= 1 && !c.excuse(rule.Committed, c.exemptSharedTries(call) || c.exemptUnseenTry(call)) {
			c.fail(rule.Committed, call.called, "no earlier release can have freed the lock: this one was sent once")
		}
	}
}

// noteFreed applies to a grant that has ended at the server.
func (c *client) noteFreed(e *trace.Event) {
	if !e.Released {
		return
	}
	if g := c.grants.find(releaseOf(e)); g != nil {
		g.freed = true
	}
}

// exemptSharedTries applies to a release of a grant that has another one. It may report the tries of that as its own,
// even those from before it was called.
func (c *client) exemptSharedTries(call *call) bool { return c.exempt("shared-tries", call.shared) }

// exemptUnseenTry applies to a release during which a connection went down. A client with slack has a transport of its
// own between it and the trace, and has to count a request that it had passed to that as a try.
func (c *client) exemptUnseenTry(call *call) bool {
	return c.exempt("unseen-try", c.hasSlack() && later(c.lostAt, c.endedAt).running+c.traits.Slack > call.start.running)
}

// closes: Close refuses new acquires. A client that drains also ends the pending ones.

// isAfterClose reports whether the client has surely seen Close by now.
func (c *client) isAfterClose() bool { return c.closing && c.hasReacted(c.closedAt) }

// checkRefusedUnwritten applies to the frame of an acquire. call may be nil.
func (c *client) checkRefusedUnwritten(call *call) {
	if call != nil && call.afterClose && !c.exemptTainted(call.tainted) {
		c.fail(rule.Closes, c.closeCall, "the %s was called after Close, and has to be refused", c.callText(call))
	}
}

// checkRefusals requires the acquires that Close ends to return at once.
func (c *client) checkRefusals() {
	if !c.isAfterClose() {
		return
	}
	for i := range c.calls {
		switch call := &c.calls[i]; {
		case !call.isAcquire(), !c.hasReacted(call.start), c.exemptTainted(call.tainted):
		case call.afterClose:
			c.omit(rule.Closes, c.eventOf(&call.called), c.closeCall,
				"the client is closed, so it has to refuse the call at once, and does not")
		case c.traits.Drains && !c.excuseOnce(&call.excused, rule.Closes, c.exemptCloseAwaitsWrite(call)):
			c.omit(rule.Closes, c.eventOf(&c.closeCall), call.called,
				"Close waits only for releases, so the %s must return now, and does not", c.callText(call))
		}
	}
}

// checkGrantedBeforeClose applies to a call that returns a grant. A client that drains has ended its acquires once it
// has seen Close, and owes the release of what is granted to them afterwards. A caller might not get to release it.
func (c *client) checkGrantedBeforeClose(call *call) {
	if c.traits.Drains && call.repliedAfterClose && !c.exemptTainted(call.tainted) {
		c.fail(rule.Closes, c.closeCall, "the grant came after Close, so the client has to release it itself")
	}
}

// exemptCloseAwaitsWrite applies to an acquire that is being written when Close is called. Only the end of the write
// tells its outcome, and a client that drains may keep the connection for its releases. With slack, the call may be in
// a write that the trace does not show. It ends one slack after the write or its connection.
func (c *client) exemptCloseAwaitsWrite(call *call) bool {
	// A reply can overtake the end of the write. A call whose reply was left unread still waits for that end.
	carrier := c.conn(call.conn)
	inWrite := call.stage == writing || call.unread && carrier != nil && carrier.writing
	if c.hasSlack() {
		busy := first(c.conns, func(conn *conn) bool { return conn.writing || conn.down || !c.hasReacted(conn.idleAt) })
		inWrite = inWrite || busy != nil || !c.hasReacted(c.endedAt)
	}
	return c.exempt("close-awaits-write", inWrite)
}

// checkCloseOutcome applies when Close returns.
func (c *client) checkCloseOutcome(e *trace.Event) {
	if e.Outcome != trace.Closed {
		c.fail(rule.Closes, c.closeCall, "Close has only one outcome, which is %v", trace.Closed)
	}
}
