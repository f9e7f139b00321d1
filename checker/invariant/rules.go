package invariant

import (
	"slices"

	"ticketing/client/wire"
	"ticketing/model/rule"
	"ticketing/model/trace"
)

// This file has the invariants of the basic rules, each below the text of its rule.

// match: A reply belongs to the request on its connection with the same side, key and identifier.

// checkMatch requires a matching reply for an outcome that reports one.
func (c *client) checkMatch(e *trace.Event, k *call) {
	closer := c.closingFrame(k.conn)
	switch in := &c.input; {
	case k.reply.reports(e), c.sharesReply(e, k), c.tookStray(e, k):
	case k.answered():
		c.fail(k.replyRule, k.reply, "that contradicts %v", k.reply)
	case closer != nil && closer.rule != rule.Unmatched:
		frame := causeOf(&closer.event)
		c.fail(closer.rule, frame, "nothing counts as a reply from %v on", frame)
	case in.answered && k.conn == in.conn:
		c.fail(rule.NoFIFO, in.cause, "%v answers another request", in.cause)
	case in.cause.kind == trace.ReplyRead && !k.lost:
		c.fail(in.rule, in.cause, "%v does not answer its request", in.cause)
	case k.lost:
		c.fail(lossRule(k), some(trace.FrameSent), "its connection ended without a reply to it")
	default:
		c.fail(rule.Match, some(trace.FrameWritten), "no reply to it has arrived")
	}
}

// reports returns whether c is a reply that carries the outcome in e.
func (c cause) reports(e *trace.Event) bool {
	switch e.Outcome {
	case trace.Granted:
		return c.frame == wire.OpGranted && c.token == e.Token
	case trace.Declined:
		return c.frame == wire.OpGranted
	case trace.TimedOut, trace.Expired:
		return c.frame == wire.OpTimedOut
	case trace.Busy:
		return c.frame == wire.OpBusy
	case trace.Released:
		return c.frame == wire.OpReleased
	case trace.NotFound:
		return c.frame == wire.OpNotFound
	}
	return false
}

// sharesReply reports whether k has the outcome of one of several releases of its grant.
func (c *client) sharesReply(e *trace.Event, k *call) bool {
	g := c.grant(k.name)
	return k.ambiguous && (e.Outcome == trace.Released && g.released || e.Outcome == trace.NotFound && g.notFound)
}

// tookStray reports whether k has the outcome of a reply that arrived ahead of its request.
func (c *client) tookStray(e *trace.Event, k *call) bool {
	for _, s := range c.strays {
		ownerUnknown := !k.release && k.conn == 0 && c.attempt(s.id) == nil
		if s.reply.reports(e) && (s.name == k.name || ownerUnknown && s.key == k.key) {
			c.waive(rule.Unmatched, s.conn)
			c.dropDuties()
			c.unseen = true
			k.suspect = true
			return true
		}
	}
	return false
}

// checkReply requires k to return, now that its reply is there.
func (c *client) checkReply(k *call, n *conn, rules Set) {
	k.reply = c.input.cause
	k.replyRule = c.input.rule
	k.unread = !c.reads(n)
	k.writing = false
	k.sent = true
	if k.cancelled {
		c.excuse(n)
		c.waive(rule.Cancel, n.id) // the client may see the reply first
	} else if !k.unread && !k.ambiguous {
		c.score.Exercised |= rules
		c.mustReturn(k.replyRule, k)
	}
}

// checkReplyUsed forbids Indeterminate for a call whose reply came in time.
func (c *client) checkReplyUsed(k *call) {
	if !k.answered() || k.unread || k.ambiguous || k.cancelled || c.closing || c.fast >= k.patience || c.waitIsOver(k) {
		return
	}
	if n := c.conn(k.conn); n == nil || !c.excused(n) {
		c.fail(k.replyRule, k.reply, "that ignores %v", k.reply)
	}
}

// no-fifo: The order of arrival never decides.
// register-first: The waiter is in the table before the first byte of its request can reach the wire.
// values: N and T are results, not errors.
// busy: B completes its acquire as Busy at once.

