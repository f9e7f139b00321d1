package demux

import "ticketing/client/wire"

// flush emits at most one write. On a ready connection it holds lane releases, callers' releases and acquires in that
// order (rule order). The requests are already in the tables, so even an immediate reply finds them (rule
// register-first). Any other connection carries only the digest and leader checks (rule handshake), and releases
// while it works (rule overdue).
func (m *Machine) flush() {
	c := m.current()
	if c == nil || c.state != open || c.writing {
		return
	}

	switch {
	case c.phase == challenged:
		c.appendCheck()
	case c.phase == suspected, c.phase == doubted && m.hasQueued():
		c.buf = c.buf[:0]
		c.appendCheck()
		c.checkBy = after(m.now, Time(m.opts.Grace))
	case !m.hasQueued():
		return
	case m.worksDespiteCheck(c) && (m.pending.queue.len(releases) > 0 || m.lane.queued > 0):
		c.buf = c.buf[:0]
		if m.flushLane(c) {
			m.flushReleases(c)
		}
	case c.phase == ready:
		if !m.awaitsAcquire() {
			m.postponeHeartbeat(c) // the node has owed nothing so far
		}
		c.buf = c.buf[:0]
		if whole := m.flushLane(c) && m.flushReleases(c) && m.flushAcquires(c); !whole {
			m.count(probeOrderWriteFull)
		}
	default:
		m.count(probeHandshakeHeldBack)
		return
	}

	c.writing = true
	c.length = len(c.buf)
	c.writeBy = after(m.now, Time(m.opts.WriteStall))
	m.emit(Effect{Kind: EffectWrite, Gen: c.gen, Data: c.buf})
}

func (c *conn) appendRelease(key string, token uint64) {
	c.buf = wire.Append(c.buf, &wire.Message{Op: wire.OpRelease, Key: []byte(key), Token: token})
}

// fits reports whether the write has room for the frame that begins at start. If not, it removes the frame.
func (m *Machine) fits(c *conn, start int) bool {
	if len(c.buf) > m.opts.MaxWrite {
		c.buf = c.buf[:start]
		return false
	}
	return true
}

// flushReleases adds the queued releases to the write. It returns false if the write is full.
func (m *Machine) flushReleases(c *conn) bool {
	for m.pending.queue.len(releases) > 0 {
		slot := m.pending.queue.head(releases)
		r := m.pending.reqs.at(slot)
		start := len(c.buf)
		c.appendRelease(r.key, r.id)
		if !m.fits(c, start) {
			return false
		}
		m.pending.take(slot, c.gen, start, after(m.now, Time(m.opts.Grace)))
		c.frames = append(c.frames, frame{slot: slot, seq: r.seq})
	}
	return true
}

// flushAcquires adds the queued acquires to the write. It returns false if the write is full.
func (m *Machine) flushAcquires(c *conn) bool {
	for m.pending.queue.len(acquires) > 0 {
		slot := m.pending.queue.head(acquires)
		r := m.pending.reqs.at(slot)
		start := len(c.buf)
		wait := m.wireWait(r)
		c.buf = wire.Append(c.buf, &wire.Message{
			Op:    wire.OpAcquire,
			Key:   []byte(r.key),
			Owner: m.owner(r.id),
			Wait:  wait,
			Lease: r.lease,
		})
		if !m.fits(c, start) {
			return false
		}
		m.pending.take(slot, c.gen, start, after(m.now, Time(wait)*second+r.grace))
		c.frames = append(c.frames, frame{slot: slot, seq: r.seq})
	}
	return true
}

// wrote handles the result of a write that accepted n bytes. A frame counts as sent if its first byte was accepted
// (rule sent-per-frame). A failed or short write closes the connection (rule torn-stream).
func (m *Machine) wrote(c *conn, n int, failed bool) {
	if !c.writing {
		m.count(probeGenerationsStale)
		return
	}
	c.writing = false

	requeued := false
	for _, f := range c.frames {
		switch r := m.pending.reqs.at(f.slot); {
		case r.seq != f.seq:
			m.count(probeSentPerFrameAnsweredFirst)
		case n > int(r.start):
			requeued = m.frameSent(f.slot, c.state == open) || requeued
		default:
			requeued = m.frameUnsent(f.slot) || requeued
		}
	}
	c.frames = c.frames[:0]
	if requeued {
		m.pending.requeue()
	}

	if c.state != open {
		m.count(probeGenerationsLateWrote)
		return
	}
	if failed || n < c.length {
		m.count(probeTornStreamFailed)
		m.closeCurrent(ReasonTorn)
	}
}

// frameSent handles a request with at least one byte accepted; alive tells whether its connection is still open. It
// reports whether the request was requeued.
func (m *Machine) frameSent(slot int32, alive bool) bool {
	r := m.pending.reqs.at(slot)
	r.tries++
	if m.settleCancelled(slot) {
		return false
	}

	switch {
	case alive:
		r.stage = sent
		if r.side == acquires && (r.overdue || m.shuttingDown) {
			m.keep(slot) // its caller has only waited to learn whether it was sent
		}
		return false
	case r.endCause != CauseNone:
		m.count(probeSentPerFrameRememberedSent)
	case r.side == releases:
		return m.retryRelease(slot)
	default:
		m.count(probeNoResendLateWrote)
	}
	m.settle(slot, result{outcome: Indeterminate})
	return false
}

// frameUnsent handles a request with no bytes accepted. It reports whether the request was requeued (rule
// unsent-moves).
func (m *Machine) frameUnsent(slot int32) bool {
	r := m.pending.reqs.at(slot)
	if m.settleCancelled(slot) {
		return false
	}
	if r.endCause != CauseNone {
		m.count(probeSentPerFrameRememberedUnsent)
		m.settle(slot, m.resultWithoutReply(slot, r.endCause))
		return false
	}

	m.count(probeUnsentMovesReturned)
	m.pending.putBack(slot)
	return true
}
