package invariant

import (
	"slices"

	"ticketing/client/wire"
	"ticketing/model/rule"
	"ticketing/model/trace"
	"ticketing/model/wire03"
)

// match: A reply belongs to the request on its connection with the same side, key and identifier.
// no-fifo: The order of arrival never decides.
// register-first: The waiter is in the table before the first byte of its request can reach the wire.
// values: N and T are results, not errors.
// busy: B completes its acquire as Busy at once.

// replyRules returns the rules that require the reply in e to complete the call of req.
func (c *client) replyRules(e *trace.Event, req *request) Set {
	rules := only(rule.Match)
	if oldest := first(c.requests, func(other *request) bool { return other.conn == req.conn }); oldest != req {
		rules |= only(rule.NoFIFO)
	}
	if c.isSending(req) {
		rules |= only(rule.RegisterFirst)
	}
	if e.Frame == wire.OpTimedOut || e.Frame == wire.OpNotFound {
		rules |= only(rule.Values)
	}
	if e.Frame == wire.OpBusy {
		rules |= only(rule.Busy)
	}
	return rules
}

// isSending reports whether the client may still be inside the function that writes req. If it registers its waiters
// only after that function, it misses a reply that comes now.
func (c *client) isSending(req *request) bool {
	if c.traits.Sockets {
		// A real process leaves the system call as soon as its socket has the bytes, whenever the simulator ends the
		// write. It is still inside only if a thread is preempted, and no running time has passed since the write.
		preempted := c.highest < c.resumes
		return preempted && req.writtenAt.running == c.running
	}
	return !req.sent
}

// noteEarlyRead notes that a real process has read the replies on conn while one of its threads is preempted in a send.
// Only then do those replies test the rule register-first (see testedBy).
func (c *client) noteEarlyRead(conn *conn) {
	for i := range c.obligations {
		if o := &c.obligations[i]; o.event.conn == conn.id {
			o.readEarly = true
		}
	}
}

// testedBy returns the rules for which o counts as an occasion. For a real process, that includes register-first only
// if it has read the reply during its send. A process with a single thread leaves the reply in its socket until the
// send has returned, and so finds the waiter even if it registers that too late.
func (c *client) testedBy(o *obligation) Set {
	if c.traits.Sockets && !o.readEarly {
		return o.rules &^ only(rule.RegisterFirst)
	}
	return o.rules
}

// requireReturn requires call to return by the given rules, now that its reply has been delivered. It requires nothing
// if the reply follows a fatal frame, because the client need not read that far.
func (c *client) requireReturn(call *call, rules Set) {
	if !call.unread {
		c.mustReturn(rules, call)
	}
}

// checkReplyUsed forbids an outcome that ignores the reply to call.
func (c *client) checkReplyUsed(call *call) {
	if call.stage == answered && !c.mayIgnoreReply(call) {
		c.fail(call.replyRule, call.reply, "that ignores %v", call.reply)
	}
}

func (c *client) mayIgnoreReply(call *call) bool {
	return c.exemptUnread(call) || c.exemptShared(call) || c.exemptOvertakenReply(call)
}

// checkMatch checks an outcome that passes on a reply, such as Granted or TimedOut. That reply must have been delivered
// for call.
func (c *client) checkMatch(e *trace.Event, call *call) {
	if call.reply.carries(e) || c.countIfExempt(rule.Match, c.exemptSharedReply(e, call)) {
		return
	}
	if c.countIfExempt(rule.Match, c.exemptStray(e, call)) {
		c.taintByStray(call, c.strayFor(e, call))
		return
	}
	c.failMismatch(call)
}

