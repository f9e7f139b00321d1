package demux

// shutDown handles InputClose (rule shut-down). Requests are settled, those that are writing when their write is
// answered. The lane gets a last write on the current connection.
func (m *Machine) shutDown(op OpID) {
	if m.shut {
		return
	}
	m.mustBeNew(op)
	m.shut, m.closeOp = true, op
	m.closeAt = after(m.now, Time(m.o.CloseGrace))
	for s := range numSides {
		for slot := m.pending.all.head(s); slot != 0; {
			next := m.pending.all.next(slot)
			if m.pending.reqs.at(slot).stage == sent {
				m.settle(slot, ending{outcome: Indeterminate})
			} else {
				m.abandon(slot, CauseClosed)
			}
			slot = next
		}
	}
	m.held.reset()
	switch c := m.current(); {
	case c == nil:
		m.lane.endConnection(m, 0)
	case c.state == open && m.lane.queued > 0:
		m.count(probeShutDownLaneWrite)
	}
	m.part()
}

// finish closes the current connection after its last write, and completes InputClose when nothing is left.
func (m *Machine) finish() {
	if !m.shut {
		return
	}
	m.part()
	// A request that is left is writing, so that its connection is left too.
	if m.closeOp == 0 || m.used > 0 {
		return
	}
	e := m.emit(EffectComplete)
	e.Op, e.Outcome = m.closeOp, Closed
	m.closeOp = 0
}

// part closes the current connection unless lane entries are queued for it or being written.
func (m *Machine) part() {
	if c := m.current(); c != nil && !(c.state == open && m.farewells(c)) {
		m.closeCurrent(ReasonShut)
	}
}

// farewells says whether lane entries are queued, or in the write that is outstanding.
func (m *Machine) farewells(c *conn) bool {
	return m.lane.queued > 0 || (c.writing && c.hasLaneReleases)
}