// replyRules returns the rules that require a matching reply to complete its call. The reply is early if the write of
// its request has not ended, and overtakes if an older request on its connection is unanswered.
func replyRules(frame wire.Op, early, overtakes bool) Set {
	rules := only(rule.Match)
	if overtakes {
		rules |= only(rule.NoFIFO)
	}
	if early {
		rules |= only(rule.RegisterFirst)
	}
	if frame == wire.OpTimedOut || frame == wire.OpNotFound {
		rules |= only(rule.Values)
	}
	if frame == wire.OpBusy {
		rules |= only(rule.Busy)
	}
	return rules
}

// mostSpecific returns the one of replyRules to blame if the reply is mishandled.
func mostSpecific(rules Set) rule.Invariant {
	for _, rule := range [...]rule.Invariant{rule.RegisterFirst, rule.Busy, rule.Values, rule.NoFIFO} {
		if rules&only(rule) != 0 {
			return rule
		}
	}
	return rule.Match
}

// checkKeptOpen forbids treating a harmless input as an error: a matching reply, an L, a valid frame or its start.
// A client may close a connection that is idle, unless an L is all that can have prompted it.
func (c *client) checkKeptOpen(n *conn) {
	in := &c.input
	if in.conn != n.id || !c.reads(n) || c.excused(n) || c.cutsWait(n) {
		return
	}
	inUse := slices.ContainsFunc(c.requests, func(r request) bool { return r.conn == n.id })
	if inUse || in.rule == rule.Notice && !in.settled {
		c.fail(in.rule, in.cause, "%v is no reason to close it, and nothing has timed out", in.cause)
	}
}

// moved: M closes the connection. Its address becomes the leader hint if, and only if, it is configured.

func (c *client) checkMoved(e *trace.Event, n *conn) {
	c.input.rule = rule.Moved
	c.takeHint(e, n)
	c.mustClose(rule.Moved, n)
	n.spoiled = true
}

// notice: L updates the hint, keeps the connection (see checkKeptOpen), and completes nothing (see checkMatch).

func (c *client) checkNotice(e *trace.Event, n *conn) {
	c.input.rule = rule.Notice
	c.takeHint(e, n)
	if c.reads(n) && !n.excused {
		c.exercise(rule.Notice)
	}
}

// takeHint notes where an M or L sends the next dial. A node that names itself leaves that open.
func (c *client) takeHint(e *trace.Event, n *conn) {
	c.doubtLeader()
	n.hinting = true
	c.redirect = e.Frame
	i := slices.IndexFunc(c.config.Addrs, func(addr string) bool { return addr == string(e.Word) })
	if i < 0 {
		return
	}

	node := int16(i % c.config.Nodes)
	c.named |= 1 << node
	if node == n.node && e.Frame == wire.OpNotice {
		c.revokeHint(e, n)
		return
	}
	c.waiveHint()
	if c.reads(n) && node != n.node && !c.config.Traits.EveryNode {
		c.hint = causeOf(e)
		c.hintNode = node
	}
}

// revokeHint forbids following the hint, provided that the client has no other reason to dial that node.
func (c *client) revokeHint(e *trace.Event, n *conn) {
	if c.hint != (cause{}) && c.reads(n) && n.proven && c.config.Traits.Redials {
		c.revoked = causeOf(e)
	}
	c.hint = cause{}
}

// waiveHint lets the next dial go to any node.
func (c *client) waiveHint() {
	c.hint = cause{}
	c.revoked = cause{}
}

// checkHint requires a dial to go to a configured address, and to the hint if there is one.
func (c *client) checkHint(e *trace.Event) {
	switch {
	case e.Node == trace.None:
		c.fail(hintRule(c.redirect), some(trace.ReplyRead), "that address is not configured")
	case c.hint != cause{} && e.Node != c.hintNode && !c.redundant:
		c.fail(hintRule(c.hint.frame), c.hint, "%v named node %d as the leader", c.hint, c.hintNode)
	case c.revoked != cause{} && e.Node == c.hintNode && !c.redundant:
		c.fail(hintRule(c.revoked.frame), c.revoked, "that follows a hint from before %v", c.revoked)
	}
}

func hintRule(frame wire.Op) rule.Invariant {
	switch frame {
	case wire.OpNotice:
		return rule.Notice
	case wire.OpError:
		return rule.Backoff
	}
	return rule.Moved
}

