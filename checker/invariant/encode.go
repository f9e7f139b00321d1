package invariant

import (
	"slices"

	"ticketing/model/trace"
)

// appendState encodes what is pending; see [Checker.AppendState]. The calls are in the order of their IDs.
func (c *client) appendState(dst []byte) []byte {
	for i := range c.calls {
		dst = c.appendCall(dst, &c.calls[i])
	}
	dst = append(dst, 0)
	for i := range c.orphans {
		if o := &c.orphans[i]; o.owed && c.fast < o.expiry {
			dst = appendUints(dst, o.id, uint64(o.key), uint64(o.next), uint64(o.repeats))
			dst = appendFlags(dst, o.release, o.tried, o.overtaken)
			dst = appendLimits(appendLimits(dst, c.slow, o.due), c.fast, o.expiry)
		}
	}
	dst = appendUints(dst, 0, uint64(len(c.duties)))
	for _, d := range c.duties {
		dst = appendUints(dst, uint64(d.rule), uint64(d.action), d.subject)
		dst = appendLimits(dst, c.slow, d.due)
	}
	dst = appendFlags(dst, c.closing, slices.ContainsFunc(c.requests, func(r request) bool { return r.withdrawn }))
	if c.closing {
		return dst
	}
	return c.appendKnowledge(dst)
}

// appendKnowledge encodes what the client knows about connections, grants and the leader.
func (c *client) appendKnowledge(dst []byte) []byte {
	for i := range c.conns {
		if n := &c.conns[i]; c.reads(n) {
			dst = c.appendConn(dst, n)
		}
	}
	dst = append(dst, 0)
	for _, g := range c.grants {
		if g.held && !g.givenUp {
			dst = appendUints(dst, g.id, uint64(g.key))
			dst = appendFlags(dst, g.release, g.claimed, g.orphaned, g.written, g.released, g.notFound)
		}
	}
	dst = appendUints(dst, 0, uint64(c.hint.frame), uint64(c.revoked.frame), uint64(c.named))
	if c.hint != (cause{}) || c.revoked != (cause{}) {
		dst = appendUints(dst, uint64(c.hintNode))
	}
	dst = appendLimits(dst, c.fast, c.refusals[:]...)
	return appendFlags(dst, c.unseen, c.redundant, c.faulty || c.troubled, c.forgery)
}

func (c *client) appendCall(dst []byte, k *call) []byte {
	dst = appendUints(dst, uint64(k.op), uint64(k.key), uint64(k.reply.frame))
	dst = appendFlags(dst, k.release, k.writing, k.sent, k.cancelled)
	dst = appendLimits(dst, c.slow, k.limit)
	dst = appendLimits(dst, c.fast, k.patience, k.deadline, k.waitEnd)
	dst = appendUints(dst, uint64(k.lease), uint64(k.replyRule), uint64(k.recovery), uint64(k.hasty))
	dst = appendFlags(dst, k.sentBefore, k.lost, k.unread, k.ambiguous, k.suspect)
	if k.release {
		return appendUints(dst, k.id)
	}
	if a := c.attempt(k.id); a != nil && (k.writing || k.sent) {
		dst = appendFlags(appendUints(dst, a.owner, a.token), a.sent)
	}
	return dst
}

// appendConn encodes a connection that the client still has to read, and its unanswered requests. It leaves out
// the ID, which only counts earlier dials.
func (c *client) appendConn(dst []byte, n *conn) []byte {
	dst = appendUints(dst, 1+uint64(n.node))
	dst = appendFlags(dst, n.open, n.writing, n.proven, n.hinted && !n.proven, n.excused, n.suspect, n.dismissed,
		c.leader == n.id)
	if !n.proven {
		dst = appendLimits(dst, c.fast, n.dialPatience)
	}
	if n.writing {
		dst = appendLimits(dst, c.fast, n.writePatience)
	}
	for i := range c.requests {
		if r := &c.requests[i]; r.conn == n.id {
			dst = appendFlags(dst, true, r.release, r.sent, r.lane)
			dst = appendUints(dst, r.id, uint64(r.key), r.wireID)
			dst = appendLimits(dst, c.fast, r.patience)
		}
	}
	return append(dst, 0)
}

// appendLimits encodes the time that remains until each limit.
func appendLimits(dst []byte, now trace.Time, limits ...trace.Time) []byte {
	for _, t := range limits {
		if t == trace.Never {
			dst = append(dst, 0)
		} else {
			dst = appendUints(dst, 1+until(t, now))
		}
	}
	return dst
}
