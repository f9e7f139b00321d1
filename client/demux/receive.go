package demux

import "ticketing/client/wire"

// received parses the bytes that arrived on a connection, frame by frame. It drops everything after a frame that
// closes the connection (rule rest-dropped), as an invalid one does (rule fatal).
func (m *Machine) received(c *conn, data []byte) {
	var reply wire.Message
	for len(data) > 0 {
		if c.state != open {
			m.count(probeRestDroppedAfterClose)
			return
		}

		// Only the parser can tell where a frame ends, so an incomplete one is extended as far as any frame can reach.
		head := data
		buffered := len(c.partial)
		if buffered > 0 {
			c.partial = append(c.partial, data[:min(len(data), wire.MaxFrame-buffered)]...)
			head = c.partial
		}

		n, err := c.parse(head, &reply)
		if err != nil {
			m.countFatal(c, err)
			m.closeCurrent(ReasonFatal)
			return
		}
		if n == 0 {
			c.partial = append(c.partial[:0], head...)
			return
		}

		m.reply(c, &reply)
		c.partial = c.partial[:0]
		data = data[n-buffered:]
	}
}

// parse is the [wire.Parser] for the next frame on c.
func (c *conn) parse(buf []byte, msg *wire.Message) (int, error) {
	if c.phase == unchallenged {
		return wire.ParseChallenge(buf, msg)
	}
	return wire.ParseReply(buf, msg)
}

func (m *Machine) reply(c *conn, r *wire.Message) {
	switch r.Op {
	case wire.OpChallenge:
		m.challenge(c, r.Text)
	case wire.OpKeepAlive:
		m.count(probeMatchKeepAlive)
	case wire.OpGranted, wire.OpTimedOut, wire.OpBusy:
		m.handleAcquireReply(c, r)
	case wire.OpReleased, wire.OpNotFound:
		m.handleReleaseReply(c, r)
	case wire.OpMoved:
		m.moved(c, r.Text)
	case wire.OpNotice:
		m.notice(c, r.Text)
	case wire.OpError:
		m.errorFrame(c, r.Text)
	}
}

// match finds the request that a reply belongs to, or 0. Side, key and identifier must be equal, and the request must
// be writing or sent on this connection (rule match). The order of arrival does not matter (rule no-fifo).
func (m *Machine) match(c *conn, s side, id uint64, reply *wire.Message) int32 {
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

// handleAcquireReply settles an acquire with A, T or B. T is an ordinary result (rule values), and B is reported
// without a retry (rule busy). A later cancellation has no effect (rule grant-wins). The whole lease is reported,
// because the client cannot know when it began (rule lease-start).
func (m *Machine) handleAcquireReply(c *conn, reply *wire.Message) {
	slot := m.match(c, acquires, m.counterOf(reply.Owner), reply)
	if slot == 0 {
		m.unmatchedAcquire(reply)
		return
	}
	m.countMatched(slot)
	m.prove(c)

	r := m.pending.reqs.at(slot)
	if m.shuttingDown {
		m.keep(slot) // a caller could no longer release a grant
	}
	if r.kept() {
		if reply.Op != wire.OpGranted {
			m.count(probeDeadlineKeptRefused)
		} else if !m.inUse(r.key, reply.Token) {
			m.count(probeOrphanLateGrant)
			m.lane.add(m, r.key, reply.Token)
		}
		m.pending.drop(slot)
		return
	}

	res := result{}
	switch reply.Op {
	case wire.OpGranted:
		res = result{outcome: Granted, token: reply.Token, lease: uint32(r.lease) * 1000}
		m.hold(r.key, reply.Token, r.lease)
	case wire.OpTimedOut:
		res.outcome = TimedOut
	case wire.OpBusy:
		res.outcome = Busy
	}
	m.settle(slot, res)
}

// handleReleaseReply gives an R or N to the leader check, a caller's release or a lane entry, in that order of
// preference. N is an ordinary result (rule values). After a retry it is marked Resent, because an earlier try may have
// released the grant (rule resent-n).
func (m *Machine) handleReleaseReply(c *conn, reply *wire.Message) {
	if c.phase == checking && reply.IsLeaderCheck() {
		m.checked(c)
		return
	}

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
	m.countMatched(slot)
	m.prove(c)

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
func (m *Machine) unmatchedAcquire(reply *wire.Message) {
	if reply.Op == wire.OpGranted {
		m.count(probeUnmatchedGranted)
		if m.mayRelease(reply) {
			m.count(probeOrphanQueued)
			m.lane.add(m, string(reply.Key), reply.Token)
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
	}
}
