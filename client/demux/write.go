package demux

import (
	"cmp"
	"strconv"
	"time"

	"ticketing/client/wire"
)

const millisecond = Time(time.Millisecond)

// flush emits at most one write, holding H, lane releases, callers' releases and acquires in that order (rule order).
// The requests are already in the tables, so even an immediate reply finds them (rule register-first).
func (m *Machine) flush() {
	c := m.current()
	if c == nil || c.state != open || c.writing {
		return
	}

	c.buf = c.buf[:0]
	if !c.helloSent {
		c.helloSent = true
		c.buf = wire.AppendHello(c.buf, m.opts.Credential)
	}
	lane := m.lane.queued > 0
	if whole := m.flushLane(c) && m.flushReleases(c) && m.flushAcquires(c); !whole {
		m.count(probeOrderWriteFull)
	}
	if len(c.buf) == 0 {
		return
	}

	c.writing = true
	c.hasLaneReleases = lane
	c.length = len(c.buf)
	c.deadline = after(m.now, Time(m.opts.WriteStall))
	m.emit(Effect{Kind: EffectWrite, Gen: c.gen, Data: c.buf})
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
		c.buf = wire.AppendRelease(c.buf, r.key, r.id)
		if !m.fits(c, start) {
			return false
		}
		m.pending.take(slot, c.gen, start)
		c.frames = append(c.frames, frame{slot: slot, seq: r.seq})
	}
	return true
}

// flushAcquires adds the queued acquires that probation allows to the write. It returns false if the write is full.
func (m *Machine) flushAcquires(c *conn) bool {
	for m.pending.queue.len(acquires) > 0 && m.mayCarryAcquire(c) {
		slot := m.pending.queue.head(acquires)
		r := m.pending.reqs.at(slot)
		start := len(c.buf)
		left := max(0, r.waitEnd-m.now) / millisecond
		c.buf = wire.AppendAcquire(c.buf, r.key, m.owner(r.id), uint32(left), r.lease)
		if !m.fits(c, start) {
			return false
		}

		if c.probationEnd == 0 {
			c.probationEnd = after(m.now, Time(m.opts.Probe))
		}
		m.pending.take(slot, c.gen, start)
		m.pending.arm(slot, after(m.now, left*millisecond+r.grace))
		c.frames = append(c.frames, frame{slot: slot, seq: r.seq})
	}
	return true
}

// mayCarryAcquire reports whether c may carry another acquire (rule probation).
func (m *Machine) mayCarryAcquire(c *conn) bool {
	switch {
	case c.proven || c.probationEnd == 0:
		return true
	case c.probationEnd <= m.now:
		m.count(probeProbationSilence)
		return true
	}
	m.count(probeProbationHeldBack)
	return false
}

// owner formats the owner of an acquire (rule owners). The result is valid until the next use of m.scratch.
func (m *Machine) owner(counter uint64) []byte {
	m.scratch = append(append(m.scratch[:0], m.opts.Prefix...), '-')
	m.scratch = strconv.AppendUint(m.scratch, counter, 10)
	return m.scratch
}

// wrote handles the result of a write that accepted n bytes. A frame counts as sent if its first byte was accepted
// (rule sent-per-frame). A failed or short write closes the connection (rule torn-stream).
func (m *Machine) wrote(c *conn, n int, failed bool) {
	if !c.writing {
		m.count(probeGenerationsStale)
		return
	}
	c.writing = false

	var reason Reason
	requeued := false
	for _, f := range c.frames {
		switch r := m.pending.reqs.at(f.slot); {
		case r.seq != f.seq:
			m.count(probeSentPerFrameAnsweredFirst)
		case n > int(r.start):
			back, why := m.frameSent(f.slot, c.state == open)
			requeued = requeued || back
			reason = cmp.Or(reason, why)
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
		reason = ReasonTorn
	}
	if reason != ReasonNone {
		m.closeCurrent(reason)
	}
}

// frameSent handles a request with at least one byte accepted; alive tells whether its connection is still open. It
// returns whether the request was requeued, and the reason to close the connection, if any.
func (m *Machine) frameSent(slot int32, alive bool) (requeued bool, reason Reason) {
	r := m.pending.reqs.at(slot)
	r.tries++
	if m.settleCancelled(slot) {
		return false, ReasonCancel
	}
	switch {
	case r.endCause != CauseNone:
		m.count(probeSentPerFrameRememberedSent)
		// During shutdown the connection stays open until the lane is written (rule shut-down).
		if r.endCause != CauseClosed {
			reason = reasonOf(r.endCause)
		}
		m.settle(slot, result{outcome: Indeterminate})
		return false, reason
	case alive:
		r.stage = sent
		return false, ReasonNone
	case r.side == releases:
		return m.retryRelease(slot), ReasonNone
	}

	m.count(probeNoResendLateWrote)
	m.settle(slot, result{outcome: Indeterminate})
	return false, ReasonNone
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
	if r.side == acquires {
		m.pending.arm(slot, after(r.waitEnd, r.grace))
	}
	return true
}