// failMismatch reports that call returns a result which no reply to it has had. It blames the rule that best explains
// where the client has got that result from.
func (c *client) failMismatch(call *call) {
	conn := c.conn(call.conn)
	openAfterFatalFrame := conn != nil && !conn.down && conn.sawFatalFrame()
	switch in := &c.input; {
	case call.stage == answered:
		c.fail(call.replyRule, call.reply, "that contradicts %v", call.reply)
	case openAfterFatalFrame && conn.fatalRule != rule.Unmatched:
		// An unmatched reply is left to the cases below, since the client may have taken that very reply for its own.
		c.fail(conn.fatalRule, conn.fatal, "nothing counts as a reply from %v on", conn.fatal)
	case in.answered && call.conn == in.conn:
		c.fail(rule.NoFIFO, in.mark, "%v answers another request", in.mark)
	case call.lost:
		c.fail(lossRule(call), markOfKind(trace.FrameSent), "its connection ended without a reply to it")
	case in.kind == trace.ReplyRead:
		c.fail(in.rule, in.mark, "%v does not answer its request", in.mark)
	default:
		c.fail(rule.Match, markOfKind(trace.FrameWritten), "no reply to it has arrived")
	}
}

// hasReplyFor reports whether a reply was delivered that call may take for the outcome in e.
func (c *client) hasReplyFor(e *trace.Event, call *call) bool {
	return call.reply.carries(e) || c.exemptStray(e, call)
}

// carries reports whether m is a reply that justifies the outcome in e.
func (m *mark) carries(e *trace.Event) bool {
	switch e.Outcome {
	case trace.Granted:
		return m.frame == wire.OpGranted && m.token == e.Token
	case trace.Declined: // The client hands the grant back, so the caller gets no token to compare.
		return m.frame == wire.OpGranted
	case trace.TimedOut, trace.Expired:
		return m.frame == wire.OpTimedOut
	case trace.Busy:
		return m.frame == wire.OpBusy
	case trace.Released:
		return m.frame == wire.OpReleased
	case trace.NotFound:
		return m.frame == wire.OpNotFound
	}
	return false
}

// exemptUnread lets a call ignore a reply that the client may not have read: the reply followed a fatal frame, or came
// just before its connection went down for another cause. The call then ends like any that has lost its connection.
//
// For example, a grant is delivered, and the connection ends at once. A client with slack learns of the end first, and
// returns Indeterminate. That would be reported as a violation of match. The exemption ends when the call returns, or
// when a later request of the call is answered.
//
// Test trace: "passes by unread-reply" in testdata/replies.txt.
func (c *client) exemptUnread(call *call) bool { return c.exempt("unread-reply", call.unread) }

// exemptOvertakenReply lets a call ignore its reply while the client has a cause to give the call up, or to close its
// connection. The client may act on that cause before it reads the reply.
//
// For example, a grant is delivered, and the caller cancels right afterwards. A client with slack sees the cancel
// first, and returns Indeterminate. That would be reported as a violation of match. The exemption ends with the cause
// or the call, and gives the call no more time to return.
//
// Test trace: "passes by overtaken-reply" in testdata/replies.txt.
func (c *client) exemptOvertakenReply(call *call) bool {
	conn := c.conn(call.conn)
	closes := conn != nil && !conn.down && c.hasCauseToClose(conn)
	return c.exempt("overtaken-reply", c.mayGiveUp(call) || c.isStrictWaitOver(call) || closes)
}

// exemptShared lifts the checks that tie a shared release to one request and its reply. The client may join the
// releases of a grant or send each separately, so the trace does not tell which request is this call's own.
//
// For example, the client has sent the release of an orphan when a caller calls Release for the same grant, and cancels
// at once. The call has had no request of its own, and returns NotSent. That would be reported as a violation of
// not-sent. The exemption ends when the call has surely joined the other releases.
//
// Test trace: "passes by shared-release" in testdata/sending.txt.
func (c *client) exemptShared(call *call) bool {
	return c.exempt("shared-release", call.shared && !c.hasJoined(call))
}

