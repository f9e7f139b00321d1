package demux

// conn is the slot that a connection occupies from its dial until its InputClosed. It is in one of four states, and at
// most one conn is dialing or open:
//
//   - vacant: the slot is free.
//   - dialing: waiting for InputOpened.
//   - open: exchanging frames. Its phase says whether they may be requests.
//   - closing: the connection has ended, but the result of its outstanding write may still arrive.
type conn struct {
	gen    Generation
	state  connState
	phase  phase
	addr   int32
	hinted bool // the address came from a leader hint
	proven bool // a request was answered (rule proven)
	late   bool // a reply has been overdue

	superseded   bool // an L has named another node since a leader check was last answered
	checkOverdue bool // the answer to the leader check in flight is overdue
	checkLimit   Time // if so, see request.replyLimit
	worksUntil   Time // overdue replies are awaited until then, because another request has got its reply
	leaveAt      Time // when a shutdown that owes a release leaves this node, unless it hears from it first

	writing bool    // one write is outstanding
	length  int     // size of the write in bytes
	frames  []frame `state:"derived: pending"` // the requests in the write
	buf     []byte  `state:"own"`              // backs the write's Effect.Data

	checkBy Time   // when the dial with its handshake times out, or a later leader check is overdue or missing
	quietBy Time   // when a heartbeat is due, unless a reply comes first; 0 until the handshake is over
	writeBy Time   // when the outstanding write times out
	partial []byte // an incomplete received frame, shorter than wire.MaxFrame
}

type connState uint8

const (
	vacant connState = iota
	dialing
	open
	closing
)

// frame refers to a request in a write. If seq no longer matches the slot, the request has been settled and the slot
// may have been reused.
type frame struct {
	slot int32
	seq  uint64
}

// current returns the connection that is dialing or open, or nil.
func (m *Machine) current() *conn {
	if m.cur == 0 {
		return nil
	}
	return &m.conns[m.cur-1]
}

// connection returns the connection of a generation, or nil if it is gone (rule generations).
func (m *Machine) connection(gen Generation) *conn {
	if c := m.current(); c != nil && c.gen == gen {
		return c
	}
	for i := range m.conns {
		if c := &m.conns[i]; c.state != vacant && c.gen == gen {
			return c
		}
	}
	m.count(probeGenerationsStale)
	return nil
}

// hasQueued reports whether a request or a lane entry is waiting to be written.
func (m *Machine) hasQueued() bool {
	return m.pending.queue.len(releases) > 0 || m.pending.queue.len(acquires) > 0 || m.lane.queued > 0
}

// wantsDial reports whether requests are waiting for a connection and a slot is free for one (rule pacing).
func (m *Machine) wantsDial() bool {
	return m.cur == 0 && m.hasQueued() && m.used < len(m.conns)
}

// dial starts a connection if one is needed and the backoff has elapsed.
func (m *Machine) dial() {
	if !m.wantsDial() {
		if m.cur == 0 && m.used == len(m.conns) {
			m.count(probeGenerationsNoSlot)
		}
		return
	}
	if m.now < m.dialAfter {
		m.count(probePacingWaits)
		return
	}

	i := 0
	for m.conns[i].state != vacant {
		i++
	}

	m.gen++
	c := &m.conns[i]
	c.reset()
	c.gen = m.gen
	c.state = dialing
	c.addr, c.hinted = m.nextAddr()
	c.checkBy = after(m.now, m.dialLimit())
	m.postponeLeaving(c)

	if m.draining {
		m.count(probeShutDownDial)
	}
	m.cur = i + 1
	m.used++
	m.dialAfter = after(m.now, Time(m.opts.DialSpacing))
	m.dialFloor = m.dialAfter
	m.emit(Effect{Kind: EffectDial, Gen: c.gen, Addr: int(c.addr)})
}

// dialLimit returns the time that the next dial has, with its handshake (rule deadline).
func (m *Machine) dialLimit() Time {
	return min(Time(m.opts.DialTimeout)<<m.slowDials, Time(m.opts.DialTimeoutMax))
}

