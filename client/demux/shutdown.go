package demux

import "cmp"

// shutDown handles InputClose (rule shut-down). It ends the calls of all acquires, and keeps those that were sent, so
// that their grants can be released. Releases go on as before.
func (m *Machine) shutDown(op OpID) {
	if m.shuttingDown {
		return
	}

	m.mustBeNew(op)
	m.shuttingDown = true
	m.draining = true
	m.closeOp = op
	m.closeAt = after(m.now, Time(m.opts.CloseGrace))

	// A backoff that has grown could use up that time without a single dial.
	m.dialAfter = min(m.dialAfter, m.dialFloor)
	m.failures = [numClasses]uint8{}
	if c := m.current(); c != nil {
		m.postponeLeaving(c)
	}

	for slot := range m.pending.all.slots {
		switch r := m.pending.reqs.at(slot); {
		case r.side == releases:
			m.count(probeShutDownRelease)
		case r.stage == queued:
			m.abandon(slot, CauseClosed)
		case r.stage == writing:
			r.endCause = cmp.Or(r.endCause, CauseClosed)
		default:
			m.count(probeShutDownKept)
			m.keep(slot)
		}
	}
}

// advanceShutdown stops once no release is owed or the time is up, and completes InputClose when nothing is left.
func (m *Machine) advanceShutdown() {
	if m.draining && (!m.owesRelease() || m.closeAt <= m.now) {
		m.stop()
	}

	// Checking the connections is enough: any remaining request is being written to one of them.
	if m.closeOp == 0 || m.draining || m.used > 0 {
		return
	}
	m.emit(Effect{Kind: EffectComplete, Op: m.closeOp, Outcome: Closed, Undone: m.undone})
	m.closeOp = 0
}

// owesRelease reports whether a release has no reply yet, or an acquire may still be granted.
func (m *Machine) owesRelease() bool { return m.pending.reqs.len() > 0 || len(m.lane.entries) > 0 }

// mayLeave reports whether the shutdown has a release that another node could take. An acquire in flight is no reason
// to leave a silent node: it may be waiting for its lock, and only this connection can deliver the grant.
func (m *Machine) mayLeave() bool {
	return m.draining && (m.pending.all.len(releases) > 0 || len(m.lane.entries) > 0)
}

// postponeLeaving restarts the time for which a shutdown stays with a node that is silent. The usual limits would use
// up all of CloseGrace there.
func (m *Machine) postponeLeaving(c *conn) {
	if m.draining {
		c.leaveAt = after(m.now, Time(m.opts.CloseStall()))
	}
}

// giveUpRelease notes a release that ends without a reply, if the shutdown has to report it.
func (m *Machine) giveUpRelease() {
	if m.shuttingDown {
		m.undone++
	}
}

// stop closes the current connection and gives up all that is left.
func (m *Machine) stop() {
	if m.owesRelease() {
		m.count(probeShutDownGrace)
	}
	m.draining = false
	if m.cur != 0 {
		m.closeCurrent(ReasonShut)
	}
	for slot := range m.pending.all.slots {
		m.abandon(slot, CauseClosed)
	}
	m.undone += len(m.lane.entries)
	m.lane.reset()
	m.held.reset()
}
