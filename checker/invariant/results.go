package invariant

import (
	"ticketing/model/rule"
	"ticketing/model/trace"
)

// This file has the checks that follow a call from its start to its result, whatever became of its requests on the way.
// They belong to the invariants "returns", "justified-failure", "committed" and "closes".

// returns: The client's limits add up to a bound on the whole call.

// latestDue returns how long after its start the reply to call is due at the latest. That is the time for which the
// client may look for a connection (see queueLimit), and then the wait that it may still ask the server for.
func (c *client) latestDue(call *call) trace.Time {
	if call.release {
		return c.queueLimit(0)
	}
	wait := c.longestWait(call)
	if c.traits.FailsFast {
		// Such a client has a separate time for finding a connection, and then asks for the whole wait.
		return c.queueLimit(wait) + wait
	}

	// Any other client spends the wait on finding a connection too, so the server gets only the rest. That is rounded
	// up to whole seconds, and is at least one.
	return c.queueLimit(wait) + trace.Second
}

// checkCallLimit holds call, whose request is being written or awaits its reply, to a limit that counts from the start
// of the call. The timeouts for a write and a reply count from the request. They would not catch a client that spends
// 3.5 s of a wait of 4 s on finding a connection, and then asks the server for 4 s again.
func (c *client) checkCallLimit(call *call) {
	if !c.hasPassed(call.start, millis(call.wait)) {
		return // This is the usual case, and is cheaper to tell.
	}

	// Two timers run in sequence, for the connection and for the reply. The client may be late for each, and hasPassed
	// allows for only one.
	limit := c.callLimit(call)
	if !c.hasPassed(call.start, limit+resolution+c.traits.Slack) {
		return
	}
	// The limit is unknown if either timeout is undeclared, and then their minimum is 0.
	if c.countIfUndeclared(call, min(c.traits.QueueTimeout, c.traits.ReplyTimeout)) {
		return
	}
	if call.release {
		c.failLate(call, "its limit for finding a connection and getting the reply", limit)
	} else {
		c.failLate(call, "its limit for the whole wait, which counts from the call and not from the request", limit)
	}
}

// callLimit returns how long after its start call has to return, if its request is being written or awaits its reply.
func (c *client) callLimit(call *call) trace.Time {
	limit := c.latestDue(call) + c.traits.ReplyTimeout
	if !call.release {
		limit += driftDuring(ceilSeconds(call.wait))
	}
	// A sent acquire returns as soon as its reply is overdue. Any other call may last until the client closes the
	// stalled connection.
	if call.release || call.stage == writing {
		limit += c.traits.LongestStall()
	}
	return limit
}

// justified-failure, committed: A client need not explain an outcome, but what it says about it is true.

// checkDetails verifies the optional details of the outcome in e, which ends an acquire or a release: the cause that
// the client names, and how many tries it has counted.
func (c *client) checkDetails(e *trace.Event, call *call) {
	hasDetails := e.Cause != trace.CauseNone || e.Tries != 0
	if !hasDetails || c.exemptTainted(call.tainted) {
		return
	}
	c.checkFailureCause(e.Cause, call)
	if call.release {
		c.checkTriesReported(e, call)
		c.checkNotFoundCause(e.Cause, call)
	}
}

// checkFailureCause requires that the cause which the client names for the failure of call can have ended it.
func (c *client) checkFailureCause(cause trace.Cause, call *call) {
	fail := func(why string) { c.fail(rule.JustifiedFailure, call.called, "that is not the cause: %s", why) }
	switch cause {
	case trace.CauseFull:
		if !c.mayBeFull(call) {
			fail("the client had room for the call")
		}
	case trace.CauseCancelled:
		if !call.cancelled {
			fail("nobody has cancelled the call")
		}
	case trace.CauseDeadline:
		if !c.mayHaveTimedOut(call) {
			fail("neither the caller's deadline nor a limit of the client has passed")
		}
	case trace.CauseClosed:
		if !c.closing {
			fail("nobody has closed the client")
		}
	case trace.CauseRefused:
		if c.refusedBy == 0 && !c.countIfExempt(rule.JustifiedFailure, c.exemptOldRefusal()) {
			fail("no node refuses the secret")
		}
	}
}

