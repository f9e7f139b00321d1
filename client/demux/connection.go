package demux

// conn is the slot that a connection occupies from its dial until its InputClosed. At most one conn is dialing or open,
// and that one is the current connection.
type conn struct {
	gen           Generation
	state         connState
	phase         phase // whether an open connection may carry requests
	addr          int32 // index in Options.Addrs
	hinted        bool  // the address came from a leader hint
	handshakeDone bool  // the first leader check was answered (rule handshake)
	proven        bool  // a request was answered (rule proven)
	hadOverdue    bool  // a reply has been overdue on this connection; never cleared
	superseded    bool  // an L has named another node since a leader check was last answered

	// checkBy is when the answer to a leader check is due, or Never if none is expected. Until the handshake is done,
	// it is the time limit of the whole dial. For a later check it is at first the time at which the answer becomes
	// overdue. Once checkOverdue is set, it is the time at which the answer becomes missing. Replies to requests can
	// then postpone it, but not beyond checkLimit.
	checkBy      Time
	checkLimit   Time
	checkOverdue bool

	worksUntil   Time // until when the latest reply to a request keeps overdue replies from being missing
	heartbeatDue Time // when the silence of the node calls for a leader check; see Machine.heartbeatAt
	leaveAt      Time // when a shutdown gives up on this node if it stays silent; see Machine.mayLeave

	writing bool       // one write is outstanding
	length  int        // size of the write in bytes
	writeBy Time       // when the write times out
	frames  []frameRef `state:"derived: pending"` // the requests in the write
	buf     []byte     `state:"own"`              // backs the write's Effect.Data

	partial []byte // an incomplete received frame, shorter than wire.MaxFrame
}

type connState uint8

const (
	vacant  connState = iota // the slot is free
	dialing                  // waiting for InputOpened
	open                     // exchanging frames
	closing                  // ended, but still waiting for InputClosed and for the result of any outstanding write
)

// frameRef refers to a request in a write. A reply can settle the request before the write's result arrives, and a new
// request can then take the slot. In either case the slot no longer has the sequence number seq.
type frameRef struct {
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

// wantsDial reports whether something is queued, there is no current connection to carry it, and a slot is free for a
// new one. It does not consider the backoff (rule pacing).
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
	c.addr, c.hinted = m.takeAddr()
	c.checkBy = after(m.now, m.dialLimit())
	m.postponeLeaving(c)

	if m.draining {
		m.count(probeShutDownDial)
	}
	m.cur = i + 1
	m.used++
	m.dialAfter = after(m.now, Time(m.opts.DialSpacing))
	m.baseDialAfter = m.dialAfter
	m.emit(Effect{Kind: EffectDial, Gen: c.gen, Addr: int(c.addr)})
}

// dialLimit returns how long the next dial may take, including its handshake (rule deadline).
func (m *Machine) dialLimit() Time {
	return min(Time(m.opts.DialTimeout)<<m.dialDoublings, Time(m.opts.DialTimeoutMax))
}

// growDialLimit doubles the time limit of later dials, up to DialTimeoutMax, after the dial of c has timed out.
//
// With a fixed limit, a client would never connect if resolving the name took a little longer than that limit. Nor
// would it get into a busy node that admits clients one after the other: it would give up before its turn, and start
// again at the end of the line.
func (m *Machine) growDialLimit(c *conn) {
	if m.dialLimit() < Time(m.opts.DialTimeoutMax) {
		m.count(probeDeadlineDialGrows)
		m.dialDoublings++
	}
	if c.hinted {
		// The node is said to be the leader, and may need this much time. So E no_leader from another node must not
		// take it back.
		m.hintDoublings = m.dialDoublings
	}
}

// reset makes the slot vacant, and keeps its buffers for the next connection.
func (c *conn) reset() {
	*c = conn{frames: c.frames[:0], buf: c.buf[:0], partial: c.partial[:0]}
}

// opened handles InputOpened. It ignores a dial that succeeds after the core has given it up.
func (m *Machine) opened(c *conn) {
	if c.state != dialing {
		m.count(probeGenerationsStale)
		return
	}
	c.state = open
	m.postponeLeaving(c)
}

// closeCurrent tells the I/O loop to close the current connection, and treats it as ended from now on. The EffectClose
// comes before the outcomes of the requests that end with it.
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

// closed handles InputClosed, the last input of a generation, and frees the slot of c.
func (m *Machine) closed(c *conn) {
	if c == m.current() {
		// The core has not closed this connection, so the peer or the network has.
		if len(c.partial) > 0 {
			m.count(probeRestDroppedMidFrame)
		}
		m.endConnection(c, ReasonLost)
	}
	if c.writing {
		// The result of the write will never come. Any of its bytes may have left, so all count as accepted.
		m.wrote(c, c.length, true)
	}
	c.reset()
	m.used--
}

// endConnection marks the current connection c as ended, disposes of its requests and schedules the next dial. Sent
// acquires become Indeterminate (rule ends-sent). Releases and lane entries are requeued (rules release-again, lane).
// Requests being written wait for the write's result. Held grants are unaffected (rule close-proves-nothing).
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
		m.pending.rebuildQueues()
	}

	m.lane.endConnection(m, c.gen)
	m.scheduleRedial(c, reason)
}

// endSent handles a sent request whose connection has ended: a release is retried if possible, and an acquire ends as
// Indeterminate. It reports whether the request was put back to be sent again.
func (m *Machine) endSent(slot int32) bool {
	if m.pending.reqs.at(slot).side == releases {
		return m.retryRelease(slot)
	}
	m.count(probeEndsSentAcquire)
	m.settle(slot, result{outcome: Indeterminate})
	return false
}

// expireConnection closes the current connection if its timer is due at or before by.
func (m *Machine) expireConnection(by Time) {
	c := m.current()
	if c == nil {
		return
	}

	// The first leader check must be answered within the limit of the dial. Only a later one gets more time.
	if c.handshakeDone && c.checkBy <= by {
		m.extendCheck(c)
	}
	if at, reason := m.connectionTimer(c); at <= by {
		m.countTimeout(c, reason)
		m.closeCurrent(reason)
	}
}

// extendCheck gives a leader check whose time is up as much more time as a release would get (rule overdue). The first
// time, the answer becomes overdue. After that, it is awaited only while the connection delivers replies to requests.
func (m *Machine) extendCheck(c *conn) {
	if c.checkOverdue {
		c.checkBy = max(c.checkBy, m.awaitedUntil(c.checkLimit))
		return
	}

	m.noteOverdue()
	c.checkOverdue = true
	c.checkBy = m.missingAt()
	c.checkLimit = m.missingAtLatest()
}

// connectionTimer returns when the current connection c times out, or Never, and the reason to close it with. That is
// the earliest of three times: the limit of the dial or of a later leader check, the end of the silence that a shutdown
// tolerates, and the limit of the outstanding write.
func (m *Machine) connectionTimer(c *conn) (Time, Reason) {
	at, reason := c.checkBy, ReasonDial
	if c.handshakeDone {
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