// hasJoined reports whether call, a shared release, surely has one request in common with the other releases of its
// grant.
func (c *client) hasJoined(call *call) bool {
	switch {
	case !c.traits.JoinsReleases:
		return false
	case c.grants.find(call.name).orphaned:
		return false // The lane may have a request of its own.
	case c.mayBeTurnedAway(call):
		return false // A client that is full or closed may refuse the call instead.
	case c.hasSlack():
		// The request of the earlier release may have ended before the client got to this call, which then gets a new
		// one. So the call has surely joined only if no request was sent for it before the present one, and that still
		// awaits its reply one slack after the call began.
		return call.stage == awaiting && !call.sentBefore && c.hasReacted(call.start)
	}
	return true
}

// exemptOwnRequest lets a shared release stay open after a reply, to wait for the reply to a request of its own.
//
// For example, two callers release one grant, and the client writes a request for each. The reply R ends the first
// call, and the second waits for its N. That would be reported as a violation of match. The exemption ends when no
// release of the grant is in flight although a working connection is idle, unless the request may be stuck in the write
// of a closed connection.
//
// Test trace: "passes by own-request" in testdata/replies.txt.
func (c *client) exemptOwnRequest(call *call) bool {
	if !c.exemptShared(call) {
		return false
	}
	_, idle := c.idleSince()
	return c.exempt("own-request", !idle || c.inFlight(call.name)) || c.exemptSharedWrite(call)
}

// exemptLaterReply lifts o, the obligation of a shared release to return after a reply, if another reply has come for
// the call since.
//
// For example, the first of two releases gets R, and a client with slack then writes a request for the second, which
// gets N. The second call returns within the slack of the N, but not within that of the R. That would be reported as a
// violation of match. The exemption ends with o: the later reply has imposed an obligation of its own.
//
// Test trace: "passes by later-reply" in testdata/replies.txt.
func (c *client) exemptLaterReply(call *call, o *obligation) bool {
	return c.exempt("later-reply", call.shared && call.stage == answered && call.reply != o.event)
}

// exemptSharedReply lets a shared release return the result of any other release of its grant.
//
// For example, a release has returned Released, and a caller releases the same grant again. The client remembers the
// result, and returns it without a request. That would be reported as a violation of match. The exemption covers only a
// result that some reply has had, and ends with the call.
//
// Test trace: "passes by repeated-result" in testdata/replies.txt.
func (c *client) exemptSharedReply(e *trace.Event, call *call) bool {
	if !call.shared {
		return false
	}
	g := c.grants.find(call.name)
	seen := e.Outcome == trace.Released && g.released || e.Outcome == trace.NotFound && g.notFound
	return c.exempt("repeated-result", seen)
}

// fatal: An E whose code has no back-off closes the connection, and so does a malformed, oversized or unknown frame.

// observeFatalFrame handles a frame that is fatal by the rule of that name. The client must close conn. As after any
// error, it may look for the leader anew, so none of its connections counts as working any more.
func (c *client) observeFatalFrame(conn *conn) {
	c.doubtLeader()
	c.mustClose(rule.Fatal, conn)
}

// checkMalformedWrite reports that the client writes a malformed frame or a wrong digest.
func (c *client) checkMalformedWrite(e *trace.Event, conn *conn) {
	// A client that overlooks a malformed challenge answers it with a wrong digest. That one mistake is reported when
	// the client does not close the connection.
	if conn.sawFatalFrame() || c.exemptTainted(conn.tainted) {
		return
	}
	switch {
	case e.WrongDigest && c.traits.Wire == trace.Wire03:
		c.fail(rule.Fatal, markOfKind(trace.ConnOpened),
			"the digest must be the unpadded base64url of the SHA-256 of the "+
				"whole secret, which has %d bytes in this run, followed by the whole nonce", c.config.SecretSize)
	case e.Offset > 0 && c.traits.Wire == trace.Wire03: // The digest is at offset 0, and only requests follow it.
		c.fail(rule.Fatal, markOfKind(trace.ConnOpened),
			"the client has encoded a request wrongly: %s", requestFlaw(e.Word))
	default:
		c.fail(rule.Fatal, markOfKind(trace.ConnOpened),
			"a client writes the digest of the challenge, then only valid requests")
	}
}

