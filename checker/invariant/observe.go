package invariant

import (
	"slices"

	"ticketing/client/wire"
	"ticketing/model/rule"
	"ticketing/model/trace"
)

// This file updates the tracker for each event of a client, and calls the invariants that the event concerns.

func (c *client) observe(e *trace.Event) {
	c.advance(e.At)
	if len(c.duties)+len(c.orphans) > 0 {
		c.checkDuties(c.slow)
	}

	switch e.Kind {
	case trace.StepEnded:
		c.stepEnded()
	case trace.AcquireCalled, trace.ReleaseCalled, trace.CloseCalled:
		c.called(e)
	case trace.CancelCalled:
		c.cancelCalled(e)
	case trace.OutcomeReached:
		c.returned(e)
	case trace.DialStarted:
		c.dialed(e)
	case trace.ClientCrashed, trace.ClientStopped:
		c.copyFrom(&client{clock: c.clock})
	case trace.TimerFired, trace.ProcessPaused, trace.ClockJumped:
		c.disturbed(e)
	default:
		if n := c.conn(e.Conn); n != nil {
			c.observeConn(e, n)
		}
	}
}

func (c *client) observeConn(e *trace.Event, n *conn) {
	if n.down && (e.Kind == trace.WriteEnded || e.Kind == trace.ConnEnded) {
		c.awaitedTransport(n)
	}
	switch e.Kind {
	case trace.ConnOpened:
		n.open = true
	case trace.FrameWritten:
		c.frameWritten(e, n)
	case trace.WriteStarted:
		n.writing = true
		n.writeStart = c.slow
		n.writeSize = e.Size
		n.writePatience = c.patience(0)
	case trace.FrameSent, trace.FrameUnsent:
		c.frameEnded(e, n)
	case trace.WriteEnded:
		c.postponeDuties(n)
		if n.hinting && c.config.Traits.EveryNode {
			c.doubtLeader() // the client may get to the hint only now
		}
		n.hinting = false
		n.writing = false
		if e.Failed || e.Size < n.writeSize || c.fast >= n.writePatience {
			c.excuse(n)
		}
	case trace.BytesReceived:
		n.received += uint64(len(e.Data))
		if n.down || n.spoiled {
			c.skipped(len(e.Data))
		}
		c.input = input{cause: causeOf(e), conn: n.id, rule: rule.Fatal}
	case trace.ReplyRead:
		c.delivered(e, n)
	case trace.ConnClosed:
		if n.dismissed {
			c.excuse(n)
		}
		c.checkKeptOpen(n)
		c.wentDown(n)
	case trace.ConnEnded:
		c.troubled = c.troubled || c.reads(n)
		// A client with slack may learn of the end from a write, before it has read everything.
		n.excused = n.excused || c.hasSlack()
		c.wentDown(n)
		c.requests = slices.DeleteFunc(c.requests, func(r request) bool { return r.conn == e.Conn })
		c.usedIDs = slices.DeleteFunc(c.usedIDs, func(r requestID) bool { return r.conn == e.Conn })
		c.conns = slices.DeleteFunc(c.conns, func(n conn) bool { return n.id == e.Conn })
	}
}

func (c *client) stepEnded() {
	c.input = input{}
	for i := range c.orphans {
		c.scheduleOrphan(&c.orphans[i])
	}
	if !c.hasSlack() {
		c.checkDuties(c.slow + 1)
		for i := range c.conns {
			c.conns[i].excused = false // the client has not used the excuse
		}
	}
}

func (c *client) called(e *trace.Event) {
	k := call{op: e.Op, step: e.Step, start: c.slow, limit: c.returnLimit(e), deadline: trace.Never}
	k.patience = c.patience(millis(e.Wait))
	switch e.Kind {
	case trace.AcquireCalled:
		k.key = int32(e.Key)
		k.lease = e.Lease
		k.recovery = e.Recovery
		if c.config.Traits.StrictWait && e.Wait > 0 {
			k.waitEnd = c.atLeast(millis(e.Wait))
		}
		if e.Deadline != 0 {
			k.deadline = c.atLeast(e.Deadline)
			k.patience = min(k.patience, k.deadline)
		}
	case trace.ReleaseCalled:
		k.name = releaseOf(e)
		c.releaseCalled(&k)
	case trace.CloseCalled:
		c.closing = true
		c.dropDuties()
	}

	i := len(c.calls)
	for i > 0 && c.calls[i-1].op > k.op {
		i--
	}
	c.calls = slices.Insert(c.calls, i, k)
}

