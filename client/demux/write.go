package demux

import (
	"strconv"
	"time"

	"ticketing/client/wire"
)

const millisecond = Time(time.Millisecond)

// flush hands over one write: H, lane releases, callers' releases, acquires (rule order). Their requests are in the
// tables before (rule register-first).
func (m *Machine) flush() {
	c := m.current()
	if c == nil || c.state != open || c.writing {
		return
	}
	c.buf = c.buf[:0]
	if !c.greeted {
		c.greeted = true
		c.buf = wire.AppendHello(c.buf, m.o.Credential)
	}
	lane := m.lane.queued > 0
	if whole := m.flushLane(c) && m.flushReleases(c) && m.flushAcquires(c); !whole {
		m.count(probeOrderWriteFull)
	}
	if len(c.buf) == 0 {
		return
	}
	c.writing, c.hasLaneReleases, c.length = true, lane, len(c.buf)
	c.until = after(m.now, Time(m.o.WriteStall))
	e := m.emit(EffectWrite)
	e.Gen, e.Data = c.gen, c.buf
}

// fits reports whether the write has room for the frame that begins at start. If not, it removes the frame.
func (m *Machine) fits(c *conn, start int) bool {
	if len(c.buf) > m.o.MaxWrite {
		c.buf = c.buf[:start]
		return false
	}
	return true
}

func (m *Machine) flushReleases(c *conn) bool {
	for m.pending.queue.len(releases) > 0 {
		slot := m.pending.queue.head(releases)
		r, start := m.pending.reqs.at(slot), len(c.buf)
		c.buf = wire.AppendRelease(c.buf, r.key, r.id)
		if !m.fits(c, start) {
			return false
		}
		m.pending.take(slot, c.gen, start)
		c.frames = append(c.frames, frame{slot, r.seq})
	}
	return true
}

func (m *Machine) flushAcquires(c *conn) bool {
	for m.pending.queue.len(acquires) > 0 && m.carriesMore(c) {
		slot := m.pending.queue.head(acquires)
		r, start := m.pending.reqs.at(slot), len(c.buf)
		left := max(0, r.waitEnd-m.now) / millisecond
		c.buf = wire.AppendAcquire(c.buf, r.key, m.owner(r.id), uint32(left), r.lease)
		if !m.fits(c, start) {
			return false
		}
		if c.probe == 0 {
			c.probe = after(m.now, Time(m.o.Probe))
		}
		m.pending.take(slot, c.gen, start)
		m.pending.arm(slot, after(m.now, left*millisecond+r.grace))
		c.frames = append(c.frames, frame{slot, r.seq})
	}
	return true
}

// carriesMore says whether the connection may carry another acquire (rule probation).
func (m *Machine) carriesMore(c *conn) bool {
	switch {
	case c.proven || c.probe == 0:
		return true
	case c.probe <= m.now:
		m.count(probeProbationSilence)
		return true
	}
	m.count(probeProbationHeldBack)
	return false
}

// owner is the owner of an acquire (rule owners). It is valid until the next call.
func (m *Machine) owner(counter uint64) []byte {
	m.scratch = append(append(m.scratch[:0], m.o.Prefix...), '-')
	m.scratch = strconv.AppendUint(m.scratch, counter, 10)
	return m.scratch
}

// wrote handles the answer to a write of which n bytes were accepted. A frame was sent if its first byte was accepted
// (rule sent-per-frame). A failed or short write closes the connection (rule torn-stream).
func (m *Machine) wrote(c *conn, n int, failed bool) {
	if !c.writing {
		m.count(probeGenerationsStale)
		return
	}
	c.writing = false
	var reason Reason
	moved := false
	for _, f := range c.frames {
		switch r := m.pending.reqs.at(f.slot); {
		case r.seq != f.seq:
			m.count(probeSentPerFrameAnsweredFirst)
		case n > int(r.start):
			back, why := m.accepted(f.slot, c.state == open)
			moved = moved || back
			if reason == ReasonNone {
				reason = why
			}
		default:
			moved = m.untouched(f.slot) || moved
		}
	}
	c.frames = c.frames[:0]
	if moved {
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

// accepted handles a frame of which at least one byte was accepted. moved says whether the request returned to its
// queue, reason why the connection must close.
func (m *Machine) accepted(slot int32, alive bool) (moved bool, reason Reason) {
	r := m.pending.reqs.at(slot)
	r.tries++
	if m.settleCancelled(slot) {
		return false, ReasonCancel
	}
	switch {
	case r.endCause != CauseNone:
		m.count(probeSentPerFrameRememberedSent)
		// After Close, the connection closes after the last write of the lane (rule shut-down).
		if r.endCause != CauseClosed {
			reason = reasonOf(r.endCause)
		}
		m.settle(slot, ending{outcome: Indeterminate})
		return false, reason
	case alive:
		r.stage = sent
		return false, ReasonNone
	case r.side == releases:
		return m.again(slot), ReasonNone
	}
	m.count(probeNoResendLateWrote)
	m.settle(slot, ending{outcome: Indeterminate})
	return false, ReasonNone
}

// untouched handles a frame of which no byte was accepted. It reports whether the request returned to its queue (rule
// unsent-moves).
func (m *Machine) untouched(slot int32) bool {
	r := m.pending.reqs.at(slot)
	if m.settleCancelled(slot) {
		return false
	}
	if r.endCause != CauseNone {
		m.count(probeSentPerFrameRememberedUnsent)
		m.settle(slot, m.byBytes(slot, r.endCause))
		return false
	}
	m.count(probeUnsentMovesReturned)
	m.pending.putBack(slot)
	if r.side == acquires {
		m.pending.arm(slot, after(r.waitEnd, r.grace))
	}
	return true
}
