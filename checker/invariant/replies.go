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

// isSending reports whether the client may still be inside the call that writes req. A process leaves that call as soon
// as its socket has the bytes, unless its thread is preempted.
func (c *client) isSending(req *request) bool {
	if c.traits.Sockets {
		return c.highest < c.resumes && req.writtenAt.running == c.running
	}
	return !req.sent
}

// noteEarlyRead applies when a process reads from conn while one of its threads is preempted.
func (c *client) noteEarlyRead(conn *conn) {
	for i := range c.obligations {
		if o := &c.obligations[i]; o.event.conn == conn.id {
			o.readEarly = true
		}
	}
}

// testedBy returns the rules of which o is an occasion. A process that leaves a reply in its socket until its send has
// returned, as one with a single thread does, finds the waiter however late it has registered that.
func (c *client) testedBy(o *obligation) Set {
	if c.traits.Sockets && !o.readEarly {
		return o.rules &^ only(rule.RegisterFirst)
	}
	return o.rules
}

// checkReply requires a call to return, now that its result is there. After a fatal frame, no reply counts.
func (c *client) checkReply(call *call, rules Set) {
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

// checkMatch requires a matching reply for an outcome that reports one.
func (c *client) checkMatch(e *trace.Event, call *call) {
	if call.reply.reports(e) || c.excuse(rule.Match, c.exemptSharedReply(e, call)) {
		return
	}
	if c.excuse(rule.Match, c.exemptStray(e, call)) {
		c.taintByStray(call, c.strayFor(e, call))
		return
	}

	conn := c.conn(call.conn)
	readsOn := conn != nil && !conn.down && conn.sawFatalFrame()
	switch in := &c.input; {
	case call.stage == answered:
		c.fail(call.replyRule, call.reply, "that contradicts %v", call.reply)
	case readsOn && conn.fatalRule != rule.Unmatched:
		c.fail(conn.fatalRule, conn.fatal, "nothing counts as a reply from %v on", conn.fatal)
	case in.answered && call.conn == in.conn:
		c.fail(rule.NoFIFO, in.mark, "%v answers another request", in.mark)
	case call.lost:
		c.fail(lossRule(call), some(trace.FrameSent), "its connection ended without a reply to it")
	case in.kind == trace.ReplyRead:
		c.fail(in.rule, in.mark, "%v does not answer its request", in.mark)
	default:
		c.fail(rule.Match, some(trace.FrameWritten), "no reply to it has arrived")
	}
}

// hasReplyFor reports whether a reply was delivered that call may take for the outcome in e.
func (c *client) hasReplyFor(e *trace.Event, call *call) bool {
	return call.reply.reports(e) || c.exemptStray(e, call)
}

// reports returns whether m is a reply that carries the outcome in e.
func (m *mark) reports(e *trace.Event) bool {
	switch e.Outcome {
	case trace.Granted:
		return m.frame == wire.OpGranted && m.token == e.Token
	case trace.Declined:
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

// exemptUnread applies to a call whose reply came just before its connection went down for another cause. The client
// may have closed it first. The call then ends like any other that has lost its connection.
func (c *client) exemptUnread(call *call) bool { return c.exempt("unread-reply", call.unread) }

// exemptOvertakenReply applies to a call whose reply came when the client had a cause to give it up, or to close its
// connection. The client may act on either first.
func (c *client) exemptOvertakenReply(call *call) bool {
	conn := c.conn(call.conn)
	closes := conn != nil && !conn.down && c.hasCause(conn)
	return c.exempt("overtaken-reply", c.mayGiveUp(call) || c.isWaitOver(call) || closes)
}

// exemptShared applies to a release of a grant that has another one. The client may join them or send each separately,
// so the trace does not tell which request and which reply are this call's own. It ends when the call has surely
// joined the others.
func (c *client) exemptShared(call *call) bool {
	return c.exempt("shared-release", call.shared && !c.hasJoined(call))
}

// hasJoined reports whether a shared release surely has one request with the other releases of its grant.
func (c *client) hasJoined(call *call) bool {
	switch {
	case !c.traits.JoinsReleases:
		return false
	case c.grants.find(call.name).orphaned:
		return false // the lane may have a request of its own
	case c.mayBeTurnedAway(call):
		return false
	case c.hasSlack():
		// The request may have ended by the time that the client got to the call, which then has a later one to itself.
		return call.stage == awaiting && !call.sentBefore && c.hasReacted(call.start)
	}
	return true
}

// exemptOwnRequest lets a shared release wait for a request of its own after a reply. It ends when none is in flight,
// although the client could have written it.
func (c *client) exemptOwnRequest(call *call) bool {
	if !c.exemptShared(call) {
		return false
	}
	_, idle := c.idleSince()
	return c.exempt("own-request", !idle || c.inFlight(call.name)) || c.exemptSharedWrite(call)
}

// exemptLaterReply lets a shared release pass over a reply if another has come since, which it must then heed.
func (c *client) exemptLaterReply(call *call, o *obligation) bool {
	return c.exempt("later-reply", call.shared && call.stage == answered && call.reply != o.event)
}

// exemptSharedReply lets a shared release repeat the result of any other release of its grant.
func (c *client) exemptSharedReply(e *trace.Event, call *call) bool {
	if !call.shared {
		return false
	}
	g := c.grants.find(call.name)
	seen := e.Outcome == trace.Released && g.released || e.Outcome == trace.NotFound && g.notFound
	return c.exempt("repeated-result", seen)
}

// fatal: Any other E, and any malformed, oversized or unknown frame, closes the connection.

func (c *client) checkFatal(conn *conn) {
	c.doubtLeader()
	c.mustClose(rule.Fatal, conn)
}

// checkMalformedWrite forbids the client to write such a frame itself.
func (c *client) checkMalformedWrite(e *trace.Event, conn *conn) {
	// A client that has failed to reject a challenge answers it, and that is the same violation.
	if conn.sawFatalFrame() || c.exemptTainted(conn.tainted) {
		return
	}
	switch {
	case e.WrongDigest && c.traits.Wire == trace.Wire03:
		c.fail(rule.Fatal, some(trace.ConnOpened), "the digest must be the unpadded base64url of the SHA-256 of the "+
			"whole secret, which has %d bytes in this run, followed by the whole nonce", c.config.SecretSize)
	case e.Offset > 0 && c.traits.Wire == trace.Wire03:
		c.fail(rule.Fatal, some(trace.ConnOpened), "the client has encoded a request wrongly: %s", requestFlaw(e.Word))
	default:
		c.fail(rule.Fatal, some(trace.ConnOpened),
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

// A stray is a reply that matched no request when it was delivered.
type stray struct {
	name
	reply   mark
	claimed bool // a request with its name was written afterwards
}

func (c *client) checkUnmatched(e *trace.Event, conn *conn) {
	c.input.rule = rule.Match
	c.mustClose(rule.Unmatched, conn)
	if c.hasSlack() && e.ID == 0 {
		c.strays = append(c.strays, stray{name: nameOf(e), reply: markOf(e)})
		if o := c.orphan(nameOf(e)); o != nil {
			c.dropRequirement(o, c.exemptStrayForOrphan())
		}
	}
}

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

// exemptStray lets a call take a forged reply that came ahead of its request. A client with slack may have registered
// the request, but not yet written it, so the trace may not even know its owner. It ends with the reply's connection.
func (c *client) exemptStray(e *trace.Event, call *call) bool {
	return c.exempt("stray-for-call", c.strayFor(e, call) != nil)
}

// strayFor returns the stray that call may have taken for the outcome in e, or nil.
func (c *client) strayFor(e *trace.Event, call *call) *stray {
	return first(c.strays, func(s *stray) bool {
		ownerUnknown := !call.release && call.conn == 0 && c.owner(s.id) == nil
		return s.reply.reports(e) && (s.name == call.name || ownerUnknown && s.key == call.key)
	})
}

// taintByStray applies when taker has taken s for its reply. The tracker has given up the connection of s, and the
// client has not, so they disagree about all that it carries. Other calls and connections are checked as before.
func (c *client) taintByStray(taker *call, s *stray) {
	taker.tainted = true
	if s.reply.frame == wire.OpGranted {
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
			c.dropRequirement(o, c.exemptTainted(true))
		}
	}
}

// exemptStrayForOrphan is the same for the release of an orphan, which the client then takes for answered.
func (c *client) exemptStrayForOrphan() bool { return c.exempt("stray-for-orphan", true) }

// exemptClaimedStray lets a connection stay open after such a reply, once the request for it has appeared.
func (c *client) exemptClaimedStray(conn *conn) bool {
	s := first(c.strays, func(s *stray) bool { return s.claimed && s.reply.conn == conn.id })
	return c.exempt("stray-claimed", s != nil && conn.fatalRule == rule.Unmatched)
}

// committed: An outcome never contradicts what the server committed.

func (c *client) checkCommitted(e *trace.Event, call *call) {
	if e.Outcome.InDoubt() || e.Outcome == trace.Declined || call.release && e.Outcome == trace.NotSent {
		return // it claims nothing about the lock
	}
	exempt := c.exemptForged(call)
	c.count(rule.Committed, exempt)
	if exempt {
		return
	}

	if call.release {
		if c.server.holds(call.name) {
			c.fail(rule.Committed, some(trace.LockGranted), "token %s still holds the lock", trace.NumberText(call.id))
		}
		return
	}
	var token uint64
	if call.conn != 0 {
		token = c.owner(call.id).token
	}
	switch granted := e.Outcome == trace.Granted; {
	case granted && token == 0:
		c.fail(rule.Committed, call.called, "the server has granted it nothing")
	case granted && token != e.Token, !granted && token != 0:
		c.fail(rule.Committed, some(trace.LockGranted), "the server has granted it token %s", trace.NumberText(token))
	}
}

// exemptForged applies to a call whose reply or grant may be forged. The client cannot know better. After a violation
// the trace does not tell which reply a call has taken, so any forging connection counts.
func (c *client) exemptForged(call *call) bool {
	forged := call.forged || call.release && c.grants.find(call.name).forged
	if call.tainted {
		forged = forged || len(c.strays) > 0 || first(c.conns, func(conn *conn) bool { return conn.forged }) != nil
	}
	return c.exempt("forged-reply", forged)
}
