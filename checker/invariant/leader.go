package invariant

import (
	"cmp"
	"slices"

	"ticketing/client/wire"
	"ticketing/model/rule"
	"ticketing/model/trace"
	"ticketing/model/wire03"
)

// This file checks where and when a client dials. An M or L gives it a hint, which its next dial has to follow. A later
// frame may revoke that hint, and then the next dial must not follow it. An E requires a pause before the next dial.

// A route is what the nodes have told a client about where and when to dial.
type route struct {
	hasHint  bool  // the next dial must go to hintNode
	revoked  bool  // the next dial must not go to hintNode
	hintNode int16 // meaningful only while hasHint or revoked is set
	backoffs []backoff

	// named has a bit for each node that an M or L has named, until the client dials another node. Unlike hintNode, it
	// includes the hints that the client may follow but need not.
	named uint8

	working   trace.ConnID // the connection that the client must take for the leader's, or 0
	workingAt moment       `state:"unused: slack"` // when it became working, or last answered a leader check
	doubtedAt moment       // when the client last had a reason to doubt who leads; see doubtLeader

	// hint is the frame that has given or revoked the hint, and hintAt is when that was delivered.
	hint   mark   `state:"neutral: its frame is encoded"`
	hintAt moment `state:"unused: slack"`

	redirect wire.Op                    // the latest M or L, whose rule is blamed for a dial of an unknown address
	paced    [trace.MaxNodes]trace.Time // the token buckets that limit the rate of dials; see checkPace
}

// A backoff is the pause that an error requires.
type backoff struct {
	node  int16      // the node that has sent the error
	span  trace.Time // the shortest pause that is allowed
	since moment
	error mark `state:"report"`
}

// checkDial checks where and when the client dials conn. The dial uses up the hint.
func (c *client) checkDial(conn *conn) {
	if conn.node == trace.None {
		// The client can have got that address only from an M or L.
		c.fail(hintRule(c.route.redirect), markOfKind(trace.ReplyRead), "that address is not configured")
		return
	}
	c.checkHint(conn)
	c.checkBackoffOver(conn)
	c.checkPace(conn)

	// A dial of a node that was named may have followed a hint, which exemptHintChain needs to know. The other nodes
	// that were named have been passed over.
	c.route.named &= 1 << conn.node
	conn.hinted = c.route.named != 0
	c.route.forgetHint()
}

// moved: M closes the connection. Its address becomes the leader hint if, and only if, it is configured.

// observeMoved takes the hint from the M in e, and requires the client to close conn.
func (c *client) observeMoved(e *trace.Event, conn *conn) {
	c.input.rule = rule.Moved
	c.takeHint(e, conn)
	c.mustClose(rule.Moved, conn)
}

// notice: L updates the hint, keeps the connection (see checkClose), and completes nothing (see checkMatch).

// observeNotice takes the hint from the L in e, and counts the occasion to keep conn open.
func (c *client) observeNotice(e *trace.Event, conn *conn) {
	c.input.rule = rule.Notice
	c.takeHint(e, conn)
	if !conn.sawFatalFrame() {
		mayCloseAnyway := !c.mustRead(conn) || c.hasCauseToClose(conn)
		c.count(rule.Notice, mayCloseAnyway)
	}
}

// takeHint notes what the M or L in e, which conn has delivered, requires of the next dial.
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
		return // An address that is not configured is no hint, and leaves an older one in force.
	}

	node := int16(i % c.config.Nodes)
	r.named |= 1 << node
	switch {
	case node == conn.node && e.Frame == wire.OpNotice:
		// The node says that it leads, so an older hint is out of date.
		c.revokeHint(conn)
	case node == conn.node:
		// The node sends the client away, and to itself. The client may make of that what it likes.
		r.forgetHint()
	case !c.mustRead(conn):
		// The client may or may not read this frame, so it may follow the old hint or the new one.
		r.forgetHint()
	default:
		r.hasHint, r.revoked = true, false
		r.hintNode = node
		r.hint = c.input.mark
		r.hintAt = c.now()
	}
}