// exemptOldRefusal lets a client with slack name a refused secret as the cause of a failure, although a node has
// accepted the secret since. The client may not have read that answer.
//
// For example, a node answers E auth_failed, and on the next connection the leader check succeeds. The waiting acquire
// is cancelled at that moment, and its error still mentions the refusal. Without the exemption, justified-failure would
// report that no node refuses the secret. The exemption has no time limit once a node has refused, but it covers only
// the explanation: the failure itself still needs a cause.
//
// Test trace: "passes by old-refusal" in testdata/results.txt.
func (c *client) exemptOldRefusal() bool {
	return c.exempt("old-refusal", c.hasSlack() && c.everRefused)
}

// mayBeFull reports whether the client may have had no room for call. A client that declares no limit may be
// full at any time.
func (c *client) mayBeFull(call *call) bool {
	if call.release {
		return call.atCapacity || c.traits.MaxReleases == 0
	}
	return call.atCapacity || c.traits.MaxAcquires == 0
}

// mayHaveTimedOut reports whether any timer that ends call may have fired: for the caller's deadline, the search for a
// connection, a strict wait, or the reply.
func (c *client) mayHaveTimedOut(call *call) bool {
	if c.mayHavePassed(call.deadline, 0) {
		return true
	}
	return c.mayHaveQueuedOut(call) || c.isStrictWaitOver(call) || c.mayReplyBeOverdue(call)
}

// checkTriesReported verifies how often the client says that it has sent a release, if it says so at all. It also
// requires NotFound after several tries to name them as the cause, because an earlier try may have freed the lock.
func (c *client) checkTriesReported(e *trace.Event, call *call) {
	if e.Tries == 0 || c.countIfExempt(rule.Committed, c.exemptSharedTries(call)) {
		return
	}
	switch {
	case e.Tries != call.tries:
		c.fail(rule.Committed, markOfKind(trace.FrameSent),
			"the client counts %d tries, and the trace shows %d", e.Tries, call.tries)
	case e.Outcome == trace.NotFound && e.Tries > 1 && e.Cause != trace.CauseResent:
		c.fail(rule.Committed, markOfKind(trace.FrameSent),
			"the release was sent %d times, so an earlier try may have freed the lock, but the result does not say so",
			e.Tries)
	}
}

// checkNotFoundCause verifies the client's explanation of why the release of call has found no grant: that the lease
// expired, or that an earlier try may have freed the lock. The difference matters, because a caller who is told that
// its lease ran out has to doubt its work under the lock.
func (c *client) checkNotFoundCause(cause trace.Cause, call *call) {
	switch cause {
	case trace.CauseExpired:
		// The client is to blame only if it has sent two releases. With a single one it cannot know better, even if
		// another release has freed the lock, as can happen after a forged grant.
		g := c.grants.find(call.name)
		if g.freed && g.sentTwice && !c.exemptForged(call) {
			c.fail(rule.Committed, markOfKind(trace.LockFreed),
				"the lease did not expire: an earlier release of this client has freed the lock")
		}
	case trace.CauseResent:
		if call.tries > 1 {
			return
		}
		if !c.countIfExempt(rule.Committed, c.exemptSharedTries(call) || c.exemptUnseenTry(call)) {
			c.fail(rule.Committed, call.called, "no earlier release can have freed the lock: this one was sent once")
		}
	}
}

// noteFreed notes, for checkNotFoundCause, if the grant that ends at the server in e was released rather than expired.
func (c *client) noteFreed(e *trace.Event) {
	if !e.Released {
		return
	}
	if g := c.grants.find(releaseOf(e)); g != nil {
		g.freed = true
	}
}

// exemptSharedTries lets a shared release report the tries of the other releases of its grant as its own, even those
// from before it was called.
//
// For example, the request of a release is lost with its connection. A second caller releases the same grant, and the
// client sends one more request for both. It tells both callers of two tries. Without the exemption, the guarantee
// "committed" would report that the second call has had only one. The exemption ends with the call.
//
// Test trace: "passes by shared-tries" in testdata/results.txt.
func (c *client) exemptSharedTries(call *call) bool { return c.exempt("shared-tries", call.shared) }