// releaseCalled notes that a grant is no longer in use. If the grant has other releases, the client is free to join
// them, to repeat their outcome, or to send one more.
func (c *client) releaseCalled(k *call) {
	g := c.addGrant(k.name)
	k.ambiguous = g.givenUp || g.orphaned
	g.givenUp = true
	if !k.ambiguous {
		return
	}
	for _, r := range c.requests {
		if r.name == k.name {
			c.waive(rule.Cancel, r.conn)
		}
	}
}

func (c *client) cancelCalled(e *trace.Event) {
	c.troubled = true
	k := c.call(e.Op)
	if k == nil {
		return
	}
	k.cancelled = true
	k.ambiguous = k.ambiguous || k.release && c.config.Traits.DetachedRelease
	if k.writing || k.sent || k.ambiguous || c.hasSlack() {
		c.excuseAll()
	}
	c.checkCancel(k)
}

func (c *client) returned(e *trace.Event) {
	k := c.call(e.Op)
	if k == nil {
		c.fail(rule.Returns, some(trace.OutcomeReached), "that call has returned already, or was never made")
		return
	}
	if c.fast >= k.patience && (k.conn != 0 || c.hasSlack()) {
		c.excuseAll()
	}
	if k.op != trace.CloseOp {
		c.checkOutcome(e, k)
	}
	c.checkReturnsInTime(k)

	c.discharge(toReturn, uint64(k.op))
	i := 0
	for &c.calls[i] != k {
		i++
	}
	c.calls = slices.Delete(c.calls, i, i+1)
}

func (c *client) checkOutcome(e *trace.Event, k *call) {
	switch {
	case k.suspect:
	case e.Outcome == trace.NotSent:
		c.checkNotSent(k)
	case e.Outcome == trace.Indeterminate:
		c.checkReplyUsed(k)
		c.checkRejectionUsed(k)
		c.checkMaybeSent(k)
	case e.Outcome == trace.Failed:
		c.checkReplyUsed(k)
	case e.Outcome == trace.Cancelled:
		c.checkWasCancelled(k)
	case e.Outcome == trace.Refused, e.Outcome == trace.Expired && !k.reply.reports(e) && !c.tookStray(e, k):
		c.checkNotGranted(e, k)
	default:
		c.checkMatch(e, k)
	}
	c.checkCommitted(e, k)
	c.checkDeterminate(e, k)
	c.checkRecovers(e, k)

	switch {
	case k.release:
	case e.Outcome == trace.Granted:
		g := c.addGrant(name{id: e.Token, key: k.key, release: true})
		g.held = true
		c.checkHolder(g)
	case k.reply.frame == wire.OpGranted:
		g := c.addGrant(name{id: k.reply.token, key: k.key, release: true})
		c.addOrphan(g, e.Outcome == trace.Declined && !g.written && !k.suspect && c.laneHasRoom())
		if e.Outcome == trace.Declined && g.written {
			c.exercise(rule.Orphan) // it was handed back before the call returned
		}
	case !k.sent && !c.withdraws(e.Outcome):
		c.unseen = true
	}
	c.unseen = c.unseen || k.suspect && !k.release
}

// withdraws reports whether an acquire that ends with o before it is written must never be written. Behind a write that
// has not ended, a cancelled one may be in a buffer from which the client cannot take it back.
func (c *client) withdraws(o trace.Outcome) bool {
	if o == trace.Cancelled {
		return !slices.ContainsFunc(c.conns, func(n conn) bool { return n.writing })
	}
	return o == trace.NotSent || o == trace.Refused || o == trace.Expired
}

func (c *client) dialed(e *trace.Event) {
	if slices.ContainsFunc(c.conns, func(n conn) bool { return n.node == e.Node && !n.down }) {
		c.redundant = true
		c.score.Partial |= only(rule.Moved) | only(rule.Notice) | only(rule.Backoff)
	}
	c.checkHint(e)
	n := conn{id: e.Conn, node: e.Node, dialPatience: c.patience(0)}
	if e.Node != trace.None {
		c.named &= 1 << e.Node
		n.hinted = c.named != 0
		c.checkBackedOff(e)
	}
	c.waiveHint()
	c.conns = append(c.conns, n)
}

func (c *client) frameWritten(e *trace.Event, n *conn) {
	c.checkWellFormed(e, n)
	if e.Frame != wire.OpAcquire && e.Frame != wire.OpRelease {
		return
	}
	r := request{name: nameOf(e), conn: n.id, wireID: e.ID, writtenAt: c.slow, patience: c.patience(millis(e.Wait))}
	if r.release {
		c.releaseWritten(&r)
	} else if r.key >= 0 {
		c.acquireWritten(e, &r)
	}
	c.requests = append(c.requests, r)

	for _, s := range c.strays {
		if s.name == r.name && s.conn == n.id {
			c.waive(rule.Unmatched, n.id)
		}
	}
}