// backoff: E no_leader, not_active and auth_failed close the connection, and the next dial waits. E no_leader also
// forgets the hint.

func asksForBackoff(e *trace.Event) bool {
	switch string(e.Word) {
	case wire.CodeNoLeader, wire.CodeNotActive, wire.CodeAuthFailed:
		return e.Frame == wire.OpError
	}
	return false
}

func (c *client) checkBackoff(e *trace.Event, n *conn) {
	c.input.rule = rule.Backoff
	if string(e.Word) == wire.CodeNoLeader {
		c.revokeHint(e, n)
	}
	if c.reads(n) {
		c.refusals[n.node] = max(c.fast+1, c.atLeast(c.config.Traits.BackoffMin))
	}
	c.mustClose(rule.Backoff, n)
	n.spoiled = true
}

// checkBackedOff forbids a dial during a back-off. A client that connects to every node backs off from each separately.
// With several connections to one node, the trace does not tell which of them a dial replaces.
func (c *client) checkBackedOff(e *trace.Event) {
	for node, end := range c.refusals {
		if c.fast < end && !c.redundant && (node == int(e.Node) || !c.config.Traits.EveryNode) {
			c.fail(rule.Backoff, some(trace.ReplyRead),
				"the back-off after the error from node %d lasts at least %v longer",
				node, end-c.fast)
		}
	}
}

// fatal: Any other E, and any malformed, oversized or unknown frame, closes the connection.

func (c *client) checkFatal(n *conn) {
	c.troubled = true
	c.mustClose(rule.Fatal, n)
	n.spoiled = true
}

// checkWellFormed forbids the client to write such a frame itself.
func (c *client) checkWellFormed(e *trace.Event, n *conn) {
	if e.Frame == wire.OpNone && !n.spoiled {
		c.fail(rule.Fatal, some(trace.ConnOpened),
			"a client writes the digest of the challenge, then only valid requests")
	}
}

// unmatched: A well-formed reply with no waiter closes the connection. If it is an A, its token is an orphan, unless
// it repeats the grant of a caller.

func (c *client) checkUnmatched(e *trace.Event, n *conn) {
	if c.hasSlack() {
		c.strays = append(c.strays, stray{name: nameOf(e), conn: n.id, reply: causeOf(e)})
		if o := c.orphan(nameOf(e)); o != nil {
			o.owed = false // the client may take this for the reply to a release that it is about to write
		}
	}
	if e.Frame == wire.OpGranted {
		if g := c.grant(releaseOf(e)); g == nil || !g.claimed || g.givenUp || g.orphaned || c.mayOvertake(g, n) {
			c.checkOrphan(e, n)
		}
	}
	c.closeUnmatched(n)
}

func (c *client) closeUnmatched(n *conn) {
	c.input.rule = rule.Match
	c.troubled = true
	c.mustClose(rule.Unmatched, n)
	n.spoiled = true
}

// mayOvertake reports whether the client may handle a repetition of g on n before the reply that g came with. Slack
// leaves open the order of frames on different connections.
func (c *client) mayOvertake(g *grant, n *conn) bool {
	return c.hasSlack() && slices.ContainsFunc(c.calls, func(k call) bool {
		return !k.release && k.key == g.key && k.reply.token == g.id && k.conn != n.id
	})
}

// ends-sent: However a connection ends, every acquire sent on it without a reply becomes Indeterminate.
// close-proves-nothing: A closed socket is never taken as a release.

// checkEndsSent handles a sent request that has lost its connection. A release may be sent again. Any outcome but
// Indeterminate fails checkMatch or checkNotSent.
func (c *client) checkEndsSent(k *call) {
	k.lost = true
	c.exercise(lossRule(k))
	if !k.release {
		c.exercise(rule.NoResend)
		c.mustReturn(rule.EndsSent, k)
	}
}

func lossRule(k *call) rule.Invariant {
	if k.release {
		return rule.CloseProvesNothing
	}
	return rule.EndsSent
}

// no-resend: Once a byte of an acquire is on the wire, it is never sent again, on any connection.

