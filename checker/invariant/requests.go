package invariant

import (
	"fmt"
	"strings"

	"ticketing/model/rule"
	"ticketing/model/trace"
	"ticketing/model/wire03"
)

// terms: An acquire asks for the lock, the wait and the lease that its caller asked for, and its grant reports that
// lease, counted from the request.

// checkTerms checks the acquire frame in e. call is the open call that it belongs to, or nil. It reports whether the
// frame belongs to a call that has ended as not sent.
func (c *client) checkTerms(e *trace.Event, call *call) (withdrawn bool) {
	unclaimed := false
	if call == nil {
		if u, ok := c.takeUnwritten(e); ok {
			return !c.excuse(rule.NotSent, u.maybeYet)
		}
		if owner := c.owner(e.Owner.N); owner != nil && owner.sent {
			return false // checkNoResend has reported it
		}
		if c.excuse(rule.Terms, c.exemptForgottenCall()) {
			c.forgotten--
			return false
		}
		if call = c.likelyCall(e); call == nil {
			c.failUnmatched(rule.Terms, trace.AcquireCalled, "no caller is waiting to send an acquire")
			return false
		}
		unclaimed = e.Op == 0
	}

	c.count(rule.Terms, false)
	switch lease := millis(e.Lease); {
	case int32(e.Key) != call.key:
		c.fail(rule.Terms, call.called, "the caller asked for %s, and the frame names %s",
			c.keyText(int16(call.key)), c.lockText(e))
	case lease < millis(call.lease), lease > wholeSeconds(call.lease):
		c.fail(rule.Terms, call.called, "the caller asked for a lease of %d ms, and the frame says %d ms",
			call.lease, e.Lease)
	case unclaimed:
		// The lock and the lease are right, so this is a client that says itself which call has which owner.
		c.fail(rule.Terms, call.called, "it differs from the %s in its owner: the client has given %s to no open call",
			c.callText(call), e.OwnerText())
	default:
		c.checkWait(e, call)
	}
	return false
}

// likelyCall returns the acquire that a frame with the wrong key or lease is meant for, or nil. The simulator tells the
// frames of most clients apart by those two. Of equally likely calls, it returns the oldest.
func (c *client) likelyCall(e *trace.Event) (likely *call) {
	best := -1
	for i := range c.calls {
		call := &c.calls[i]
		if !call.isAcquire() || call.stage != queued || call.sent {
			continue
		}
		if n := c.resemblance(call, e); n > best || n == best && call.start.steps < likely.start.steps {
			likely, best = call, n
		}
	}
	return likely
}

// resemblance says how much the acquire frame in e looks like the request of call. The same key counts most, and then
// the same lease. After that comes the number of bytes that the keys share, since a client that mangles a key usually
// leaves some of it.
func (c *client) resemblance(call *call, e *trace.Event) (n int) {
	const sameLease = wire03.MaxKey + 1
	if call.key == int32(e.Key) {
		return 2 * sameLease
	}
	if wholeSeconds(call.lease) == millis(e.Lease) {
		n = sameLease
	}

	names := c.config.KeyNames
	if int(call.key) >= len(names) {
		return n
	}
	written := string(e.Word)
	if e.Key != trace.None {
		written = names[e.Key]
	}
	for _, b := range []byte(written) {
		if strings.IndexByte(names[call.key], b) >= 0 {
			n++
		}
	}
	return n
}

// lockText names the lock of the frame in e, which the workload may not know.
func (c *client) lockText(e *trace.Event) string {
	if e.Key == trace.None {
		return "the unknown key " + trace.Quote(e.Word)
	}
	return c.keyText(e.Key)
}

// keyText names a lock of the workload as traces do. If the caller spells it differently, it adds that spelling.
func (c *client) keyText(key int16) string {
	name := trace.KeyText(key)
	if names := c.config.KeyNames; int(key) < len(names) && names[key] != name {
		return "lock " + name + " (" + trace.Quote([]byte(names[key])) + ")"
	}
	return "lock " + name
}

// closestCall returns a call that waits for a request, and from which the request in the current event differs in its
// op, key or token alone. The text says how. It returns nil if there is no such call.
func (c *client) closestCall() (closest *call, difference string) {
	e := c.event
	frame := nameOf(e)
	for i := range c.calls {
		switch call := &c.calls[i]; {
		case !call.needsRequest():
		case call.release != frame.release:
			if call.key == frame.key && closest == nil { // A call with the same op is more likely.
				closest, difference = call, "op: the frame is "+requestText(frame.release)
			}
		case !call.release:
		case call.id == frame.id:
			return call, fmt.Sprintf("key: the call has %s, and the frame %s", c.keyText(int16(call.key)), c.lockText(e))
		case call.key == frame.key:
			closest, difference = call, fmt.Sprintf("token: the call has %d, and the frame %d", call.id, frame.id)
		}
	}
	return closest, difference
}

