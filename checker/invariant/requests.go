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

// checkTerms compares the acquire frame in e with what the caller of call has asked for.
func (c *client) checkTerms(e *trace.Event, call *call) {
	c.count(rule.Terms, false)
	switch {
	case int32(e.Key) != call.key:
		c.fail(rule.Terms, call.called, "the caller asked for %s, and the frame names %s",
			c.keyText(int16(call.key)), c.lockText(e))
	case !call.acceptsLease(e.Lease):
		c.fail(rule.Terms, call.called, "the caller asked for a lease of %d ms, and the frame says %d ms",
			call.lease, e.Lease)
	default:
		c.checkWait(e, call)
	}
}

// acceptsLease reports whether a lease of ms milliseconds is the one that call has asked for. It may be rounded up as
// far as to whole seconds.
func (call *call) acceptsLease(ms uint32) bool {
	return ms >= call.lease && millis(ms) <= ceilSeconds(call.lease)
}

// checkAcquireWithoutCall checks the acquire frame in e, which the simulator has attributed to no open call. It reports
// whether the frame belongs to a call whose caller was told that it was not sent. That becomes a violation of not-sent
// if the transport accepts a byte of the frame.
func (c *client) checkAcquireWithoutCall(e *trace.Event) (withdrawn bool) {
	// The frame may be that of a call which has returned.
	if u, ok := c.takeUnwritten(e); ok {
		return !c.countIfExempt(rule.NotSent, u.mayStillAppear)
	}
	if owner := c.owner(e.Owner.N); owner != nil && owner.sent {
		return false // The frame repeats an owner, which has been reported under no-resend.
	}
	if c.countIfExempt(rule.Terms, c.exemptForgottenCall()) {
		c.forgotten--
		return false
	}

	c.checkAgainstLikelyCall(e)
	return false
}

// checkAgainstLikelyCall compares the acquire frame in e, which belongs to no call, with the open call that the client
// has most likely meant. The report can then say what the client has got wrong.
func (c *client) checkAgainstLikelyCall(e *trace.Event) {
	switch call := c.likelyCall(e); {
	case call == nil:
		c.failWithClosestCall(rule.Terms, trace.AcquireCalled, "no caller is waiting to send an acquire")
	case e.Op == 0 && int32(e.Key) == call.key && call.acceptsLease(e.Lease):
		// The simulator has found no call for the frame, although its key and lease are right. So this is a client that
		// tells the simulator which call has which owner, and it has written another owner.
		c.count(rule.Terms, false)
		c.fail(rule.Terms, call.called, "it differs from the %s in its owner: the client has given %s to no open call",
			c.callText(call), e.OwnerText())
	default:
		c.checkTerms(e, call)
	}
}