// revokeHint ends the hint because of the current frame of conn. Where the trace can tell, it also forbids the next
// dial to follow it.
//
// Most clients may dial any node once they have no hint, and so may get to the old one by chance. But a client with
// Redials returns to the node of a connection that has answered a request. If it goes to the node of the old hint
// instead, it has not forgotten that hint.
func (c *client) revokeHint(conn *conn) {
	r := &c.route
	mustRedial := c.traits.Redials && conn.proven
	if r.hasHint && mustRedial && c.mustRead(conn) {
		r.revoked = true
		r.hint = c.input.mark
		r.hintAt = c.now()
	}
	r.hasHint = false
}

// forgetHint lets the next dial go to any node.
func (r *route) forgetHint() { r.hasHint, r.revoked = false, false }

// restrictsDial reports whether a hint, or a revoked one, restricts where the next dial may go.
func (r *route) restrictsDial() bool { return r.hasHint || r.revoked }

// checkHint requires the dial of conn to follow the hint, and not to follow one that was revoked.
func (c *client) checkHint(conn *conn) {
	r := &c.route
	if !r.restrictsDial() {
		return
	}
	tested := hintRule(r.hint.frame)
	exempt := c.exemptManyConnections() || r.revoked && c.exemptCloseMovesOn()
	c.count(tested, exempt)

	switch {
	case exempt:
	case r.hasHint && conn.node != r.hintNode:
		c.fail(tested, r.hint, "%v named node %d as the leader", r.hint, r.hintNode)
	case r.revoked && conn.node == r.hintNode:
		c.fail(tested, r.hint, "that follows a hint from before %v", r.hint)
	}
}

// hintRule returns the rule that says what a frame does to the hint: an M or L gives one, and an L or E may revoke it.
func hintRule(frame wire.Op) rule.Invariant {
	switch frame {
	case wire.OpNotice:
		return rule.Notice
	case wire.OpError:
		return rule.Backoff
	}
	return rule.Moved
}

// noteRouteLost updates the route when conn goes down. cutShort says that the client may not have read its last frames.
func (c *client) noteRouteLost(conn *conn, cutShort bool) {
	if c.route.working == conn.id {
		c.route.working = 0
	}
	c.forgetAdvice(conn, cutShort)
}

// forgetAdvice drops the hint and the back-offs that the client need not heed once it has given up conn, and counts an
// exempt occasion for each. cutShort says that the client may not have read the last frames of conn.
func (c *client) forgetAdvice(conn *conn, cutShort bool) {
	r := &c.route
	wasRestricted := r.restrictsDial()
	if c.exemptHintChain(conn) {
		r.hasHint = false
	}
	if c.exemptUnreadFrame(cutShort, conn, r.hint.conn, r.hintAt) {
		r.forgetHint()
	}
	if wasRestricted && !r.restrictsDial() {
		c.count(hintRule(r.hint.frame), true)
	}

	r.backoffs = slices.DeleteFunc(r.backoffs, func(b backoff) bool {
		return c.countIfExempt(rule.Backoff, c.exemptUnreadFrame(cutShort, conn, b.error.conn, b.since))
	})
}

// noteUnseenCloses prepares the route for the check of a dial. A client with slack may dial before the trace shows that
// it has closed its old connection, so each connection that it may have given up is treated as if it had gone down.
func (c *client) noteUnseenCloses() {
	if !c.hasSlack() {
		return
	}
	for i := range c.conns {
		conn := &c.conns[i]
		if conn.down {
			continue
		}
		// A client that closes for a fatal frame has read up to that. With any other cause, it may have stopped sooner.
		cutShort := c.hasCauseToClose(conn)
		if cutShort || conn.sawFatalFrame() {
			c.forgetAdvice(conn, cutShort)
		}
	}
}

// exemptManyConnections lifts all hints for a client that connects to every node, or several times to one. Its dials do
// not show which node it takes for the leader.
//
// For example, node 0 sends M with the address of node 1. A client with EveryNode closes the connection, and dials node
// 0 again, since it keeps a connection to each node. Without the exemption, the rule "moved" would report that it has
// ignored the hint. The exemption lasts as long as the client.
//
// Test trace: "passes by many-connections" in testdata/leader.txt.
func (c *client) exemptManyConnections() bool {
	return c.exempt("many-connections", c.traits.EveryNode || c.pool > 1)
}

