package demux

import "ticketing/client/wire"

// flush builds and emits the next write of the current connection, if it has no write outstanding and something to
// send.
//
// A write on a ready connection holds lane releases, callers' releases and acquires, in that order (rule order). The
// requests are already in the tables, so even an immediate reply finds them (rule register-first). A connection that is
// not ready gets only the digest and leader checks (rule handshake), with one exception for releases (rule overdue).
func (m *Machine) flush() {
	c := m.current()
	if c == nil || c.state != open || c.writing {
		return
	}

	switch {
	case c.phase == challenged:
		// The buffer already holds the digest, and the limit of the dial also covers this first check.
		c.appendCheck()
	case c.phase == checkDue, c.phase == checkOnDemand && m.hasQueued():
		c.buf = c.buf[:0]
		c.appendCheck()
		c.checkBy = after(m.now, Time(m.opts.Grace))
	case !m.hasQueued():
		return
	case m.worksDespiteCheck(c) && (m.pending.queue.len(releases) > 0 || m.lane.queued > 0):
		// The node is slow to answer its check, but does answer requests. Releases go ahead, and acquires wait.
		c.buf = c.buf[:0]
		if m.appendLane(c) {
			m.appendQueuedReleases(c)
		}
	case c.phase == ready:
		if !m.awaitsAcquire() {
			// The node had no acquire to answer, so its silence until now is not held against it.
			m.postponeHeartbeat(c)
		}
		c.buf = c.buf[:0]

		// The write ends at the first frame that does not fit, so that no shorter frame overtakes it.
		allFit := m.appendLane(c) && m.appendQueuedReleases(c) && m.appendQueuedAcquires(c)
		if !allFit {
			m.count(probeOrderWriteFull)
		}
	default:
		// The queued requests wait for the challenge, or for the answer to a leader check.
		m.count(probeHandshakeHeldBack)
		return
	}

	c.writing = true
	c.length = len(c.buf)
	c.writeBy = after(m.now, Time(m.opts.WriteStall))
	m.emit(Effect{Kind: EffectWrite, Gen: c.gen, Data: c.buf})
}

// appendRelease adds an R frame to the write.
func (c *conn) appendRelease(key string, token uint64) {
	c.buf = wire.Append(c.buf, &wire.Message{Op: wire.OpRelease, Key: []byte(key), Token: token})
}

// keepIfFits removes the last frame of the write, which begins at offset start, if it has made the write longer than
// MaxWrite. It reports whether the frame is still there.
func (m *Machine) keepIfFits(c *conn, start int) bool {
	if len(c.buf) > m.opts.MaxWrite {
		c.buf = c.buf[:start]
		return false
	}
	return true
}

// appendQueuedReleases moves callers' releases from their queue into the write. It reports whether all of them fit.
func (m *Machine) appendQueuedReleases(c *conn) bool {
	for m.pending.queue.len(releases) > 0 {
		slot := m.pending.queue.head(releases)
		r := m.pending.reqs.at(slot)
		start := len(c.buf)
		c.appendRelease(r.key, r.id)
		if !m.keepIfFits(c, start) {
			return false
		}
		m.pending.take(slot, c.gen, start, after(m.now, Time(m.opts.Grace)))
		c.frames = append(c.frames, frameRef{slot: slot, seq: r.seq})
	}
	return true
}

// appendQueuedAcquires moves acquires from their queue into the write. It reports whether all of them fit.
func (m *Machine) appendQueuedAcquires(c *conn) bool {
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
		if !m.keepIfFits(c, start) {
			return false
		}
		m.pending.take(slot, c.gen, start, after(m.now, Time(wait)*serverSecond+Time(m.opts.Grace)))
		c.frames = append(c.frames, frameRef{slot: slot, seq: r.seq})
	}
	return true
}

// wrote handles InputWrote: the outstanding write of c has finished, and the transport accepted its first n bytes. A
// frame counts as sent if its first byte was accepted (rule sent-per-frame). A failed or short write closes the
// connection, because the stream may now end in the middle of a frame (rule torn-stream).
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
			// The reply came before the result of the write, and has settled the request.
			m.count(probeSentPerFrameAnsweredFirst)
		case n > int(r.start):
			requeued = m.frameSent(c, f.slot) || requeued
		default:
			requeued = m.frameUnsent(f.slot) || requeued
		}
	}
	c.frames = c.frames[:0]
	if requeued {
		m.pending.rebuildQueues()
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

// frameSent handles a request of which the finished write on c has sent at least one byte. If c is still open, the
// request now waits for its reply. Otherwise no reply can come, and it is settled or retried. frameSent reports whether
// the request was put back to be sent again.
func (m *Machine) frameSent(c *conn, slot int32) bool {
	r := m.pending.reqs.at(slot)
	r.tries++
	if dropped := m.settleCancelled(slot); dropped {
		return false
	}

	switch {
	case c.state == open:
		r.stage = sent

		// If an acquire became overdue or the shutdown began during the write, its call has only waited to learn
		// whether it is NotSent or Indeterminate.
		if r.side == acquires && (r.overdue || m.shuttingDown) {
			m.keep(slot)
		}
	case r.endCause != CauseNone:
		// The request was given up during the write, so not even a release is retried.
		m.count(probeSentPerFrameRememberedSent)
		m.settle(slot, result{outcome: Indeterminate})
	case r.side == releases:
		return m.retryRelease(slot)
	default:
		// The server may have granted the acquire, so it must not be sent again (rule no-resend).
		m.count(probeNoResendLateWrote)
		m.settle(slot, result{outcome: Indeterminate})
	}
	return false
}

// frameUnsent handles a request of which the finished write has sent no byte. The server has not seen it, so it is put
// back for the next connection, unless it was given up during the write (rule unsent-moves). frameUnsent reports
// whether the request was put back.
func (m *Machine) frameUnsent(slot int32) bool {
	r := m.pending.reqs.at(slot)
	if dropped := m.settleCancelled(slot); dropped {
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