func requestText(release bool) string {
	if release {
		return "a release"
	}
	return "an acquire"
}

// failUnmatched is like fail for a request that matches no call. It also says how that differs from the closest call.
func (c *client) failUnmatched(i rule.Invariant, related trace.Kind, note string) {
	f := newFailure(c.event, i.String(), related, note)
	if call, difference := c.closestCall(); call != nil {
		f.Call = call.op
		f.Notes = append(f.Notes, "it matches no call, and differs from the "+c.callText(call)+" in its "+difference)
	}
	c.report(i, f, 0)
}

// noteForeignKey applies to a release of a key that the workload does not use. That breaks no rule, but if it has the
// token of a call, it explains why the request of that call never appears.
func (c *client) noteForeignKey(release name) {
	if release.key >= trace.None {
		return
	}
	if call, difference := c.closestCall(); call != nil {
		call.nearMiss = "the release that the client has written matches no call, and differs from this one in its " +
			difference
	}
}

// checkWait allows a wait to be rounded up, and to be shortened by the time that the call has spent so far.
func (c *client) checkWait(e *trace.Event, call *call) {
	wait := millis(e.Wait)
	remaining := call.start.reading + millis(call.wait) - c.highest
	switch {
	case wait == 0 && c.traits.Wire == trace.Wire03:
		c.fail(rule.Terms, call.called,
			"the caller asked for a wait of %d ms, and the frame says 0, which waits forever", call.wait)
	case wait > wholeSeconds(call.wait), wait > 0 && call.wait == 0 && c.traits.Wire == trace.Wire04:
		c.fail(rule.Terms, call.called, "the caller asked for a wait of %d ms, and the frame says %d ms",
			call.wait, e.Wait)
	case wait+resolution < remaining && !c.excuse(rule.Terms, c.exemptCutByDeadline(call, wait)):
		c.fail(rule.Terms, call.called, "the caller asked for a wait of %d ms, of which %s are left, and the frame "+
			"says %d ms", call.wait, trace.Span(remaining), e.Wait)
	}
}

// checkReportedLease applies to a call that returns a grant.
func (c *client) checkReportedLease(e *trace.Event, call *call) {
	if lease := millis(e.Lease); lease < millis(call.lease) || lease > wholeSeconds(call.lease) {
		c.fail(rule.Terms, call.called, "the caller asked for a lease of %d ms, and its grant says %d ms",
			call.lease, e.Lease)
	}
}

// checkValidity applies to a call that returns a grant. If the client says for how long that is valid, it has to assume
// that the lease began as soon as the request was written.
func (c *client) checkValidity(e *trace.Event, call *call) {
	if e.Deadline == 0 || call.conn == 0 || c.exemptTainted(call.tainted) {
		return
	}
	excess := c.reading + e.Deadline - c.owner(call.id).leaseEnds
	if excess > resolution && !c.excuse(rule.Terms, c.exemptLateReport(excess)) {
		c.fail(rule.Terms, some(trace.FrameWritten),
			"that is %s too long: the lease may have begun as soon as the request was written", trace.Span(excess))
	}
}

// exemptLateReport applies to a grant whose validity a client with slack may have worked out just before it was held
// up. It allows the delays within one slack. While the clock catches up after it was set back, those are unknown.
func (c *client) exemptLateReport(excess trace.Time) bool {
	unknown := c.reading < c.highest
	return c.exempt("late-report", c.hasSlack() && (excess <= resolution+c.recentDelay() || unknown))
}

// exemptCutByDeadline applies to a wait that is shortened so that the reply T can arrive before the caller's deadline.
// One more second must not fit.
func (c *client) exemptCutByDeadline(call *call, wait trace.Time) bool {
	longer := wait + trace.Second + atLeast(c.traits.ReplyTimeout) + driftDuring(wholeSeconds(call.wait))
	return c.exempt("cut-by-deadline", c.mayHavePassed(call.deadline, -longer))
}

// driftDuring returns what a client may allow for the drift of the server's clock during a wait.
func driftDuring(wait trace.Time) trace.Time { return wait / 1000 }

// prompt: A request is written as soon as a working connection is idle. Without any connection, the client dials.