// requestFlaw says why the bytes at the start of data are no request of wire 0.3.
func requestFlaw(data []byte) string {
	switch _, err := wire03.ParseRequest(data, new(wire.Message)); err {
	case wire.ErrOp:
		return "its first byte is neither A nor R"
	case wire.ErrLease:
		return "its lease is 0"
	case wire.ErrKey:
		return "what follows its header is not a key of 1 to 128 bytes of UTF-8 without a space or CR"
	}
	return "it has no line feed within the size of a frame"
}

// unmatched: A well-formed reply with no waiter closes the connection.

// A stray is a reply that matched no request when it was delivered. A client with slack may match it all the same, with
// a request that it has registered but not yet written.
type stray struct {
	name
	reply   mark
	claimed bool // a request with its name was written afterwards
}

// observeUnmatched handles a reply that matches no request. The client must close conn.
func (c *client) observeUnmatched(e *trace.Event, conn *conn) {
	c.input.rule = rule.Match // A client that completes a call with this reply has matched it wrongly.
	c.mustClose(rule.Unmatched, conn)

	// On wire 0.4, a reply with an unknown ID has no name by which it could be tied to a later request.
	if c.hasSlack() && e.ID == 0 {
		c.strays = append(c.strays, stray{name: nameOf(e), reply: markOf(e)})
		if o := c.orphan(nameOf(e)); o != nil {
			c.waiveIf(o, c.exemptStrayForOrphan())
		}
	}
}

// noteStrayClaimed marks the strays that match req, which is being written.
func (c *client) noteStrayClaimed(req *request) {
	for i := range c.strays {
		s := &c.strays[i]
		s.claimed = s.claimed || s.name == req.name && s.reply.conn == req.conn
	}
}

// forgetStrays forgets the strays of connections whose end the client has noticed.
func (c *client) forgetStrays() {
	if len(c.strays) > 0 && c.hasReacted(c.endedAt) {
		c.strays = slices.DeleteFunc(c.strays, func(s stray) bool { return c.conn(s.reply.conn) == nil })
	}
}

// exemptStray lets a call take a stray for its reply. A client with slack may have registered the request of the call
// before the trace shows it.
//
// For example, the client registers an acquire, and a faulty node sends a T with the right owner before the request is
// written. The client returns TimedOut. That would be reported as a violation of match. The exemption ends once the
// client has noticed the end of the stray's connection.
//
// Test trace: "passes by stray-for-call" in testdata/replies.txt.
func (c *client) exemptStray(e *trace.Event, call *call) bool {
	return c.exempt("stray-for-call", c.strayFor(e, call) != nil)
}

// strayFor returns the stray that call may have taken for the outcome in e, or nil.
func (c *client) strayFor(e *trace.Event, call *call) *stray {
	return first(c.strays, func(s *stray) bool {
		if !s.reply.carries(e) {
			return false
		}
		if s.name == call.name {
			return true
		}

		// The trace shows the owner of an acquire only when it is written. Until then, it may be any unused owner.
		unwrittenAcquire := !call.release && call.conn == 0
		return unwrittenAcquire && s.key == call.key && c.owner(s.id) == nil
	})
}

// taintByStray taints taker, which has taken s for its reply, and all that the connection of s carries. The tracker has
// given that connection up and the client has not, so they disagree about it from now on. Other calls and connections
// are checked as before.
func (c *client) taintByStray(taker *call, s *stray) {
	taker.tainted = true
	if s.reply.frame == wire.OpGranted {
		// The tracker took this grant for nobody's, so it has not counted the room that the client reserves for it.
		c.noteUnseenGrant()
	}
	if conn := c.conn(s.reply.conn); conn != nil {
		conn.tainted = true
	}
	for i := range c.calls {
		if call := &c.calls[i]; call.conn == s.reply.conn {
			call.tainted = true
		}
	}
	for i := range c.orphans {
		if o := &c.orphans[i]; o.delivery.conn == s.reply.conn {
			c.waiveIf(o, c.exemptTainted(true))
		}
	}
}

