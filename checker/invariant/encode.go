package invariant

import (
	"encoding/binary"
	"slices"

	"ticketing/model/trace"
)

// An encoder builds the encoding of one client; see [Checker.AppendState].
//
// The model checker merges states whose encodings are equal. So the encoder leaves out each value that no check will
// read again, and most conditions in this file repeat the condition under which a check reads the value.
type encoder struct {
	*client
	dst     []byte
	present moment // the time of the encoding; client.clock stands at the client's latest event, which may be earlier
}

func (c *client) appendState(reading trace.Time, dst []byte) []byte {
	present := moment{reading: max(c.highest, reading), running: c.running + c.sleptUntil(reading)}
	e := encoder{client: c, dst: dst, present: present}
	e.uints(uint64(len(c.calls)), uint64(len(c.conns)), uint64(len(c.orphans)),
		uint64(len(c.owners)), uint64(len(c.grants)), uint64(len(c.unwritten)), c.maxToken, uint64(c.pool))
	e.flags(c.closing)
	e.uints(uint64(c.refusedBy))
	if c.closing {
		e.timer(c.closeBy, 0)
	}

	for i := range c.calls {
		e.encodeCall(&c.calls[i])
	}
	for i := range c.conns {
		e.encodeConn(&c.conns[i])
	}
	for i := range c.orphans {
		e.encodeOrphan(&c.orphans[i])
	}
	e.encodeHistory()
	e.encodeRoute(&c.route)
	return e.dst
}

func (e *encoder) encodeCall(call *call) {
	e.dst = call.name.append(e.dst)
	e.uints(uint64(call.op), uint64(call.stage), uint64(call.wait), uint64(call.lease), uint64(call.recovery),
		e.connRank(call.conn), uint64(call.replyRule), uint64(call.reply.frame), call.reply.token)

	// Close may have to finish a release that came before it, and has to refuse an acquire that comes after it.
	releaseBeforeClose := call.release && e.closing && e.wasSeenBeforeClose(call)
	acquireAfterClose := call.afterClose && !call.release
	e.flags(call.sent, call.sentBefore, call.lost, call.cancelled, releaseBeforeClose)
	e.flags(call.shared, call.atCapacity, call.unread, call.forged, call.tainted, acquireAfterClose)

	e.timer(call.deadline, 0)
	e.timer(call.replyDue, e.traits.ReplyTimeout+driftDuring(ceilSeconds(call.wait)))
	if call.release || !call.sent { // An acquire that was sent never waits for a connection again.
		e.timer(call.start, e.queueLimit(ceilSeconds(call.wait)))
		e.dialTimer(call.start)
	}
	e.uints(uint64(call.counted))
	if call.release && !call.shared { // Only such a call has to report its tries correctly.
		e.uints(uint64(call.tries))
	}

	// The guarantee returns also bounds the whole call, from its start. That matters only if the bound comes before the
	// limit for the reply.
	boundFirst := call.replyDue != never && call.replyDue.running > call.start.running+e.latestDue(call)
	e.flags(boundFirst)
	if boundFirst {
		e.timer(call.start, e.latestDue(call)+e.traits.ReplyTimeout+e.traits.LongestStall())
	}
}

// encodeConn encodes conn with its requests.
func (e *encoder) encodeConn(conn *conn) {
	e.uints(uint64(conn.node+1), uint64(conn.fatalRule)) // The node may be trace.None, which is -1.
	e.flags(conn.open, conn.greeted, conn.writing, conn.torn, conn.down)
	e.flags(conn.forged, conn.tainted, conn.sawFatalFrame())
	for i := range e.requests {
		if req := &e.requests[i]; req.conn == conn.id {
			e.encodeRequest(req, conn)
		}
	}
	e.flags(false) // This ends the list, because each request starts with a flag that is set.
	if conn.down {
		return
	}

	onHintChain := conn.hinted && !conn.proven // Nothing but exemptHintChain reads hinted.
	e.flags(conn.proven, onHintChain, conn.admitted, conn.used, conn.callerLeft)
	if !conn.greeted {
		e.timer(e.handshakeLimit(conn))
	}
	if e.closing && e.mayOweRelease() { // Close leaves a silent node only for the sake of a release.
		e.timer(e.silentSince(conn), e.traits.CloseStall)
	}
	if conn.writing {
		e.timer(conn.writeAt, e.traits.WriteTimeout)
	}
}

