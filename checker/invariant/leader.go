package invariant

import (
	"cmp"
	"slices"

	"ticketing/client/wire"
	"ticketing/model/rule"
	"ticketing/model/trace"
	"ticketing/model/wire03"
)

// A route is what the nodes have told a client about where and when to dial.
type route struct {
	hinted   bool  // the next dial must go to hintNode
	revoked  bool  // it must not
	hintNode int16 // the node that the hint names
	named    uint8 // one bit for each node that an M or L has named since another was dialed
	backoffs []backoff

	working   trace.ConnID // the connection that the client must take for the leader's, or 0
	workingAt moment       `state:"unused: slack"` // since when
	doubtedAt moment       // the latest M, L or E

	// The frame that has given or revoked the hint.
	hint     mark                       `state:"neutral: its frame is encoded"`
	hintAt   moment                     `state:"unused: slack"`
	redirect wire.Op                    // the latest M or L
	paced    [trace.MaxNodes]trace.Time // see checkPace
}

// A backoff is the pause that an error requires.
type backoff struct {
	node  int16
	span  trace.Time
	since moment
	error mark `state:"report"`
}

// checkDial checks where and when the client dials.
func (c *client) checkDial(conn *conn) {
	if conn.node == trace.None {
		c.fail(hintRule(c.route.redirect), some(trace.ReplyRead), "that address is not configured")
		return
	}
	c.checkHint(conn)
	c.checkBackedOff(conn)
	c.checkPace(conn)

	c.route.named &= 1 << conn.node
	conn.hinted = c.route.named != 0
	c.route.forgetHint()
}

// moved: M closes the connection. Its address becomes the leader hint if, and only if, it is configured.

func (c *client) checkMoved(e *trace.Event, conn *conn) {
	c.input.rule = rule.Moved
	c.takeHint(e, conn)
	c.mustClose(rule.Moved, conn)
}

// notice: L updates the hint, keeps the connection (see checkClose), and completes nothing (see checkMatch).

func (c *client) checkNotice(e *trace.Event, conn *conn) {
	c.input.rule = rule.Notice
	c.takeHint(e, conn)
	if !conn.sawFatalFrame() {
		c.count(rule.Notice, !c.mustRead(conn) || c.hasCause(conn))
	}
}

// takeHint notes where an M or L sends the next dial. A node that names itself leaves that open.
func (c *client) takeHint(e *trace.Event, conn *conn) {
	c.doubtLeader()
	r := &c.route
	r.redirect = e.Frame
	if c.exemptManyConnections() {
		c.count(hintRule(e.Frame), true)
		return
	}
	i := slices.IndexFunc(c.config.Addrs, func(addr string) bool { return addr == string(e.Word) })
	if i < 0 {
		return
	}

	node := int16(i % c.config.Nodes)
	r.named |= 1 << node
	switch {
	case node == conn.node && e.Frame == wire.OpNotice:
		c.revokeHint(conn)
	case node == conn.node, !c.mustRead(conn):
		r.forgetHint()
	default:
		r.hinted, r.revoked = true, false
		r.hintNode = node
		r.hint = c.input.mark
		r.hintAt = c.now()
	}
}

// revokeHint forbids following the hint, provided that the client has no other reason to dial that node.
func (c *client) revokeHint(conn *conn) {
	r := &c.route
	staysPut := c.traits.Redials && conn.proven
	if r.hinted && staysPut && c.mustRead(conn) {
		r.revoked = true
		r.hint = c.input.mark
		r.hintAt = c.now()
	}
	r.hinted = false
}

// forgetHint lets the next dial go to any node.
func (r *route) forgetHint() { r.hinted, r.revoked = false, false }