// exemptStrayForOrphan lets a client with slack take a stray for the reply to the release of an orphan, which it has
// registered but not yet written. It has no condition of its own, because its caller has found such a stray.
//
// For example, the client dials to release token 7, and a faulty node sends N for that token first. The client takes
// the release for answered, and never writes it. That would be reported as a violation of lane or orphan. The exemption
// ends with the orphan.
//
// Test trace: "passes by stray-for-orphan" in testdata/replies.txt.
func (c *client) exemptStrayForOrphan() bool { return c.exempt("stray-for-orphan", true) }

// exemptClaimedStray lets conn stay open after a stray, once a request that matches the stray has been written on it.
//
// For example, a client with slack registers an acquire, and a forged T for it arrives just before the request is
// written. To the client that reply has a waiter, so it keeps the connection. That would be reported as a violation of
// unmatched. The exemption ends with the connection.
//
// Test trace: "passes by stray-claimed" in testdata/replies.txt.
func (c *client) exemptClaimedStray(conn *conn) bool {
	s := first(c.strays, func(s *stray) bool { return s.claimed && s.reply.conn == conn.id })
	return c.exempt("stray-claimed", s != nil && conn.fatalRule == rule.Unmatched)
}

// committed: An outcome never contradicts what the server committed.

// checkCommitted compares what the outcome in e says about the lock with what the server has committed.
func (c *client) checkCommitted(e *trace.Event, call *call) {
	if e.Outcome.InDoubt() || e.Outcome == trace.Declined || call.release && e.Outcome == trace.NotSent {
		return // The outcome claims nothing about the lock.
	}
	exempt := c.exemptForged(call)
	c.count(rule.Committed, exempt)
	switch {
	case exempt:
	case !call.release:
		c.checkAcquireCommitted(e, call)
	case c.server.holds(call.name):
		c.fail(rule.Committed, markOfKind(trace.LockGranted), "token %s still holds the lock",
			trace.NumberText(call.id))
	}
}

// checkAcquireCommitted requires an acquire to return Granted if, and only if, the server has granted it the lock, and
// to return the same token.
func (c *client) checkAcquireCommitted(e *trace.Event, call *call) {
	var token uint64
	if call.conn != 0 { // An acquire that was never written has no owner, and so no grant.
		token = c.owner(call.id).token
	}
	switch granted := e.Outcome == trace.Granted; {
	case granted && token == 0:
		c.fail(rule.Committed, call.called, "the server has granted it nothing")
	case granted && token != e.Token, !granted && token != 0:
		c.fail(rule.Committed, markOfKind(trace.LockGranted), "the server has granted it token %s",
			trace.NumberText(token))
	}
}

// exemptForged lets the outcome of call contradict the server's commits if its reply, or the grant that it releases,
// may be forged. The client cannot know better.
//
// For example, a faulty node answers a release with R and does not execute it. The client returns Released, although
// the token still holds the lock. That would be reported as a violation of committed. The exemption ends with the call.
//
// Test trace: "passes by forged-reply" in testdata/replies.txt.
func (c *client) exemptForged(call *call) bool {
	forged := call.forged || call.release && c.grants.find(call.name).forged
	if call.tainted {
		// The trace does not tell which reply a tainted call has taken, so any stray or forging connection counts.
		forged = forged || len(c.strays) > 0 || first(c.conns, func(conn *conn) bool { return conn.forged }) != nil
	}
	return c.exempt("forged-reply", forged)
}