// idleSince returns since when a working connection has had nothing to do, and whether there is one.
func (c *client) idleSince() (moment, bool) {
	conn := c.conn(c.route.working)
	if conn == nil || conn.writing || conn.torn || !c.mustRead(conn) || c.exemptChecking(conn) {
		return moment{}, false
	}
	// The client may have chosen a connection that has just been lost.
	return later(later(conn.idleAt, c.route.workingAt), c.lostAt), true
}

// needsRequest reports whether call can go on only with a request that has not been written.
func (call *call) needsRequest() bool {
	return call.stage == queued && call.op != trace.CloseOp && (call.release || !call.sent)
}

func (c *client) checkPrompt() {
	since, idle := c.idleSince()
	if !idle || !c.hasReacted(since) {
		return
	}
	for i := range c.calls {
		call := &c.calls[i]
		overdue := call.needsRequest() && c.hasReacted(call.changedAt)
		if overdue && !c.excuseOnce(&call.excused, rule.Prompt, c.mayHoldBack(call)) {
			c.omit(rule.Prompt, c.eventOf(&call.called), some(trace.ReplyRead), "%s", c.whyUnwritten(call))
		}
	}
}

// whyUnwritten says what the client has done on its working connection instead of writing the request of call.
func (c *client) whyUnwritten(call *call) string {
	conn := "connection " + trace.NumberText(uint64(c.route.working))
	switch {
	case call.nearMiss != "":
		return call.nearMiss
	case c.conn(c.route.working).midFrame:
		return "the client has written an incomplete frame on " + conn + ", and does not finish it"
	}
	return conn + " works and is idle, but the client does not write the request"
}

// countPrompt applies when the request of a call is written on conn. call may be nil.
func (c *client) countPrompt(call *call, conn *conn) {
	if call != nil && conn.id == c.route.working {
		c.countUnlessExcused(call.excused, rule.Prompt, c.mayHoldBack(call))
	}
}

func (c *client) mayHoldBack(call *call) bool {
	return c.exemptTainted(call.tainted) || c.exemptEnding(call) || c.exemptAtCapacity(call) ||
		c.exemptRetryPause(call) || c.exemptSharedWrite(call) || c.exemptBehindOtherWrite()
}

// checkDialsForCalls requires a dial within the client's longest back-off.
func (c *client) checkDialsForCalls() {
	if len(c.conns) > 0 || c.traits.BackoffMax == 0 || c.exemptClosing() {
		return
	}
	for i := range c.calls {
		call := &c.calls[i]
		overdue := call.needsRequest() && c.hasPassed(later(call.start, c.endedAt), c.traits.BackoffMax)
		if overdue && !c.exemptTainted(call.tainted) {
			c.omit(rule.Prompt, c.eventOf(&call.called), some(trace.DialStarted),
				"the client has no connection, and does not dial within its longest back-off of %s",
				trace.Span(c.traits.BackoffMax))
		}
	}
}

// exemptChecking applies to a connection while a leader check is in flight on it. The client may hold back requests
// until it knows that the node is alive. The guarantee stall limits how long that takes.
func (c *client) exemptChecking(conn *conn) bool {
	check := first(c.requests, func(req *request) bool { return req.conn == conn.id && req.isLeaderCheck() })
	return c.exempt("checking", check != nil)
}

// exemptEnding applies to a call that a client with slack may be about to give up.
func (c *client) exemptEnding(call *call) bool {
	return c.exempt("ending-call", c.hasSlack() && c.mayGiveUp(call))
}

// exemptRetryPause applies to a call that was written before, or had to wait for the working connection. A client that
// finds the leader by trial and error pauses between its tries. It ends after the client's longest back-off.
func (c *client) exemptRetryPause(call *call) bool {
	usable := later(c.route.workingAt, c.lostAt)
	retries := !c.traits.ChecksLeader && (call.conn != 0 || call.start.steps < usable.steps)
	return c.exempt("retry-pause", retries && !c.hasPassed(later(call.changedAt, usable), atLeast(c.traits.BackoffMax)))
}

// exemptBehindOtherWrite applies to a request while a connection other than the working one is being written. A client
// that has several may have chosen that one. It ends one slack after the write.
func (c *client) exemptBehindOtherWrite() bool {
	busy := first(c.conns, func(conn *conn) bool {
		return conn.id != c.route.working && !conn.down && (conn.writing || !c.hasReacted(conn.idleAt))
	})
	return c.exempt("behind-other-write", c.traits.EveryNode && busy != nil)
}
