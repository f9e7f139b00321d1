package demux

// pileMax is the number of unanswered cancelled acquires that count as a pile-up (rule cancel-grace). Each takes its
// lock for a round trip once it is granted, so many of them delay the next caller until that caller gives up too.
const pileMax = 32

// cancel handles InputCancel for op, which may be an acquire or a release call (rule cancel).
func (m *Machine) cancel(op OpID) {
	if slot := m.pending.acquireByOp.find(uint64(op)); slot != 0 {
		m.cancelAcquire(slot)
	} else if callSlot := m.pending.callByOp.find(uint64(op)); callSlot != 0 {
		m.cancelRelease(callSlot)
	} else {
		// The operation has already completed, so its outcome stands (rule grant-wins).
		m.count(probeGrantWinsLateCancel)
	}
}

// cancelAcquire ends the call of a cancelled acquire. A request in flight keeps its waiter, because closing the
// connection would fail the other acquires on it, and lose every grant that is on its way (rule cancel-grace).
func (m *Machine) cancelAcquire(slot int32) {
	r := m.pending.reqs.at(slot)
	if r.deadline <= m.now {
		// The caller's deadline has also passed, so ignore the cancellation and let the request time out later in this
		// step. A cancellation can lead to closing the connection, whereas a timeout leaves it open.
		return
	}
	m.count(cancelProbes[r.stage])
	if !m.isCarried(r) {
		m.abandon(slot, CauseCancelled)
		return
	}

	r.endCause = CauseCancelled
	m.keep(slot)

	c := m.current()
	c.cancelled++
	m.cancelledByKey[r.key]++
	if isPileUp := c.cancelled >= pileMax || 2*c.cancelled >= m.opts.MaxAcquires; isPileUp && !m.shuttingDown {
		m.count(probeCancelGracePileUp)
		c.pauseEnds = min(c.pauseEnds, after(m.now, Time(m.opts.CancelGrace)))
	}
}

// noteCancelledReply records the reply to a cancelled acquire of key on c. The reply ends a pause: the queue is moving,
// so a close would probably cross a grant.
func (m *Machine) noteCancelledReply(c *conn, key string) {
	m.count(probeCancelGraceAnswered)
	c.cancelled--
	c.pauseEnds = Never

	m.cancelledByKey[key]--
	if m.cancelledByKey[key] == 0 {
		delete(m.cancelledByKey, key)
	}
}

// IsPaused reports whether new acquires are held back because cancelled ones have piled up (rule cancel-grace).
func (m *Machine) IsPaused() bool {
	c := m.current()
	return c != nil && c.pauseEnds != Never
}

// planWithdrawal starts or stops the wait after which a connection that carries only cancelled acquires is closed (rule
// cancel-grace). Shutdown waits for a cancelled acquire as for any other.
func (m *Machine) planWithdrawal() {
	c := m.current()
	switch {
	case c == nil:
	case c.cancelled == 0, c.cancelled < m.pending.reqs.len(), len(m.lane.entries) > 0, m.shuttingDown:
		c.unusedEnds = Never
	default:
		c.unusedEnds = min(c.unusedEnds, after(m.now, Time(m.opts.Grace+m.opts.CancelGrace)))
	}
}

// withdrawAt returns when to close c to withdraw its cancelled acquires, or Never.
func (c *conn) withdrawAt() Time { return min(c.pauseEnds, c.unusedEnds) }
