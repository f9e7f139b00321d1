package demux

import (
	"bytes"
	"errors"

	"ticketing/client/wire"
)

// received parses the bytes that arrived on a connection, frame by frame. It drops everything after a frame that
// closes the connection (rule rest-dropped).
func (m *Machine) received(c *conn, data []byte) {
	if c.state == open && m.shuttingDown {
		m.count(probeShutDownUnread)
		return
	}

	var reply wire.Reply
	for len(data) > 0 {
		if c.state != open {
			m.count(probeRestDroppedAfterClose)
			return
		}

		head, used := c.gather(data)
		n, err := wire.ParseReply(head, &reply)
		switch {
		case err != nil:
			m.fatal(err)
		case n == 0:
			c.keep(data)
			return
		default:
			m.reply(c, &reply)
			if used == 0 {
				used = n
			}
		}

		c.partial = c.partial[:0]
		data = data[used:]
	}
}

// gather returns the bytes to parse next. If no partial frame is buffered, it returns data and 0. Otherwise it extends
// the partial frame from data, up to the end of the frame, and returns it with the number of bytes taken.
func (c *conn) gather(data []byte) (head []byte, used int) {
	if len(c.partial) == 0 {
		return data, 0
	}

	used = bytes.IndexByte(data, '\n') + 1
	if used == 0 {
		used = len(data)
	}
	used = min(used, wire.MaxFrame-len(c.partial))
	c.partial = append(c.partial, data[:used]...)
	return c.partial, used
}

// keep buffers an incomplete frame, unless gather has already done so.
func (c *conn) keep(data []byte) {
	if len(c.partial) == 0 {
		c.partial = append(c.partial, data...)
	}
}

// fatal closes the connection because of a malformed, oversized or unknown frame (rule fatal).
func (m *Machine) fatal(err error) {
	bad, _ := errors.AsType[*wire.Error](err) // errors.As would allocate
	m.count(fatalProbes[bad.Kind])
	m.closeCurrent(ReasonFatal)
}

func (m *Machine) reply(c *conn, r *wire.Reply) {
	switch r.Op {
	case wire.OpGranted, wire.OpTimedOut, wire.OpBusy:
		m.handleAcquireReply(c, r)
	case wire.OpReleased, wire.OpNotFound:
		m.handleReleaseReply(c, r)
	case wire.OpMoved:
		m.moved(c, r.Addr)
	case wire.OpNotice:
		m.notice(c, r.Addr)
	case wire.OpError:
		m.errorFrame(r)
	}
}

// match finds the request that a reply belongs to, or 0. Side, key and identifier must be equal, and the request must
// be writing or sent on this connection (rule match). The order of arrival does not matter (rule no-fifo).
func (m *Machine) match(c *conn, s side, id uint64, reply *wire.Reply) int32 {
	for i := m.pending.byID.first(id); i >= 0; i = m.pending.byID.next(id, i) {
		slot := m.pending.byID.at(i)
		r := m.pending.reqs.at(slot)
		if r.side != s {
			m.count(probeMatchOtherSide)
			continue
		}
		if r.gen != c.gen {
			m.count(probeMatchOtherConnection)
			continue
		}
		if s == acquires && !bytes.Equal(reply.Owner, m.owner(r.id)) {
			m.count(probeMatchOtherOwner)
			continue
		}
		if r.key != string(reply.Key) {
			m.count(probeMatchOtherKey)
			if reply.Op == wire.OpGranted {
				m.count(probeWrongKeyGranted)
			}
			continue
		}
		return slot
	}
	return 0
}

// counterOf parses the trailing digits of an owner. The result is only a lookup key: callers must still compare the
// whole owner.
func counterOf(owner []byte) uint64 {
	i := len(owner)
	for i > 0 && '0' <= owner[i-1] && owner[i-1] <= '9' {
		i--
	}

	var v uint64
	for _, b := range owner[i:] {
		v = v*10 + uint64(b-'0')
	}
	return v
}

// handleAcquireReply settles an acquire with A, T or B. T is an ordinary result (rule values), and B is reported
// without a retry (rule busy). A later cancellation has no effect (rule grant-wins). The lease is passed on unchanged,
// because the client cannot know when it began (rule lease-start).
func (m *Machine) handleAcquireReply(c *conn, reply *wire.Reply) {
	slot := m.match(c, acquires, counterOf(reply.Owner), reply)
	if slot == 0 {
		m.unmatchedAcquire(reply)
		return
	}
	m.prove(c)
	m.countMatched(slot)

	res := result{}
	switch reply.Op {
	case wire.OpGranted:
		res = result{outcome: Granted, token: reply.Token, lease: reply.Lease}
		m.hold(m.pending.reqs.at(slot).key, reply.Token, reply.Lease)
	case wire.OpTimedOut:
		res.outcome = TimedOut
	case wire.OpBusy:
		res.outcome = Busy
	}
	m.settle(slot, res)
}

// handleReleaseReply settles a caller's release, or else a lane entry, with R or N. N is an ordinary result (rule
// values). After a retry it is marked Resent, because an earlier try may have released the grant (rule resent-n).
func (m *Machine) handleReleaseReply(c *conn, reply *wire.Reply) {
	slot := m.match(c, releases, reply.Token, reply)
	if slot == 0 {
		if m.lane.acknowledge(m, c.gen, reply) {
			m.prove(c)
			return
		}
		m.count(probeUnmatchedRelease)
		m.closeCurrent(ReasonUnmatched)
		return
	}
	m.prove(c)
	m.countMatched(slot)
	r := m.pending.reqs.at(slot)
	if r.stage == writing {
		// A matched reply proves that the request was sent (rule sent-per-frame).
		r.tries++
	}

	if reply.Op == wire.OpReleased {
		m.settle(slot, result{outcome: Released})
		return
	}
	if r.tries > 1 {
		m.count(probeResentNMarked)
	}
	m.settle(slot, result{outcome: NotFound})
}

// unmatchedAcquire closes the connection after an A, T or B that matches no request. A grant that is safe to release
// enters the lane (rules unmatched, held-grant, wrong-key).
func (m *Machine) unmatchedAcquire(reply *wire.Reply) {
	if reply.Op == wire.OpGranted {
		m.count(probeUnmatchedGranted)
		if m.mayRelease(reply) {
			m.count(probeOrphanQueued)
			m.lane.add(m, reply)
		}
	} else {
		m.count(probeUnmatchedAcquire)
	}
	m.closeCurrent(ReasonUnmatched)
}

// countMatched hits the coverage probes for a reply that matched the request in slot.
func (m *Machine) countMatched(slot int32) {
	m.count(probeMatchReply)
	r := m.pending.reqs.at(slot)
	if older := m.pending.all.before(slot); older != 0 && m.pending.reqs.at(older).gen == r.gen {
		m.count(probeNoFifoOvertook)
	}
	if r.stage == writing {
		m.count(probeRegisterFirstBeforeWrote)
		if r.endCause != CauseNone {
			m.count(probeGrantWinsOverRemembered)
		}
	}
}