func (c *client) acquireWritten(e *trace.Event, r *request) {
	k := c.call(e.Op)
	c.checkNoResend(r, k)
	if c.attempt(r.id) == nil {
		c.attempts = append(c.attempts, attempt{owner: r.id})
	}
	if k == nil {
		r.withdrawn = !c.unseen
		return
	}
	c.checkRequest(e, k)
	c.checkLaneFirst(k)
	c.attach(k, r)
}

func (c *client) releaseWritten(r *request) {
	g := c.grant(r.name)
	c.checkTokenKnown(r, g)
	if g == nil {
		return
	}
	g.written = true
	c.checkHolder(g)
	if o := c.orphan(r.name); o != nil {
		r.lane = !g.givenUp && r.key >= 0
		c.checkLaneWritten(o, r)
	}
	for i := range c.calls {
		if k := &c.calls[i]; k.name == r.name {
			k.ambiguous = k.ambiguous || k.answered() || k.writing || g.orphaned || c.inFlight(r.name)
			c.attach(k, r)
		}
	}
}

// attach makes r the request of k. The call cannot know its outcome before the write has ended.
func (c *client) attach(k *call, r *request) {
	if k.rejection.frame != wire.OpNone {
		c.checkSentAgain(k)
	}
	k.sentBefore = k.sent || k.writing
	k.name = r.name
	k.conn = r.conn
	k.patience = min(k.patience, r.patience)
	k.writing = true
	k.lost = false
	k.suspect = k.suspect || c.conn(r.conn).suspect
	c.discharge(toReturn, uint64(k.op))
	if k.cancelled {
		c.excuseAll()
	}
}

// frameEnded handles the news of whether a frame was sent.
func (c *client) frameEnded(e *trace.Event, n *conn) {
	what := nameOf(e)
	i := slices.IndexFunc(c.requests, func(r request) bool { return r.name == what && r.conn == n.id && !r.sent })
	if i < 0 {
		return // it is no request, or has its reply already
	}
	sent := e.Kind == trace.FrameSent
	if sent {
		c.markSent(&c.requests[i])
	} else {
		c.requests = slices.Delete(c.requests, i, i+1)
		c.exercise(rule.NotSent)
	}

	for i := range c.calls {
		if k := &c.calls[i]; k.waitsFor(n.id, what) {
			k.writing = false
			k.sent = k.sent || sent
			c.checkCancel(k)
			if sent && n.down {
				c.checkEndsSent(k)
			}
		}
	}
}

func (c *client) markSent(r *request) {
	r.sent = true
	c.checkNotWithdrawn(r)
	if r.wireID != 0 {
		c.checkFreshID(r)
	}
	if r.release {
		return
	}
	if a := c.attempt(r.id); a != nil {
		a.sent = true
	}
}

func (c *client) delivered(e *trace.Event, n *conn) {
	if n.down {
		return
	}
	if e.Frame != wire.OpKeepAlive || c.input.cause.kind != trace.ReplyRead {
		c.input = input{cause: causeOf(e), conn: n.id, rule: rule.Fatal, settled: c.input.settled || c.input.answered}
	}
	if e.ID != 0 {
		c.deliveredByID(e, n)
		return
	}
	if (e.Frame == wire.OpMoved || e.Frame == wire.OpError) && !c.config.Traits.ChecksLeader {
		c.troubled = true
	}
	if e.Frame == wire.OpMoved || e.Frame == wire.OpError {
		c.skipped(int(n.received-e.Offset) - e.Size)
	}
	switch e.Frame {
	case wire.OpChallenge, wire.OpKeepAlive:
	case wire.OpAccepted:
		if c.fast < n.dialPatience {
			n.dialPatience = trace.Never
		}
	case wire.OpRefused:
		c.checkBackoff(e, n)
	case wire.OpMoved:
		c.checkMoved(e, n)
	case wire.OpNotice:
		c.checkNotice(e, n)
	case wire.OpError, wire.OpNone:
		c.doubtLeader()
		if asksForBackoff(e) {
			c.checkBackoff(e, n)
		} else {
			c.checkFatal(n)
		}
	default:
		if i := c.request(n.id, nameOf(e)); i >= 0 {
			c.answered(e, n, i)
		} else {
			c.checkUnmatched(e, n)
		}
	}
}

// skipped accounts for bytes that follow an M, an E or a close. The trace does not parse them, but a client may, to
// release the grants among them.
func (c *client) skipped(size int) {
	grantMin := 1 + wire.OpGranted.HeaderSize() + len("k\n")
	c.unparsed += (size + grantMin - 1) / grantMin
	for i := range c.orphans {
		c.orphans[i].repeated()
	}
}