// exemptCloseMovesOn lets a client with a CloseStall dial the node of a revoked hint during Close. It then moves on
// from a silent node to the next address, and so may get to that node without following the hint.
//
// For example, node 0 names node 1 in an L, then itself in another, and falls silent. Close gives it up, and dials the
// next address, which is node 1. Without the exemption, the rule "notice" would report that the dial follows the older
// hint. The exemption lasts from the call of Close to the end of the client.
//
// Test trace: "passes by close-moves-on" in testdata/leader.txt.
func (c *client) exemptCloseMovesOn() bool {
	return c.exempt("close-moves-on", c.closing && c.traits.CloseStall > 0)
}

// exemptHintChain lets the client ignore its hint when it gives up conn, if conn was dialed for a hint itself and has
// answered no request but leader checks. A chain of hints may be a cycle. The hint usually comes from conn, but that is
// not required.
//
// For example, node 0 sends the client to node 1, and node 1 sends it back. The client tries node 2 instead. Without
// the exemption, the rule "moved" would require it to dial node 0 again. The exemption ends with the next hint.
//
// Test trace: "passes by hint-chain" in testdata/leader.txt.
func (c *client) exemptHintChain(conn *conn) bool {
	return c.exempt("hint-chain", conn.hinted && !conn.proven)
}

// exemptUnreadFrame lets the client ignore a frame that it may not have read before it gave up conn: a hint, an error,
// the grant of an orphan, or the acceptance of its secret. The connection deliveredBy has delivered that frame at the
// moment deliveredAt. cutShort says that the client may have missed the last frames of conn (see exemptCutShort).
//
// For example, a node sends M and resets the connection at once. A client with slack notices the reset first, and dials
// the next address. Without the exemption, the rule "moved" would report that it has ignored the hint. The exemption
// covers only frames of conn itself, and only those that the client has not had the time to read.
//
// Test trace: "passes by unread-frame" in testdata/leader.txt.
func (c *client) exemptUnreadFrame(cutShort bool, conn *conn, deliveredBy trace.ConnID, deliveredAt moment) bool {
	return c.exempt("unread-frame", cutShort && deliveredBy == conn.id && !c.hadTimeToRead(conn, deliveredAt))
}

// A connection is working once it has answered a request that the client wrote after the latest M, L or E. The client
// then has no reason to hold requests back, so the invariants "prompt" and "orphan" require it to write them.

// noteWorking notes what the reply to req shows about conn: that it is working, and that its node serves the client.
func (c *client) noteWorking(conn *conn, req *request) {
	if !req.isLeaderCheck() {
		// To a client that has dropped the waiter, the reply is unmatched, and no sign that the connection works.
		if !conn.sawFatalFrame() && !c.mayHaveNoWaiter(req) {
			conn.proven = true
		}
		c.resetPace(conn)
	}

	// On a connection that is working already, only the answer to a leader check is news. The client may have held its
	// requests back for it (see exemptChecking), so its time to write them starts again.
	r := &c.route
	isNews := r.working != conn.id || req.isLeaderCheck()
	if isNews && c.mustRead(conn) && !c.exemptOldRequest(req) && !c.exemptHeartbeat(conn, req) {
		r.working = conn.id
		r.workingAt = c.now()
		conn.rejecting = false
	}
}

// doubtLeader notes that the client has a reason to doubt which node leads, such as an M, L or E. No connection is
// working until one answers a request that is written from now on.
func (c *client) doubtLeader() {
	c.route.working = 0
	c.route.doubtedAt = c.now()
}

// noteWriteEnd renews the doubt about the leader when a write on conn ends, if the client may only now get to the frame
// that has raised it.
func (c *client) noteWriteEnd(conn *conn) {
	if c.exemptDoubtBehindWrite(conn) {
		c.doubtLeader()
	}
}

// exemptDoubtBehindWrite lets a client with slack react to an M, L or E only at the end of the write on conn, if the
// frame came during that write. The client may read and write on one thread.
//
// For example, a client has two connections. The second delivers L while a write on it blocks, and the first then
// answers an acquire. When the write ends, the client reads L, and stops using the first connection. Without the
// exemption, that one would count as working, and the guarantee "prompt" would require the next request on it. The
// exemption ends when a request that is written afterwards gets its reply.
//
// Test trace: "passes by doubt-behind-write" in testdata/orphans.txt.
func (c *client) exemptDoubtBehindWrite(conn *conn) bool {
	return c.exempt("doubt-behind-write", c.hasSlack() && c.route.doubtedAt.steps >= conn.writeAt.steps)
}

