package demux

// shutDown handles InputClose (rule shut-down). It abandons all requests and gives the lane a last chance to be written
// on the current connection.
func (m *Machine) shutDown(op OpID) {
	if m.shuttingDown {
		return
	}

	m.mustBeNew(op)
	m.shuttingDown = true
	m.closeOp = op
	m.closeAt = after(m.now, Time(m.opts.CloseGrace))

	for s := range numSides {
		for slot := m.pending.all.head(s); slot != 0; {
			next := m.pending.all.next(slot)
			m.abandon(slot, CauseClosed)
			slot = next
		}
	}
	m.held.reset()

	switch c := m.current(); {
	case c == nil:
		m.lane.endConnection(m, 0)
	case c.phase == ready && m.lane.queued > 0:
		m.count(probeShutDownLaneWrite)
	}
	m.closeIfLaneFlushed()
}

// advanceShutdown closes the current connection after its last write, and completes InputClose when nothing is left.
func (m *Machine) advanceShutdown() {
	if !m.shuttingDown {
		return
	}
	m.closeIfLaneFlushed()

	// Checking the connections is enough: any remaining request is being written to one of them.
	if m.closeOp == 0 || m.used > 0 {
		return
	}
	m.emit(Effect{Kind: EffectComplete, Op: m.closeOp, Outcome: Closed})
	m.closeOp = 0
}

// closeIfLaneFlushed closes the current connection unless it still has lane entries to write.
func (m *Machine) closeIfLaneFlushed() {
	if c := m.current(); c != nil && !m.laneUnflushed(c) {
		m.closeCurrent(ReasonShut)
	}
}

// laneUnflushed reports whether lane entries are part of c's outstanding write, or are queued and c can carry them.
func (m *Machine) laneUnflushed(c *conn) bool {
	return c.hasLaneReleases || (c.phase == ready && m.lane.queued > 0)
}