// checkNoResend checks a new acquire frame. k is its call, or nil.
func (c *client) checkNoResend(r *request, k *call) {
	switch a := c.attempt(r.id); {
	case k != nil && k.reply.frame == wire.OpBusy:
		c.fail(rule.Busy, k.reply, "the client retries after %v", k.reply)
	case a != nil && a.sent:
		c.fail(rule.NoResend, some(trace.FrameSent), "an acquire with this owner was sent before")
	case k != nil && (k.sent || k.writing):
		c.fail(rule.NoResend, some(trace.FrameWritten), "an earlier request of this call may have reached the server")
	}
}

// not-sent: A request of which provably no byte reached the wire is not Indeterminate, and only such a one is NotSent.

func (c *client) checkNotSent(k *call) {
	c.exercise(rule.NotSent)
	broken := rule.NotSent
	if k.cancelled {
		broken = rule.Cancel
	} else if k.lost && !k.release {
		broken = rule.EndsSent
	}

	switch i := c.request(k.conn, k.name); {
	case k.ambiguous:
	case k.sent:
		c.fail(broken, some(trace.FrameSent), "the transport has accepted a byte of its request")
	case i >= 0 && !c.joined(k):
		c.requests[i].withdrawn = true
	}
}

// checkNotGranted requires grounds for the vague claim that an acquire is not granted: it was denied, or not sent.
func (c *client) checkNotGranted(e *trace.Event, k *call) {
	switch {
	case k.reply.frame == wire.OpTimedOut, k.reply.frame == wire.OpBusy:
		c.checkReplyUsed(k)
	case k.answered(), k.sent && c.input.cause.kind == trace.ReplyRead:
		c.checkMatch(e, k) // blames the frame that the client has taken for a denial
	default:
		c.checkNotSent(k)
	}
}

func (c *client) checkNotWithdrawn(r *request) {
	if r.withdrawn {
		r.withdrawn = false
		c.fail(rule.NotSent, some(trace.OutcomeReached), "its call has ended as if it had not been sent")
	}
}

// checkMaybeSent requires a doubt for Indeterminate. A client with slack has a transport of its own between it and the
// trace, so it has proof only if no connection was open.
func (c *client) checkMaybeSent(k *call) {
	doubt := k.sent || k.writing || k.ambiguous && c.grant(k.name).written || k.rejection.frame != wire.OpNone
	if c.hasSlack() {
		doubt = doubt || c.openTill > k.start || k.ambiguous ||
			slices.ContainsFunc(c.conns, func(n conn) bool { return n.open })
	}
	if !doubt {
		c.fail(rule.NotSent, k.called(), "no byte of its request was sent")
	}
}

// cancel: A cancel before the first byte withdraws a request. A later one makes it Indeterminate and closes the
// connection.

// checkCancel applies to a cancelled call as soon as it is known whether its request was sent.
func (c *client) checkCancel(k *call) {
	if !k.cancelled || k.writing || k.answered() || k.ambiguous || k.suspect {
		return
	}
	c.mustReturn(rule.Cancel, k)

	mayExpireFirst := k.deadline <= c.fast || k.deadline != trace.Never && c.hasSlack() // then the waiter may stay
	if c.request(k.conn, k.name) >= 0 && !c.joined(k) && !mayExpireFirst {
		c.mustClose(rule.Cancel, c.conn(k.conn))
	}
}

func (c *client) checkWasCancelled(k *call) {
	if !k.cancelled {
		c.fail(rule.Cancel, k.called(), "nobody has cancelled it")
	}
}

// joined reports whether another call may be waiting for the request of k.
func (c *client) joined(k *call) bool {
	return k.release && slices.ContainsFunc(c.calls, func(o call) bool { return o.name == k.name && o.op != k.op })
}

// orphan: A parsed token that nobody will hold is released by its exact token. With no token known, nothing is sent.

// checkOrphan handles a grant for no caller. The client may leave it alone if it could be somebody else's, or the
// repetition of one that is in use, or if the lane may be full.
func (c *client) checkOrphan(e *trace.Event, n *conn) {
	fresh := e.Token > c.maxToken && !slices.ContainsFunc(c.grants, func(g grant) bool { return g.id == e.Token })
	room := c.laneHasRoom()
	if !room {
		for i := range c.orphans {
			c.orphans[i].owed = false // a full lane may drop any entry
		}
	}
	own := e.Key != trace.None && c.attempt(e.Owner.N) != nil
	c.addOrphan(c.addGrant(releaseOf(e)), c.reads(n) && own && fresh && room)
}