// exemptOldRequest keeps the reply to req from making its connection working, if req was written before the client knew
// of the latest M, L or E. The client may have turned to another node since, and keep this connection only for the
// replies.
//
// For example, an acquire is sent, and its caller leaves. An L then names a node that the client cannot reach, and the
// grant arrives on the old connection. Without the exemption, the rule "orphan" would require the client to release it
// there. The exemption ends with the request.
//
// Test trace: "passes by old-request" in testdata/orphans.txt.
func (c *client) exemptOldRequest(req *request) bool {
	doubtedAt := c.route.doubtedAt
	old := req.writtenAt.steps < doubtedAt.steps || c.mayNoticeAfter(doubtedAt, req.writtenAt)
	return c.exempt("old-request", old)
}

// exemptHeartbeat keeps the reply to req from making conn the working connection, if req is a leader check of a client
// that connects to every node and does not declare ChecksLeader. Such a client also tests connections that it has not
// chosen for new requests, and only to see that their nodes are alive.
//
// For example, an acquire waits on connection 1, and an L names a node that refuses the client. The client keeps trying
// that node, and meanwhile tests connection 1 with a heartbeat, which is answered. Without the exemption, the guarantee
// "prompt" would require the next request on connection 1. The exemption ends when conn answers any other new request.
// Until then, the guarantee "progress" limits how long the client may stay away from the leader.
//
// Test trace: "passes by heartbeat" in testdata/requests.txt.
func (c *client) exemptHeartbeat(conn *conn, req *request) bool {
	isHeartbeat := req.isLeaderCheck() && !c.traits.ChecksLeader
	return c.exempt("heartbeat", c.traits.EveryNode && isHeartbeat && c.route.working != conn.id)
}

// backoff: E no_leader, not_active and auth_failed close the connection, and each has its own pause before the next
// dial. E no_leader also forgets the hint.

// backoffAfter returns the pause that the client has declared for the frame in e, and whether the frame requires one.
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

// refusesSecret reports whether the frame in e says that the client's secret is wrong, in either wire format.
func refusesSecret(e *trace.Event) bool {
	return e.Frame == wire.OpRefused || e.Frame == wire.OpError && string(e.Word) == wire03.CodeAuthFailed
}

// observeBackoffError requires the client to close conn because of the error in e, and to pause for span before it
// dials again.
func (c *client) observeBackoffError(e *trace.Event, conn *conn, span trace.Time) {
	c.input.rule = rule.Backoff
	c.doubtLeader()
	if string(e.Word) == wire03.CodeNoLeader {
		c.revokeHint(conn)
	}
	if c.mustRead(conn) {
		// If the client declares no pause, any will do, but it must not dial at the very same moment.
		b := backoff{node: conn.node, span: max(span, resolution), since: c.now(), error: c.input.mark}
		c.route.backoffs = append(c.route.backoffs, b)
	}
	c.mustClose(rule.Backoff, conn)
}

// checkBackoffOver forbids the dial of conn during a back-off.
func (c *client) checkBackoffOver(conn *conn) {
	c.endBackoffs(conn)

	var latest backoff
	pending := 0
	for _, b := range c.route.backoffs {
		if c.holdsBackDial(b, conn) {
			latest = b
			pending++
		}
	}
	if pending > 0 && !c.countIfExempt(rule.Backoff, c.exemptSiblingConnection(pending)) {
		c.fail(rule.Backoff, latest.error, "that is %s after %v, after which the client must pause for %s",
			trace.Span(c.highest-latest.since.reading), latest.error, trace.Span(latest.span))
	}
}

// endBackoffs forgets the back-offs that the client has waited out before the dial of conn, and counts an occasion for
// each.
func (c *client) endBackoffs(conn *conn) {
	c.route.backoffs = slices.DeleteFunc(c.route.backoffs, func(b backoff) bool {
		over := c.holdsBackDial(b, conn) && c.mayHavePassed(b.since, b.span)
		if over {
			// The occasion is exempt if the client could have dialed during this one back-off without being reported.
			c.count(rule.Backoff, c.exemptSiblingConnection(1))
		}
		return over
	})
}

// holdsBackDial reports whether the dial of conn has to wait for the end of b. A client that connects to every node
// backs off from each separately.
func (c *client) holdsBackDial(b backoff, conn *conn) bool {
	return !c.traits.EveryNode || b.node == conn.node
}