func (c *client) checkHint(conn *conn) {
	r := &c.route
	if !r.hinted && !r.revoked {
		return
	}
	broken := hintRule(r.hint.frame)
	exempt := c.exemptManyConnections() || r.revoked && c.exemptCloseMovesOn()
	c.count(broken, exempt)

	switch {
	case exempt:
	case r.hinted && conn.node != r.hintNode:
		c.fail(broken, r.hint, "%v named node %d as the leader", r.hint, r.hintNode)
	case r.revoked && conn.node == r.hintNode:
		c.fail(broken, r.hint, "that follows a hint from before %v", r.hint)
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

// noteRouteLost forgets what ends with conn. cutShort says that the client may not have read all of it.
func (c *client) noteRouteLost(conn *conn, cutShort bool) {
	if c.route.working == conn.id {
		c.route.working = 0
	}
	c.forgetAdvice(conn, cutShort)
}

// forgetAdvice forgets the hint and the error from conn that the client need not heed once it has given conn up.
func (c *client) forgetAdvice(conn *conn, cutShort bool) {
	r := &c.route
	bound := r.hinted || r.revoked
	if c.exemptHintChain(conn) {
		r.hinted = false
	}
	if c.exemptUnreadFrame(cutShort, conn, r.hint.conn, r.hintAt) {
		r.forgetHint()
	}
	c.excuse(hintRule(r.hint.frame), bound && !r.hinted && !r.revoked)

	r.backoffs = slices.DeleteFunc(r.backoffs, func(b backoff) bool {
		return c.excuse(rule.Backoff, c.exemptUnreadFrame(cutShort, conn, b.error.conn, b.since))
	})
}

// noteDial applies before a dial. A client with slack may have given up a connection whose close is yet to show.
func (c *client) noteDial() {
	for i := range c.conns {
		conn := &c.conns[i]
		if !c.hasSlack() || conn.down {
			continue
		}
		if hasCause := c.hasCause(conn); hasCause || conn.sawFatalFrame() {
			c.forgetAdvice(conn, hasCause)
		}
	}
}

// exemptManyConnections applies to a hint for a client that connects to every node, or several times to one. Its dials
// do not show which node it takes for the leader.
func (c *client) exemptManyConnections() bool {
	return c.exempt("many-connections", c.traits.EveryNode || c.pool > 1)
}

// exemptCloseMovesOn applies to a dial during Close, if the client leaves silent nodes then. It takes the next address
// instead of the same one, and so may get to the node of a revoked hint without following that.
func (c *client) exemptCloseMovesOn() bool {
	return c.exempt("close-moves-on", c.closing && c.traits.CloseStall > 0)
}

// exemptHintChain applies to the hint from a connection that followed a hint itself and never worked. A client need not
// follow such a chain, which may be a cycle.
func (c *client) exemptHintChain(conn *conn) bool {
	return c.exempt("hint-chain", conn.hinted && !conn.proven)
}

// exemptUnreadFrame applies to a hint, an error or an orphan that connection from delivered at m, if that is conn and
// the client may have closed it before it got to the frame.
func (c *client) exemptUnreadFrame(cutShort bool, conn *conn, from trace.ConnID, m moment) bool {
	return c.exempt("unread-frame", cutShort && from == conn.id && !c.hasRead(conn, m))
}

// A connection is working once it has answered a request that the client wrote after the latest M, L or E. The client
// then has no reason to hold requests back (see prompt and orphan).

func (c *client) noteWorking(conn *conn, req *request) {
	if !req.isLeaderCheck() {
		// To a client that has dropped the waiter, the reply is unmatched, and no sign that the connection works.
		conn.proven = conn.proven || !conn.sawFatalFrame() && !c.mayHaveNoWaiter(req)
		c.resetPace(conn)
	}
	r := &c.route
	if (r.working != conn.id || req.isLeaderCheck()) && c.mustRead(conn) && !c.exemptOldRequest(req) {
		r.working = conn.id
		r.workingAt = c.now()
		conn.rejecting = false
	}
}

func (c *client) doubtLeader() {
	c.route.working = 0
	c.route.doubtedAt = c.now()
}

func (c *client) noteWriteEnd(conn *conn) {
	if c.exemptLateDoubt(conn) {
		c.doubtLeader()
	}
}

// exemptLateDoubt applies to an M, L or E that came during a write on conn. A client with slack may get to it only when
// the write ends. It ends with the next answer to a later request.
func (c *client) exemptLateDoubt(conn *conn) bool {
	return c.exempt("doubt-behind-write", c.hasSlack() && c.route.doubtedAt.steps >= conn.writeAt.steps)
}

// exemptOldRequest applies to a request from before the client knew of the latest M, L or E. It may have turned to
// another node since, and keep this connection only for the replies.
func (c *client) exemptOldRequest(req *request) bool {
	doubt := c.route.doubtedAt
	old := req.writtenAt.steps < doubt.steps || req.writtenAt.running < doubt.running+c.traits.Slack
	return c.exempt("old-request", old)
}

// backoff: E no_leader, not_active and auth_failed close the connection, and each has its own pause before the next
// dial. E no_leader also forgets the hint.

// backoffAfter returns the pause that the client has declared for the frame in e, and whether it requires one.
func (c *client) backoffAfter(e *trace.Event) (trace.Time, bool) {
	switch {
	case refusesSecret(e):
		return c.traits.AuthBackoff, true
	case e.Frame == wire.OpError && string(e.Word) == wire03.CodeNoLeader:
		return c.traits.NoLeaderBackoff, true
	case e.Frame == wire.OpError && string(e.Word) == wire03.CodeNotActive:
		return c.traits.NotActiveBackoff, true
	}
	return 0, false
}

func refusesSecret(e *trace.Event) bool {
	return e.Frame == wire.OpRefused || e.Frame == wire.OpError && string(e.Word) == wire03.CodeAuthFailed
}

func (c *client) checkBackoff(e *trace.Event, conn *conn, span trace.Time) {
	c.input.rule = rule.Backoff
	c.doubtLeader()
	if string(e.Word) == wire03.CodeNoLeader {
		c.revokeHint(conn)
	}
	if c.mustRead(conn) {
		b := backoff{node: conn.node, span: max(span, resolution), since: c.now(), error: c.input.mark}
		c.route.backoffs = append(c.route.backoffs, b)
	}
	c.mustClose(rule.Backoff, conn)
}

// checkBackedOff forbids a dial during a back-off. A client that connects to every node backs off from each separately.
func (c *client) checkBackedOff(conn *conn) {
	r := &c.route
	var latest backoff
	running := 0
	r.backoffs = slices.DeleteFunc(r.backoffs, func(b backoff) bool {
		switch {
		case c.traits.EveryNode && b.node != conn.node:
		case c.mayHavePassed(b.since, b.span):
			c.count(rule.Backoff, c.exemptSibling(1))
			return true
		default:
			latest = b
			running++
		}
		return false
	})

	if running > 0 && !c.excuse(rule.Backoff, c.exemptSibling(running)) {
		c.fail(rule.Backoff, latest.error, "that is %s after %v, after which the client must pause for %s",
			trace.Span(c.highest-latest.since.reading), latest.error, trace.Span(latest.span))
	}
}

// exemptSibling applies to a dial of a client that keeps several connections to one node, while fewer than all of them
// are backing off. The trace does not tell which one the dial replaces.
func (c *client) exemptSibling(backingOff int) bool {
	return c.exempt("sibling-connection", backingOff < c.pool)
}

// paced: While no node serves the client, its dials level off at the pace that it declares.

const (
	dialBurst        = 64 // dials that may come sooner, while a back-off grows
	defaultDialEvery = 10 * trace.Millisecond
)

// checkPace is a token bucket, kept as the time by which the dials so far are paid for.
func (c *client) checkPace(conn *conn) {
	every := cmp.Or(c.traits.DialEvery, defaultDialEvery)
	paidBy := c.pacer(conn)
	if c.excuse(rule.Paced, c.exemptClockBehind()) {
		return
	}
	if *paidBy != 0 {
		c.count(rule.Paced, false)
	}
	*paidBy = max(*paidBy, c.highest) + max(1, every/trace.Time(c.pool))

	if *paidBy-c.highest > dialBurst*every && !c.excuse(rule.Paced, c.exemptCloseHurries()) {
		*paidBy = 0
		c.fail(rule.Paced, some(trace.DialStarted), "no node serves the client, and it has dialed %d times more often "+
			"than once in %s", dialBurst, trace.Span(every))
	}
}

// exemptCloseHurries applies to a dial during Close. A client that drains may keep its back-off from growing. The
// guarantee closes forbids dials once the time for Close is up.
func (c *client) exemptCloseHurries() bool {
	return c.exempt("close-hurries", c.closing && c.traits.Drains)
}

// exemptClockBehind applies to a dial while the client's clock is catching up after it was set back. The trace does not
// tell whether time passes for the client meanwhile.
func (c *client) exemptClockBehind() bool { return c.exempt("clock-behind", c.reading < c.highest) }

// notePace applies when conn goes down. To have been admitted counts as service, unless the node then failed a request.
func (c *client) notePace(conn *conn) {
	if conn.admitted && !conn.used || c.exemptCallerLeft(conn) {
		c.resetPace(conn)
	}
}

func (c *client) resetPace(conn *conn) { *c.pacer(conn) = 0 }

func (c *client) pacer(conn *conn) *trace.Time {
	if c.traits.EveryNode {
		return &c.route.paced[conn.node]
	}
	return &c.route.paced[0]
}