// doubtLeader forgets which connection the client takes for the leader's. A client that connects to every node may turn
// to another one and keep this one open, so replies to its earlier requests no longer show its choice.
func (c *client) doubtLeader() {
	c.leader = 0
	if c.config.Traits.EveryNode {
		c.doubtTill = c.soon() + 1
	}
}

// answered handles the reply to request i.
func (c *client) answered(e *trace.Event, n *conn, i int) {
	r := c.requests[i]
	overtakes := slices.ContainsFunc(c.requests[:i], func(o request) bool { return o.conn == n.id })
	c.requests = slices.Delete(c.requests, i, i+1)
	rules := replyRules(e.Frame, !r.sent, overtakes)
	c.input.rule = mostSpecific(rules)
	c.input.answered = true

	if !r.sent {
		c.markSent(&r)
	}
	if c.fast >= r.patience || !n.proven && c.fast >= n.dialPatience {
		c.excuse(n)
	}
	if c.reads(n) {
		n.proven = true
		if r.writtenAt >= c.doubtTill {
			c.leader = n.id
		}
	}

	claimed := false
	for i := range c.calls {
		if k := &c.calls[i]; k.waitsFor(n.id, r.name) {
			claimed = true
			c.checkReply(k, n, rules)
		}
	}
	if !claimed && !r.release {
		c.excuse(n) // to a client that has dropped the waiter, the reply is unmatched
	}

	switch {
	case r.release:
		c.releaseAnswered(e, n)
	case e.Frame == wire.OpGranted && claimed:
		c.addGrant(releaseOf(e)).claimed = true
		if o := c.orphan(releaseOf(e)); o != nil {
			o.owed = false // a caller will hold it after all
			o.overtaken = false
		}
		c.maxToken = max(c.maxToken, e.Token)
	case e.Frame == wire.OpGranted:
		c.checkOrphan(e, n)
	}
}

func (c *client) releaseAnswered(e *trace.Event, n *conn) {
	g := c.grant(releaseOf(e))
	if g == nil {
		return
	}
	g.released = g.released || e.Frame == wire.OpReleased
	g.notFound = g.notFound || e.Frame == wire.OpNotFound

	if o := c.orphan(g.name); o != nil {
		o.owed = false
		if c.reads(n) && !g.givenUp && !c.hasSlack() { // its place in the lane is surely free
			c.orphans = slices.DeleteFunc(c.orphans, func(o orphan) bool { return o.name == g.name })
		}
	}
}

func (c *client) addGrant(what name) *grant {
	if g := c.grant(what); g != nil {
		return g
	}
	c.grants = append(c.grants, grant{name: what})
	return &c.grants[len(c.grants)-1]
}

func (c *client) addOrphan(g *grant, owed bool) {
	g.orphaned = true
	if o := c.orphan(g.name); o != nil {
		o.repeats++
		o.repeated()
		return
	}
	timeout := c.config.Traits.LaneTimeout
	if c.config.Traits.Lane == 0 {
		timeout = c.config.Traits.Patience
	}
	event := *c.event
	event.Word = nil
	c.orphans = append(c.orphans, orphan{
		name: g.name, event: event, since: c.soon(), expiry: c.atLeast(timeout), owed: owed,
	})
}

// repeated notes that o may have been delivered again. Unless it is owed, the client may take it only now.
func (o *orphan) repeated() { o.overtaken = o.overtaken && o.owed }

// wentDown handles the end of n, whichever side caused it.
func (c *client) wentDown(n *conn) {
	if n.down {
		return
	}
	if c.excused(n) || c.cutsWait(n) {
		c.forgetUnread(n)
	}
	if n.hinted && !n.proven {
		c.hint = cause{} // a client need not follow a chain of hints
	}
	if n.open {
		c.openTill = c.soon()
	}
	n.down = true
	n.downAt = c.slow
	c.discharge(toClose, uint64(n.id))

	for i := range c.orphans {
		c.orphans[i].since = c.soon()
	}
	for i := range c.calls {
		if k := &c.calls[i]; k.conn == n.id && k.sent && !k.writing && !k.answered() {
			c.checkEndsSent(k)
		}
	}
}

// forgetUnread withdraws the demands of what n has delivered, if the client may have closed n without reading it.
func (c *client) forgetUnread(n *conn) {
	if !c.hasSlack() && c.input.conn != n.id {
		return
	}
	c.waiveHint()
	if n.node != trace.None {
		c.refusals[n.node] = 0
	}
	for i := range c.calls {
		if k := &c.calls[i]; k.conn == n.id && k.answered() {
			k.unread = true
			c.discharge(toReturn, uint64(k.op))
		}
	}
	for i := range c.orphans {
		if o := &c.orphans[i]; o.event.Conn == n.id && !o.tried {
			o.owed = false
		}
	}
}