// exemptSiblingConnection lets a client that keeps several connections to one node dial during a back-off. Each of them
// may have a back-off of its own, and the trace does not tell which one a dial replaces. backingOff is the number of
// back-offs that are under way.
//
// For example, a client has two connections to a node. One delivers E no_leader, and the other is lost and is dialed
// again at once. Without the exemption, the rule "backoff" would report that dial as too early. The exemption ends when
// there are as many back-offs as connections.
//
// Test trace: "passes by sibling-connection" in testdata/leader.txt.
func (c *client) exemptSiblingConnection(backingOff int) bool {
	return c.exempt("sibling-connection", backingOff < c.pool)
}

// paced: While no node serves the client, its dials level off at the pace that it declares.

const (
	dialBurst        = 64                     // how many dials may come sooner, while a back-off grows
	defaultDialEvery = 10 * trace.Millisecond // the pace of a client that declares no DialEvery
)

// checkPace forbids the dial of conn if the client is more than dialBurst dials ahead of its pace.
//
// It keeps a token bucket in the form of a single time: the reading by which all dials so far would have been made at
// the declared pace. Each dial moves that on by DialEvery, and the client is too fast once it lies too far in the
// future. It is 0 if the client has not dialed since a node last served it.
func (c *client) checkPace(conn *conn) {
	if c.countIfExempt(rule.Paced, c.exemptClockBehind()) {
		return
	}
	paidBy := c.paceBucket(conn)
	if *paidBy != 0 { // A first dial has no pace to keep, and so is no occasion.
		c.count(rule.Paced, false)
	}

	// If the client keeps several connections to a node, each has its own pace and burst, so a dial costs only a share.
	every := cmp.Or(c.traits.DialEvery, defaultDialEvery)
	cost := max(1, every/trace.Time(c.pool))
	*paidBy = max(*paidBy, c.highest) + cost

	tooFast := *paidBy-c.highest > dialBurst*every
	if tooFast && !c.countIfExempt(rule.Paced, c.exemptCloseHurries()) {
		*paidBy = 0
		c.fail(rule.Paced, markOfKind(trace.DialStarted),
			"no node serves the client, and it has dialed %d times more often than once in %s",
			dialBurst, trace.Span(every))
	}
}

// exemptCloseHurries lets a client that drains dial faster than its pace during Close.
//
// For example, Close is called while a release waits for a connection, and every dial fails. The client has little time
// left, so it keeps its back-off from growing. Without the exemption, the guarantee "paced" would report the dials
// beyond the burst. The exemption lasts to the end of the client, but the guarantee "closes" forbids any dial once the
// time for Close is over.
//
// Test trace: "passes by close-hurries" in testdata/leader.txt.
func (c *client) exemptCloseHurries() bool {
	return c.exempt("close-hurries", c.closing && c.traits.Drains)
}

// exemptClockBehind leaves a dial out of the pace while the client's clock is catching up after it was set back. The
// trace does not tell whether time passes for the client meanwhile.
//
// For example, the clock is set back by a second, and the client goes on dialing at its pace by the new readings. The
// checker goes by the highest reading so far, which stands still. Without the exemption, the guarantee "paced" would
// see all those dials at one moment. The exemption ends when the clock is back at its highest reading.
//
// Test trace: "passes by clock-behind" in testdata/leader.txt.
func (c *client) exemptClockBehind() bool { return c.exempt("clock-behind", c.reading < c.highest) }

// notePace starts the pace afresh if conn, which goes down, has given the client no reason to slow down: its node has
// accepted the client and was asked for nothing, or a caller has made the client close it.
//
// Once a request was written, only a reply counts as service, and noteWorking has then reset the pace. Otherwise a node
// that passes the leader check and fails every request could be dialed without a pause for ever.
func (c *client) notePace(conn *conn) {
	served := conn.admitted && !conn.used
	if served || c.exemptCallerLeft(conn) {
		c.resetPace(conn)
	}
}

// resetPace allows a new burst of dials, because the node of conn has not failed the client.
func (c *client) resetPace(conn *conn) { *c.paceBucket(conn) = 0 }

// paceBucket returns the token bucket for the dials of the node of conn (see checkPace). A client that connects to
// every node has one for each, and any other has one for all.
func (c *client) paceBucket(conn *conn) *trace.Time {
	if c.traits.EveryNode {
		return &c.route.paced[conn.node]
	}
	return &c.route.paced[0]
}