// exemptUnseenTry lets a client with slack blame NotFound on an earlier try that the trace does not show, if a
// connection went down during the release or up to one slack before it.
//
// For example, the client passes a release to the thread that writes, and the connection ends before the write begins.
// The client cannot know that nothing was sent. It tries again, gets N, and says that its first try may have freed the
// lock. Without the exemption, the guarantee "committed" would report that there was only one try. The exemption ends
// with the call.
//
// Test trace: "passes by unseen-try" in testdata/results.txt.
func (c *client) exemptUnseenTry(call *call) bool {
	latestLoss := later(c.lostAt, c.endedAt)
	return c.exempt("unseen-try", c.hasSlack() && c.mayNoticeAfter(latestLoss, call.start))
}

// closes: Close refuses new acquires. A client that drains also ends the pending ones.

// isAfterClose reports whether the client has surely seen Close by now.
func (c *client) isAfterClose() bool { return c.closing && c.hasReacted(c.closeCalledAt) }

// checkNotCalledAfterClose forbids the acquire frame that is being written if its call was made after Close. call is
// the open call that it belongs to, or nil.
func (c *client) checkNotCalledAfterClose(call *call) {
	if call != nil && call.afterClose && !c.exemptTainted(call.tainted) {
		c.fail(rule.Closes, c.closeCall, "the %s was called after Close, and has to be refused", c.callText(call))
	}
}

// checkAcquiresEndedByClose requires an acquire that is called after Close to return at once. If the client drains, it
// requires the same of the acquires that were open at Close.
func (c *client) checkAcquiresEndedByClose() {
	if !c.isAfterClose() {
		return
	}
	for i := range c.calls {
		call := &c.calls[i]
		if !call.isAcquire() || !c.hasReacted(call.start) || c.exemptTainted(call.tainted) {
			continue
		}
		switch {
		case call.afterClose:
			c.failOmission(rule.Closes, c.eventOf(&call.called), c.closeCall,
				"the client is closed, so it has to refuse the call at once, and does not")
		case c.traits.Drains && !c.countOnceIfExempt(&call.counted, rule.Closes, c.exemptCloseAwaitsWrite(call)):
			c.failOmission(rule.Closes, c.eventOf(&c.closeCall), call.called,
				"Close waits only for releases, so the %s must return now, and does not", c.callText(call))
		}
	}
}

// checkNoGrantAfterClose forbids a client that drains to return a grant to call if the reply came after Close. The
// client has to release that grant itself, because the caller might not get to release it on a closed client.
func (c *client) checkNoGrantAfterClose(call *call) {
	if c.traits.Drains && call.repliedAfterClose && !c.exemptTainted(call.tainted) {
		c.fail(rule.Closes, c.closeCall, "the grant came after Close, so the client has to release it itself")
	}
}

// exemptCloseAwaitsWrite lets an acquire stay open after Close while its request may be in a write. Only the end of the
// write tells whether it was sent, and a client that drains may keep the connection for its releases.
//
// For example, the write of an acquire blocks, and Close is called. The write ends 500 ms later, and the call then
// returns Indeterminate. Without the exemption, the guarantee "closes" would require it to return at once. The
// exemption ends with the write, or with slack one slack after the last write or the end of its connection.
//
// Test trace: "passes by close-awaits-write" in testdata/results.txt.
func (c *client) exemptCloseAwaitsWrite(call *call) bool {
	inWrite := call.stage == writing
	if conn := c.conn(call.conn); conn != nil && conn.writing && call.unread {
		inWrite = true // Its reply has overtaken the end of the write, but the client may not have read it.
	}
	return c.exempt("close-awaits-write", inWrite || c.mayHaveUnseenWrite())
}

// mayHaveUnseenWrite reports whether a client with slack may be waiting for the end of a write of a request that the
// trace does not show. The request may be behind another write, or on a connection that has just gone down.
func (c *client) mayHaveUnseenWrite() bool {
	if !c.hasSlack() {
		return false
	}
	unsettled := first(c.conns, func(conn *conn) bool {
		return conn.writing || conn.down || !c.hasReacted(conn.idleAt)
	})
	return unsettled != nil || !c.hasReacted(c.endedAt)
}

// checkCloseOutcome forbids Close, which returns in e, to return the outcome of an acquire or a release.
func (c *client) checkCloseOutcome(e *trace.Event) {
	if e.Outcome != trace.Closed {
		c.fail(rule.Closes, c.closeCall, "Close has only one outcome, which is %v", trace.Closed)
	}
}
