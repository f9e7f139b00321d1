package invariant

import (
	"encoding/binary"
	"slices"

	"ticketing/model/trace"
)

// An encoder builds the encoding of one client; see [Checker.AppendState]. It leaves out a time that no check will read
// again.
type encoder struct {
	*client
	dst     []byte
	present moment // the clock of the client stands at its latest event, which may be earlier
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
		e.addCall(&c.calls[i])
	}
	for i := range c.conns {
		e.addConn(&c.conns[i])
	}
	for i := range c.orphans {
		e.addOrphan(&c.orphans[i])
	}
	e.addPast()
	e.addRoute(&c.route)
	return e.dst
}

func (e *encoder) addCall(call *call) {
	e.dst = call.name.append(e.dst)
	e.uints(uint64(call.op), uint64(call.stage), uint64(call.wait), uint64(call.lease), uint64(call.recovery),
		e.connRank(call.conn), uint64(call.replyRule), uint64(call.reply.frame), call.reply.token)
	e.flags(call.sent, call.sentBefore, call.lost, call.cancelled, call.release && e.closing && e.wasTaken(call))
	e.flags(call.shared, call.atCapacity, call.unread, call.forged, call.tainted, call.afterClose && !call.release)
	e.timer(call.deadline, 0)
	e.timer(call.replyDue, e.traits.ReplyTimeout+driftDuring(wholeSeconds(call.wait)))
	if call.release || !call.sent {
		e.timer(call.start, e.queueLimit(wholeSeconds(call.wait)))
		e.dialTimer(call.start)
	}
	e.uints(uint64(call.excused))
	if call.release && !call.shared {
		e.uints(uint64(call.tries))
	}

	// The bound on the whole call matters only if it comes before the limit for the reply.
	boundFirst := call.replyDue != never && call.replyDue.running > call.start.running+e.latestDue(call)
	if e.flags(boundFirst); boundFirst {
		e.timer(call.start, e.latestDue(call)+e.traits.ReplyTimeout+e.traits.LongestStall())
	}
}

func (e *encoder) addConn(conn *conn) {
	e.uints(uint64(conn.node+1), uint64(conn.fatalRule))
	e.flags(conn.open, conn.greeted, conn.writing, conn.torn, conn.down)
	e.flags(conn.forged, conn.tainted, conn.sawFatalFrame())
	for i := range e.requests {
		if req := &e.requests[i]; req.conn == conn.id {
			e.addRequest(req, conn)
		}
	}
	e.flags(false) // ends the list
	if conn.down {
		return
	}
	e.flags(conn.proven, conn.hinted && !conn.proven, conn.admitted, conn.used, conn.callerLeft)
	if !conn.greeted {
		e.timer(e.handshakeLimit(conn))
	}
	if e.closing && e.mayOweRelease() {
		e.timer(e.silentSince(conn), e.traits.CloseStall)
	}
	if conn.writing {
		e.timer(conn.writeAt, e.traits.WriteTimeout)
	}
}

func (e *encoder) addRequest(req *request, conn *conn) {
	e.flags(true, req.sent, req.withdrawn, req.lane, req.abandoned)
	e.dst = req.name.append(e.dst)
	e.uints(req.wireID)
	if !conn.down {
		_, most := e.replyTimeouts(req)
		e.flags(e.exemptOldRequest(req))
		e.uints(uint64(req.drift))
		e.timer(req.due, most+req.drift+e.traits.LongestStall()-e.traits.ReplyStall)

		// Other replies extend the wait for this one only if they come after it is overdue.
		extends := conn.heardAt.running > req.due.running+e.traits.ReplyTimeout
		if e.flags(extends); extends {
			e.timer(conn.heardAt, e.traits.ReplyStall)
		}
		if !req.release {
			e.timer(later(req.writtenAt, conn.heardAt), e.traits.Heartbeat)
		}
	}
}

func (e *encoder) addOrphan(o *orphan) {
	e.dst = o.name.append(e.dst)
	e.uints(uint64(o.copies), uint64(o.overflows))
	e.flags(o.required, o.tried, o.settled, o.overtaken)
	e.timer(o.arrivedAt, e.laneTimeout())
	if o.required {
		e.dialTimer(o.changedAt)
	}
}

// addPast encodes what the checks remember of calls that have returned.
func (e *encoder) addPast() {
	for _, o := range e.owners {
		e.dst = o.name.append(e.dst)
		e.uints(o.value.token)
		e.flags(o.value.sent)
	}
	for i := range e.grants {
		g := &e.grants[i].value
		e.dst = e.grants[i].name.append(e.dst)
		e.flags(g.delivered, g.claimed, g.held, g.givenUp, g.orphaned, g.written, g.released, g.notFound)
		e.flags(g.forged)
		if g.givenUp {
			e.uints(until(g.givenUpAt+e.queueLimit(0), e.present.reading))
		}
	}
	for _, u := range e.unwritten {
		e.uints(uint64(u.key), uint64(u.lease))
		e.flags(u.maybeYet)
	}
}

func (e *encoder) addRoute(r *route) {
	e.flags(r.hinted, r.revoked)
	e.uints(uint64(r.named), e.connRank(r.working), uint64(hintRule(r.redirect)))
	if r.hinted || r.revoked {
		e.uints(uint64(r.hintNode), uint64(r.hint.frame))
	}
	for _, paidBy := range r.paced {
		e.uints(until(paidBy, e.present.reading))
	}
	for i := range r.backoffs {
		b := &r.backoffs[i]
		e.uints(1+uint64(b.node), until(b.since.running+b.span, e.present.running))
	}
	e.uints(0)
}

// connRank stands for the ID of a connection, which only counts earlier dials. It is 0 for none, and 1 for one that has
// ended.
func (e *encoder) connRank(id trace.ConnID) uint64 {
	if id == 0 {
		return 0
	}
	return uint64(2 + slices.IndexFunc(e.conns, func(conn conn) bool { return conn.id == id }))
}

// timer encodes the running time that remains until span has passed after m.
func (e *encoder) timer(m moment, span trace.Time) {
	left := until(m.running+span+2*resolution, e.present.running)
	switch {
	case m == never:
		e.uints(0)
	case left == 0 && e.present.running > e.running: // the next event finds it overdue, even one that comes at once
		e.uints(1)
	default:
		e.uints(2 + left)
	}
}

// dialTimer encodes by when the client has to dial for what it has needed since m.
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