// laneHasRoom reports whether a place in the lane is surely free.
func (c *client) laneHasRoom() bool {
	used := c.unparsed
	for i := range c.orphans {
		used += 1 + c.orphans[i].repeats
	}
	return used < max(1, c.config.Traits.Lane)
}

// scheduleOrphan requires the release of o once there is an idle connection to the leader, and a dial if there is no
// connection at all.
func (c *client) scheduleOrphan(o *orphan) {
	next, due := toWait, c.soon()
	switch n := c.conn(c.leader); {
	case !o.owed || c.inFlight(o.name) || c.mayBeUnread(o):
	case o.overtaken, n != nil && c.ready(n):
		next = toRelease
	case len(c.conns) == 0 && c.config.Traits.Lane > 0:
		next, due = toDial, c.atMost(c.config.Traits.BackoffMax)
	}
	if next != o.next {
		o.next, o.due = next, due
	}
}

// mayBeUnread reports whether a client with slack has yet to close the connection on which o came unmatched.
func (c *client) mayBeUnread(o *orphan) bool {
	n := c.conn(o.event.Conn)
	return c.hasSlack() && n != nil && n.spoiled && !n.down
}

func (c *client) orphanOverdue(o *orphan) {
	written := some(trace.FrameWritten)
	switch {
	case c.latest(o.due) >= o.expiry:
		o.owed = false
	case o.next == toDial:
		c.omitted(rule.Lane, &o.event, written, "no caller gets this grant, and the client does not dial to release it")
	case o.tried:
		c.omitted(rule.Lane, &o.event, written, "no caller gets this grant, and its release is lost with a connection")
	case o.overtaken:
		c.omitted(rule.Orphan, &o.event, written, "no caller gets this grant, and the client writes a later acquire "+
			"without releasing it first")
	default:
		c.omitted(rule.Orphan, &o.event, written, "no caller gets this grant, and the client does not release it")
	}
}

// checkTokenKnown forbids guessing a token. Keys that the workload does not use are the client's own business.
func (c *client) checkTokenKnown(r *request, g *grant) {
	if g == nil && r.key >= 0 && c.unparsed == 0 {
		c.fail(rule.Orphan, some(trace.ReplyRead), "no reply has granted this lock with this token")
	}
}

// lane: Releases of orphans have bounded capacity of their own. Acquires can neither fill it (see checkOrphan) nor
// stand before it, and it survives the connection (see scheduleOrphan).

// checkLaneFirst notes the orphans that the acquire of k overtakes. Which rule that breaks depends on whether their
// release follows.
func (c *client) checkLaneFirst(k *call) {
	for i := range c.orphans {
		o := &c.orphans[i]
		known := !c.hasSlack() || k.start > o.since && !c.mayBeUnread(o)
		if c.fast < o.expiry && !c.inFlight(o.name) && known {
			o.overtaken = true
		}
	}
}

func (c *client) checkLaneWritten(o *orphan, r *request) {
	if o.owed {
		c.exercise(rule.Orphan)
		contested := slices.ContainsFunc(c.calls, func(k call) bool { return !k.release && k.conn == 0 })
		if contested || r.conn != o.event.Conn {
			c.exercise(rule.Lane)
		}
	}
	others := 0
	for _, other := range c.requests {
		if other.lane && other.conn == r.conn {
			others++
		}
	}

	size, grant := c.config.Traits.Lane, causeOf(&o.event)
	// A release that the client could have omitted shows that it had taken the orphan.
	taken := o.owed || r.lane && !o.tried && !c.hasSlack()
	switch {
	case taken && o.overtaken:
		c.fail(rule.Lane, grant, "an acquire was written first, although this release was due since %v", grant)
	case r.lane && size > 0 && others >= size && c.reads(c.conn(r.conn)):
		c.fail(rule.Lane, grant, "the lane is full already: it has room for %d", size)
	}
	o.tried = true
	o.next = toWait
	o.owed = o.owed && size > 0 // one try is enough, unless the client promises more
}