// encodeRequest encodes req, which was written on conn, as an element of the list in encodeConn.
func (e *encoder) encodeRequest(req *request, conn *conn) {
	e.flags(true, req.sent, req.withdrawn, req.lane, req.abandoned)
	e.dst = req.name.append(e.dst)
	e.uints(req.wireID)
	if conn.down {
		return // No reply can come, so the timers no longer matter.
	}

	e.flags(e.exemptOldRequest(req))
	e.uints(uint64(req.drift))

	// The guarantee stall allows the most time if the connection keeps delivering other replies. The shorter limits
	// for this reply follow from that one.
	_, most := e.replyTimeouts(req)
	e.timer(req.due, most+req.drift+e.traits.LongestStall()-e.traits.ReplyStall)

	// Other replies extend the wait for this one only if they come after it is overdue.
	extends := conn.heardAt.running > req.due.running+e.traits.ReplyTimeout
	e.flags(extends)
	if extends {
		e.timer(conn.heardAt, e.traits.ReplyStall)
	}
	if !req.release { // Only a connection with an acquire needs a heartbeat.
		e.timer(later(req.writtenAt, conn.heardAt), e.traits.Heartbeat)
	}
}

func (e *encoder) encodeOrphan(o *orphan) {
	e.dst = o.name.append(e.dst)
	e.uints(uint64(o.copies), uint64(o.overflows))
	e.flags(o.required, o.tried, o.settled, o.overtaken)
	e.timer(o.arrivedAt, e.laneTimeout())
	if o.required {
		e.dialTimer(o.changedAt)
	}
}

// encodeHistory encodes what the checks remember beyond the end of a call: the owners, the grants, and the acquires
// that returned before they were written.
func (e *encoder) encodeHistory() {
	for _, o := range e.owners {
		e.dst = o.name.append(e.dst)
		e.uints(o.value.token)
		e.flags(o.value.sent)
	}
	for i := range e.grants {
		g := &e.grants[i].value
		e.dst = e.grants[i].name.append(e.dst)
		e.flags(g.delivered, g.claimed, g.held, g.releaseCalled, g.orphaned, g.written, g.released, g.notFound)
		e.flags(g.forged)
		if g.releaseCalled { // The time of a later release of the grant may count from the first call of Release.
			e.uints(until(g.releaseCalledAt+e.queueLimit(0), e.present.reading))
		}
	}
	for _, u := range e.unwritten {
		e.uints(uint64(u.key), uint64(u.lease))
		e.flags(u.mayStillAppear)
	}
}

// encodeRoute encodes what restricts the client's next dials: the leader hint, the pace and the back-offs.
func (e *encoder) encodeRoute(r *route) {
	e.flags(r.hasHint, r.revoked)
	e.uints(uint64(r.named), e.connRank(r.working), uint64(hintRule(r.redirect)))
	if r.hasHint || r.revoked {
		e.uints(uint64(r.hintNode), uint64(r.hint.frame))
	}
	for _, paidBy := range r.paced {
		e.uints(until(paidBy, e.present.reading))
	}
	for i := range r.backoffs {
		b := &r.backoffs[i]
		e.uints(1+uint64(b.node), until(b.since.running+b.span, e.present.running))
	}
	e.uints(0) // This ends the list, because no back-off starts with 0.
}

// connRank returns what the encoding has in place of a connection's ID: 0 for no connection, 1 for one that has ended,
// and from 2 on the position among the others. The ID itself would tell apart states that differ only in how often the
// client has dialed before.
func (e *encoder) connRank(id trace.ConnID) uint64 {
	if id == 0 {
		return 0
	}
	return uint64(2 + slices.IndexFunc(e.conns, func(conn conn) bool { return conn.id == id }))
}

// timer encodes the running time that remains until span has passed after m. The code is 0 if m is never, 1 if the next
// event is sure to find the timer overdue, and otherwise 2 plus the time that remains.
func (e *encoder) timer(m moment, span trace.Time) {
	// hasPassed turns true only after more than one resolution. With two, it is true for every timer that has 0 left.
	left := until(m.running+span+2*resolution, e.present.running)
	switch {
	case m == never:
		e.uints(0)
	case left == 0 && e.present.running > e.running:
		// An event checks the timers only if running time has passed since the client's previous event. Here it has.
		e.uints(1)
	default:
		e.uints(2 + left)
	}
}

// dialTimer encodes by when a client that has needed a connection since m has to dial, if it has none.
func (e *encoder) dialTimer(m moment) {
	if len(e.conns) == 0 {
		e.timer(later(m, e.endedAt), e.traits.BackoffMax)
	}
}

func (e *encoder) uints(values ...uint64) { e.dst = appendUints(e.dst, values...) }
func (e *encoder) flags(values ...bool)   { e.dst = appendFlags(e.dst, values...) }

func (n name) append(dst []byte) []byte {
	return appendUints(appendFlags(dst, n.release), n.id, uint64(n.key))
}

// until returns the time from now to at, or 0 if at has passed.
func until(at, now trace.Time) uint64 { return uint64(max(0, at-now)) }

// appendFlags packs up to eight flags into a byte.
func appendFlags(dst []byte, flags ...bool) []byte {
	b := byte(0)
	for i, on := range flags {
		if on {
			b |= 1 << i
		}
	}
	return append(dst, b)
}

// appendUints appends each value as a varint.
func appendUints(dst []byte, values ...uint64) []byte {
	for _, v := range values {
		dst = binary.AppendUvarint(dst, v)
	}
	return dst
}
