package demux

// conn is one slot for a connection, from its dial to its InputClosed. At most one is dialing or open.
//
//   - vacant: the slot is free.
//   - dialing: it waits for InputOpened.
//   - open: it carries requests.
//   - closing: it ended. Only its outstanding write may still be answered.
type conn struct {
	gen     Generation
	state   connState
	addr    int32
	hinted  bool // dialled by a hint
	proven  bool // a reply matched (rule proven)
	greeted bool // H was handed over

	writing         bool // one write is outstanding
	hasLaneReleases bool
	length          int     // its bytes
	frames          []frame // the requests in it
	buf             []byte  // its Data

	until Time   // dialing: end of the dial; writing: end of the stall
	probe Time   // end of the probation by silence; zero: no acquire yet
	carry []byte // the head of a frame whose rest has not arrived, less than wire.MaxFrame bytes
}

type connState uint8

const (
	vacant connState = iota
	dialing
	open
	closing
)

// frame names a request in a write. If seq differs, that request is settled and another one uses its slot.
type frame struct {
	slot int32
	seq  uint64
}

// current is the connection that is dialing or open, or nil.
func (m *Machine) current() *conn {
	if m.cur == 0 {
		return nil
	}
	return &m.conns[m.cur-1]
}

// connection finds the connection of a generation. It returns nil if that one is gone (rule generations).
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

// wantsDial says whether work waits for a connection and a slot is free for one (rule pacing).
func (m *Machine) wantsDial() bool {
	waits := m.pending.queue.len(releases) > 0 || m.pending.queue.len(acquires) > 0 || m.lane.queued > 0
	return waits && m.cur == 0 && !m.shut && m.used < len(m.conns)
}

func (m *Machine) dial() {
	if !m.wantsDial() {
		if m.cur == 0 && !m.shut && m.used == len(m.conns) {
			m.count(probeGenerationsNoSlot)
		}
		return
	}
	if m.now < m.gate {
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
	c.gen, c.state = m.gen, dialing
	c.addr, c.hinted = m.nextAddr()
	c.until = after(m.now, Time(m.o.DialTimeout))
	m.cur, m.used = i+1, m.used+1
	m.gate = after(m.now, Time(m.o.DialSpacing))
	e := m.emit(EffectDial)
	e.Gen, e.Addr = c.gen, int(c.addr)
}

func (c *conn) reset() {
	*c = conn{frames: c.frames[:0], buf: c.buf[:0], carry: c.carry[:0]}
}

func (m *Machine) opened(c *conn) {
	if c.state != dialing {
		m.count(probeGenerationsStale)
		return
	}
	c.state = open
}

// closeCurrent closes the current connection.
func (m *Machine) closeCurrent(reason Reason) {
	c := m.current()
	e := m.emit(EffectClose)
	e.Gen, e.Reason = c.gen, reason
	m.end(c, reason)
}

// closed handles the last input of a generation.
func (m *Machine) closed(c *conn) {
	if c == m.current() {
		if len(c.carry) > 0 {
			m.count(probeRestDroppedMidFrame)
		}
		m.end(c, ReasonLost)
	}
	if c.writing {
		m.wrote(c, c.length, true)
	}
	c.reset()
	m.used--
}

// end handles the work of a connection that ended. Sent acquires are Indeterminate (rule ends-sent). Releases and lane
// entries go on the next connection (rules release-again, lane). Requests that are writing wait for the answer to their
// write. Grants that callers hold stay held (rule close-proves-nothing).
func (m *Machine) end(c *conn, reason Reason) {
	m.cur = 0
	c.state = closing
	moved := false
	for s := range numSides {
		for slot := m.pending.all.head(s); slot != 0; {
			next := m.pending.all.next(slot)
			if r := m.pending.reqs.at(slot); r.gen == c.gen && r.stage == sent {
				moved = m.endSent(slot) || moved
			}
			slot = next
		}
	}
	if moved {
		m.pending.requeue()
	}
	m.lane.endConnection(m, c.gen)
	m.account(c, reason)
}

// endSent handles a sent request whose connection ended. It reports whether the request returned to its queue.
func (m *Machine) endSent(slot int32) bool {
	if m.pending.reqs.at(slot).side == releases {
		return m.again(slot)
	}
	m.settle(slot, ending{outcome: Indeterminate})
	return false
}

// expireConnection fires the first timer of the current connection if it is due by that instant.
func (m *Machine) expireConnection(by Time) {
	c := m.current()
	if c == nil {
		return
	}
	first, why, counted := Never, ReasonNone, probeDeadlineDial
	switch {
	case c.state == dialing:
		first, why = c.until, ReasonDial
	case c.writing:
		first, why, counted = c.until, ReasonStall, probeDeadlineStall
	}
	if m.shut && m.closeAt < first {
		first, why, counted = m.closeAt, ReasonShut, probeShutDownGrace
	}
	if first <= by {
		m.count(counted)
		m.closeCurrent(why)
	}
}