// growDialLimit gives the next dial more time than the one that has timed out. With a fixed limit, a client would never
// get past a lookup that is a little slower. And a crowd of clients would never get into a node that admits them in
// turn: each would leave the queue before its turn, and join it again.
func (m *Machine) growDialLimit(c *conn) {
	if m.dialLimit() < Time(m.opts.DialTimeoutMax) {
		m.count(probeDeadlineDialGrows)
		m.slowDials++
	}
	if c.hinted {
		m.slowHints = m.slowDials
	}
}

func (c *conn) reset() {
	*c = conn{frames: c.frames[:0], buf: c.buf[:0], partial: c.partial[:0]}
}

func (m *Machine) opened(c *conn) {
	if c.state != dialing {
		m.count(probeGenerationsStale)
		return
	}
	c.state = open
	m.postponeLeaving(c)
}

// closeCurrent closes the current connection.
func (m *Machine) closeCurrent(reason Reason) {
	c := m.current()
	m.emit(Effect{Kind: EffectClose, Gen: c.gen, Reason: reason})
	m.endConnection(c, reason)
}

// isCarried reports whether r is writing or sent on a connection that has not ended.
func (m *Machine) isCarried(r *request) bool {
	c := m.current()
	return c != nil && c.gen == r.gen
}

// closeCarrier closes the connection that carries r, unless it has ended already.
func (m *Machine) closeCarrier(r *request, reason Reason) {
	if m.isCarried(r) {
		m.closeCurrent(reason)
	}
}

// closed handles the last input of a generation.
func (m *Machine) closed(c *conn) {
	if c == m.current() {
		if len(c.partial) > 0 {
			m.count(probeRestDroppedMidFrame)
		}
		m.endConnection(c, ReasonLost)
	}
	if c.writing {
		m.wrote(c, c.length, true)
	}
	c.reset()
	m.used--
}

// endConnection disposes of the requests on a connection that has ended. Sent acquires become Indeterminate (rule
// ends-sent). Releases and lane entries are requeued (rules release-again, lane). Requests being written wait for the
// write's result. Held grants are unaffected (rule close-proves-nothing).
func (m *Machine) endConnection(c *conn, reason Reason) {
	m.countEnded(c, reason)
	m.cur = 0
	c.state = closing

	requeued := false
	for slot := range m.pending.all.slots {
		if r := m.pending.reqs.at(slot); r.gen == c.gen && r.stage == sent {
			requeued = m.endSent(slot) || requeued
		}
	}
	if requeued {
		m.pending.requeue()
	}

	m.lane.endConnection(m, c.gen)
	m.scheduleRedial(c, reason)
}

// endSent handles a sent request whose connection ended. It reports whether the request returned to its queue.
func (m *Machine) endSent(slot int32) bool {
	if m.pending.reqs.at(slot).side == releases {
		return m.retryRelease(slot)
	}
	m.count(probeEndsSentAcquire)
	m.settle(slot, result{outcome: Indeterminate})
	return false
}

// expireConnection fires the timers of the current connection that are due at or before by.
func (m *Machine) expireConnection(by Time) {
	c := m.current()
	if c == nil {
		return
	}
	switch {
	case c.checkBy > by, !c.greeted():
	case !c.checkOverdue:
		c.checkOverdue = true
		c.checkLimit = m.replyLimit()
		c.checkBy = m.overdue()
	default:
		c.checkBy = max(c.checkBy, m.awaitedUntil(c.checkLimit))
	}
	if at, reason := m.connectionTimer(c); at <= by {
		m.countTimeout(c, reason)
		m.closeCurrent(reason)
	}
}

// connectionTimer returns when the current connection times out, or Never, and the reason to close it with.
func (m *Machine) connectionTimer(c *conn) (Time, Reason) {
	at, reason := c.checkBy, ReasonDial
	if c.greeted() {
		reason = ReasonDeadline
	}
	if m.mayLeave() {
		at = min(at, c.leaveAt)
	}
	if c.writing && c.writeBy < at {
		at, reason = c.writeBy, ReasonStall
	}
	return at, reason
}