// likelyCall returns the unsent acquire that the frame in e resembles most, or nil if there is none. Of equally likely
// calls, it returns the oldest. For most clients, the simulator finds the call of a frame by its key and its lease, so
// a frame in which either is wrong comes without a call.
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
	const leaseWeight = wire03.MaxKey + 1 // more than any number of shared bytes
	if call.key == int32(e.Key) {
		return 2 * leaseWeight
	}
	if ceilSeconds(call.lease) == millis(e.Lease) {
		n = leaseWeight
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
			return call, fmt.Sprintf("key: the call has %s, and the frame %s",
				c.keyText(int16(call.key)), c.lockText(e))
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

// failWithClosestCall is like fail, for a request that belongs to no call. If the request nearly fits an open call, the
// report also says how the two differ.
func (c *client) failWithClosestCall(i rule.Invariant, related trace.Kind, note string) {
	f := newFailure(c.event, i.String(), related, note)
	if call, difference := c.closestCall(); call != nil {
		f.Call = call.op
		f.Notes = append(f.Notes, "it matches no call, and differs from the "+c.callText(call)+" in its "+difference)
	}
	c.report(i, f, 0)
}

// noteNearMiss handles a release that is being written, if its key is one that the workload does not use. That breaks
// no rule. But if the release has the token of an open call, the client has probably mangled the key. The request of
// that call will then never appear, and the report of that can say why.
func (c *client) noteNearMiss(release name) {
	if release.key >= trace.None {
		return
	}
	if call, difference := c.closestCall(); call != nil {
		call.nearMiss = "the release that the client has written matches no call, and differs from this one in its " +
			difference
	}
}

// checkWait compares the wait in the acquire frame e with that of call. It may be rounded up, and shortened by the time
// that the call has spent so far.
func (c *client) checkWait(e *trace.Event, call *call) {
	wait := millis(e.Wait)
	remaining := call.start.reading + millis(call.wait) - c.highest
	switch {
	case wait == 0 && c.traits.Wire == trace.Wire03:
		c.fail(rule.Terms, call.called,
			"the caller asked for a wait of %d ms, and the frame says 0, which waits forever", call.wait)
	case wait > ceilSeconds(call.wait), wait > 0 && call.wait == 0 && c.traits.Wire == trace.Wire04:
		c.fail(rule.Terms, call.called, "the caller asked for a wait of %d ms, and the frame says %d ms",
			call.wait, e.Wait)
	case wait+resolution < remaining && !c.countIfExempt(rule.Terms, c.exemptCutByDeadline(call, wait)):
		c.fail(rule.Terms, call.called, "the caller asked for a wait of %d ms, of which %s are left, and the frame "+
			"says %d ms", call.wait, trace.Span(remaining), e.Wait)
	}
}

// checkReportedLease requires the grant that call returns in e to report the lease that the caller has asked for.
func (c *client) checkReportedLease(e *trace.Event, call *call) {
	if !call.acceptsLease(e.Lease) {
		c.fail(rule.Terms, call.called, "the caller asked for a lease of %d ms, and its grant says %d ms",
			call.lease, e.Lease)
	}
}

// checkValidity checks for how long the grant that call returns is said to be valid. That time is in e.Deadline, which
// is 0 if the client does not say. The client has to assume that the lease began as soon as the request was written.
func (c *client) checkValidity(e *trace.Event, call *call) {
	if e.Deadline == 0 || call.conn == 0 || c.exemptTainted(call.tainted) {
		return
	}
	excess := c.reading + e.Deadline - c.owner(call.id).leaseEnds
	if excess > resolution && !c.countIfExempt(rule.Terms, c.exemptLateReport(excess)) {
		c.fail(rule.Terms, markOfKind(trace.FrameWritten),
			"that is %s too long: the lease may have begun as soon as the request was written", trace.Span(excess))
	}
}

// exemptLateReport lets a client with slack overstate the validity of a grant by the time for which the client was held
// up between working out the validity and returning. excess is by how much the validity is too long.
//
// For example, the client finds that 700 ms of the lease are left, is preempted for 50 ms, and then returns the grant
// as valid for 700 ms. That would be reported as a violation of terms. The exemption covers only the delays within one
// slack before the return. While the clock catches up after it was set back, delays do not show, and any excess passes.
//
// Test trace: "passes by late-report" in testdata/requests.txt.
func (c *client) exemptLateReport(excess trace.Time) bool {
	delaysUnknown := c.reading < c.highest
	return c.exempt("late-report", c.hasSlack() && (excess <= resolution+c.recentDelay() || delaysUnknown))
}

// exemptCutByDeadline lets the client shorten the wait of call, so that the reply T arrives before the caller's
// deadline.
//
// For example, a caller asks for a wait of 9 s, with a deadline in 3.4 s. A client with a ReplyTimeout of 500 ms writes
// a wait of 2 s, because the reply after 3 s could come too late. That would be reported as a violation of terms. The
// exemption covers one frame, and ends where a wait of one more second would have fitted.
//
// Test trace: "passes by cut-by-deadline" in testdata/requests.txt.
func (c *client) exemptCutByDeadline(call *call, wait trace.Time) bool {
	longer := wait + trace.Second
	oneMoreSecond := longer + driftDuring(longer) + orOneSecond(c.traits.ReplyTimeout)

	// The negative span asks whether the deadline is less than that time away.
	return c.exempt("cut-by-deadline", c.mayHavePassed(call.deadline, -oneMoreSecond))
}

// driftDuring returns what a client may allow for the drift of the server's clock during a wait.
func driftDuring(wait trace.Time) trace.Time { return wait / 1000 }

// prompt: A request is written as soon as a working connection is idle. Without any connection, the client dials.

// idleSince returns since when the working connection has been ready for a request. It returns false if there is no
// working connection, or if that is not ready.
func (c *client) idleSince() (moment, bool) {
	conn := c.conn(c.route.working)
	if conn == nil || conn.writing || conn.torn {
		return moment{}, false
	}
	if !c.mustRead(conn) || c.exemptChecking(conn) {
		return moment{}, false // The client could write, but need not.
	}

	// The loss of any connection restarts the time, because the client may have chosen that one for the request.
	return later(later(conn.idleAt, c.route.workingAt), c.lostAt), true
}

// needsRequest reports whether call can go on only with a request that has not been written.
func (call *call) needsRequest() bool {
	return call.stage == queued && call.op != trace.CloseOp && (call.release || !call.sent)
}

// checkPrompt reports a call whose request the client does not write, although the working connection is idle.
func (c *client) checkPrompt() {
	since, idle := c.idleSince()
	if !idle || !c.hasReacted(since) {
		return
	}
	for i := range c.calls {
		call := &c.calls[i]
		overdue := call.needsRequest() && c.hasReacted(call.changedAt)
		if overdue && !c.countOnceIfExempt(&call.counted, rule.Prompt, c.mayHoldBack(call)) {
			c.failOmission(rule.Prompt, c.eventOf(&call.called), markOfKind(trace.ReplyRead),
				"%s", c.whyUnwritten(call))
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

// countPrompt counts an occasion of prompt when the request of call is written on conn, if that is the working
// connection. call may be nil.
func (c *client) countPrompt(call *call, conn *conn) {
	if call != nil && conn.id == c.route.working {
		c.countUnlessCounted(call.counted, rule.Prompt, c.mayHoldBack(call))
	}
}

// mayHoldBack reports whether an exemption lets the client leave the request of call unwritten.
func (c *client) mayHoldBack(call *call) bool {
	return c.exemptTainted(call.tainted) || c.exemptEnding(call) || c.exemptAtCapacity(call) ||
		c.exemptRetryPause(call) || c.exemptSharedWrite(call) || c.exemptBehindOtherWrite()
}

// checkDialsForCalls requires a client that has no connection to dial within its longest back-off, if a call needs a
// request.
func (c *client) checkDialsForCalls() {
	if len(c.conns) > 0 || c.traits.BackoffMax == 0 || c.exemptClosing() {
		return
	}
	for i := range c.calls {
		call := &c.calls[i]
		overdue := call.needsRequest() && c.hasPassed(later(call.start, c.endedAt), c.traits.BackoffMax)
		if overdue && !c.exemptTainted(call.tainted) {
			c.failOmission(rule.Prompt, c.eventOf(&call.called), markOfKind(trace.DialStarted),
				"the client has no connection, and does not dial within its longest back-off of %s",
				trace.Span(c.traits.BackoffMax))
		}
	}
}

// exemptChecking lets the client hold back requests while a leader check is in flight on conn, until it knows that the
// node is alive and leads.
//
// For example, the client tests its working connection with a leader check, and a caller calls Acquire before the
// reply. The client writes the acquire only after that reply. That would be reported as a violation of prompt. The
// exemption ends with the reply or the connection, and the guarantee "stall" limits how long that takes.
//
// Test trace: "passes by checking" in testdata/requests.txt.
func (c *client) exemptChecking(conn *conn) bool {
	check := first(c.requests, func(req *request) bool { return req.conn == conn.id && req.isLeaderCheck() })
	return c.exempt("checking", check != nil)
}

// exemptEnding lets a client with slack leave the request of call unwritten once it has a cause to give the call up.
//
// For example, a client with a slack of 10 ms gets to an acquire only when its deadline of 5 ms has passed. It writes
// nothing, and returns NotSent after 15 ms. That would be reported as a violation of prompt. The exemption ends with
// the call.
//
// Test trace: "passes by ending-call" in testdata/requests.txt.
func (c *client) exemptEnding(call *call) bool {
	return c.exempt("ending-call", c.hasSlack() && c.mayGiveUp(call))
}

// exemptRetryPause lets a client without leader checks pause before it writes the request of call, if the call was
// written before or has had to wait for the working connection. Such a client finds the leader by trial and error, and
// backs off between its tries.
//
// For example, a release loses its connection. The next connection works, but the call is still backing off and leaves
// it idle. That would be reported as a violation of prompt. The exemption ends after the client's longest back-off.
//
// Test trace: "passes by retry-pause" in testdata/requests.txt.
func (c *client) exemptRetryPause(call *call) bool {
	usableSince := later(c.route.workingAt, c.lostAt)
	isRetry := call.conn != 0 || call.start.steps < usableSince.steps
	pauseOver := c.hasPassed(later(call.changedAt, usableSince), orOneSecond(c.traits.BackoffMax))
	return c.exempt("retry-pause", !c.traits.ChecksLeader && isRetry && !pauseOver)
}

// exemptBehindOtherWrite lets a client that connects to every node hold back a request while a connection other than
// the working one is being written. The client may have chosen that connection for the request.
//
// For example, connection 1 works and is idle, and a write on connection 2 blocks. The client queues an acquire behind
// that write. That would be reported as a violation of prompt. The exemption ends one slack after the write, except
// that the release of an orphan stays waived.
//
// Test trace: "passes by behind-other-write" in testdata/requests.txt.
func (c *client) exemptBehindOtherWrite() bool {
	busy := first(c.conns, func(conn *conn) bool {
		return conn.id != c.route.working && !conn.down && (conn.writing || !c.hasReacted(conn.idleAt))
	})
	return c.exempt("behind-other-write", c.traits.EveryNode && busy != nil)
}
