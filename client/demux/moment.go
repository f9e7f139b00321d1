package demux

// This file picks the moment at which shutdown closes a connection that still has abandoned acquires (rule shut-down).
//
// A grant that crosses the close is never released. If the abandoned acquires take turns with another client's, a close
// at a fixed time often does cross one. The safest moment is just after one of our releases has passed the lock to
// someone else, because the next grant is then a whole turn away.

// followUpsPerStall sets how long we wait for a grant that a release has caused: a thousandth of CloseStall. The node
// sends that grant together with the release's reply, but the two may arrive in separate reads.
const followUpsPerStall = 1000

// awaitsQueue reports whether shutdown is still waiting for the safest moment. Only the abandoned acquires and their
// orphans count, so that a late grant gives no other work more time.
func (m *Machine) awaitsQueue() bool {
	return m.now < m.queueEnds && (m.pending.all.len(acquires) > 0 || len(m.lane.entries) > 0)
}

// awaitGrant makes shutdown wait at least span for the next grant, but not beyond queueLimit.
func (m *Machine) awaitGrant(span Time) {
	if m.draining {
		m.queueEnds = max(m.queueEnds, min(after(m.now, span), m.queueLimit))
	}
}

// noteLateGrant records a grant to an abandoned acquire, which shows that its queue is moving.
func (m *Machine) noteLateGrant() { m.awaitGrant(Time(m.opts.CloseStall())) }

// noteReleased records the reply to a release. The next in the lock's queue may be one of our abandoned acquires.
func (m *Machine) noteReleased() { m.awaitGrant(Time(m.opts.CloseStall()) / followUpsPerStall) }

// noteOrphanReleased is like noteReleased, but for an orphan. The safest moment has then come, unless a grant follows.
// If shutdown has anything else to wait for, it must let that moment pass.
func (m *Machine) noteOrphanReleased() {
	if m.draining && m.now >= m.closeAt && len(m.lane.entries) == 0 && !m.awaitsRelease() {
		m.count(probeShutDownQueuePassed)
		m.queueEnds = m.now
	}
	m.noteReleased()
}
