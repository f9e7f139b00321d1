package invariant

import (
	"encoding/binary"

	"ticketing/model/trace"
)

// appendState encodes what is pending; see [Checker.AppendState].
func (c *client) appendState(dst []byte) []byte {
	for i := range c.calls {
		dst = c.appendCall(dst, &c.calls[i])
	}
	dst = append(dst, 0)
	for i := range c.orphans {
		if o := &c.orphans[i]; o.required && !c.closing {
			dst = appendUints(o.name.append(dst), uint64(o.copies), c.until(o.arrivedAt, c.laneTimeout()))
			dst = appendFlags(dst, o.tried, o.settled, o.overtaken)
		}
	}
	dst = appendUints(dst, 0, uint64(len(c.obligations)))
	for i := range c.obligations {
		o := &c.obligations[i]
		dst = appendUints(dst, uint64(o.rules), uint64(o.op), uint64(o.conn), c.until(o.since, c.traits.Slack))
		dst = o.request.append(dst)
	}
	dst = appendFlags(dst, c.closing, first(c.requests, func(req *request) bool { return req.withdrawn }) != nil)
	if c.closing {
		return dst
	}

	for i := range c.conns {
		if conn := &c.conns[i]; !conn.down && !conn.sawFatalFrame() {
			dst = c.appendConn(dst, conn)
		}
	}
	dst = append(dst, 0)
	for i := range c.grants {
		if e := &c.grants[i]; e.value.held && !e.value.givenUp {
			g := &e.value
			dst = appendFlags(e.name.append(dst), g.delivered, g.claimed, g.orphaned, g.written, g.released, g.notFound)
		}
	}
	return c.appendRoute(append(dst, 0))
}

func (c *client) appendCall(dst []byte, call *call) []byte {
	dst = appendUints(dst, uint64(call.op), uint64(call.key), uint64(call.stage), uint64(call.wait), uint64(call.lease),
		uint64(call.replyRule), uint64(call.recovery), c.until(call.deadline, 0))
	dst = appendFlags(dst, call.release, call.sent, call.sentBefore, call.lost, call.cancelled)
	dst = appendFlags(dst, call.shared, call.atCapacity, call.unread, call.forged, call.tainted)
	if call.needsRequest() {
		dst = appendUints(dst, c.until(call.start, c.queueLimit(millis(call.wait))))
	}

	if call.release {
		return appendUints(dst, call.id)
	}
	if call.stage == writing || call.sent {
		if owner := c.owner(call.id); owner != nil {
			dst = appendFlags(appendUints(dst, call.id, owner.token), owner.sent)
		}
	}
	return dst
}

// appendConn encodes a connection and its unanswered requests. It leaves out the ID, which only counts earlier dials.
func (c *client) appendConn(dst []byte, conn *conn) []byte {
	dst = appendUints(dst, 1+uint64(conn.node))
	dst = appendFlags(dst, conn.open, conn.greeted, conn.proven, conn.writing, conn.torn, conn.forged, conn.tainted)
	dst = appendFlags(dst, conn.hinted && !conn.proven, c.route.working == conn.id)
	if !conn.greeted {
		dst = appendUints(dst, c.until(c.handshakeTimer(conn)))
	}
	if conn.writing {
		dst = appendUints(dst, c.until(conn.writeAt, c.traits.WriteTimeout))
	}
	for i := range c.requests {
		if req := &c.requests[i]; req.conn == conn.id {
			dst = appendFlags(dst, true, req.sent, req.lane, req.abandoned)
			dst = appendUints(req.name.append(dst), req.wireID, c.until(req.due, c.traits.ReplyTimeout))
		}
	}
	return append(dst, 0)
}

func (c *client) appendRoute(dst []byte) []byte {
	r := &c.route
	dst = appendUints(appendFlags(dst, r.hinted, r.revoked), uint64(r.named))
	if r.hinted || r.revoked {
		dst = appendUints(dst, uint64(r.hintNode))
	}
	for i := range r.backoffs {
		if b := &r.backoffs[i]; !c.mayHavePassed(b.since, b.span) {
			dst = appendUints(dst, 1+uint64(b.node), c.until(b.since, b.span))
		}
	}
	return append(dst, 0)
}

// append encodes n. The result never starts with 0, which ends a list.
func (n name) append(dst []byte) []byte {
	return appendUints(appendFlags(dst, true, n.release), n.id, uint64(n.key))
}

// until encodes the running time that remains until span after m.
func (c *client) until(m moment, span trace.Time) uint64 {
	if m == never {
		return 0
	}
	return 1 + until(m.running+span, c.running)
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
