package demux

// A grace is the time that a cancelled acquire has left to get its reply (rule cancel-grace). Closing the connection
// right away would lose a grant that is already on its way, and its lock would stay held for the whole lease.
type grace struct {
	frameRef `state:"neutral: the owner of its request is encoded"`
	until    Time
}

// cancel handles InputCancel for op, which may be an acquire or a release call (rule cancel).
func (m *Machine) cancel(op OpID) {
	if slot := m.pending.acquireByOp.find(uint64(op)); slot != 0 {
		m.cancelRequest(slot)
	} else if callSlot := m.pending.callByOp.find(uint64(op)); callSlot != 0 {
		m.cancelCall(callSlot)
	} else {
		// The operation has already completed, so its outcome stands (rule grant-wins).
		m.count(probeGrantWinsLateCancel)
	}
}

// cancelRequest gives up on a request whose only caller has cancelled it.
func (m *Machine) cancelRequest(slot int32) {
	r := m.pending.reqs.at(slot)
	if r.deadline <= m.now {
		// The caller's deadline has also passed, so ignore the cancellation and let the request time out later in this
		// step. Cancelling a sent acquire can close the connection, whereas a timeout leaves it open.
		return
	}
	m.count(cancelProbes[r.stage])
	if r.side == acquires && m.opts.CancelGrace > 0 && m.isCarried(r) {
		m.beginGrace(slot)
		return
	}
	m.abandon(slot, CauseCancelled)
}

// beginGrace starts the grace of a cancelled acquire that is in flight on the current connection.
func (m *Machine) beginGrace(slot int32) {
	r, c := m.pending.reqs.at(slot), m.current()
	if r.endCause != CauseNone {
		// An earlier cancellation or shutdown already ends the call when its write returns.
		return
	}

	r.endCause = CauseCancelled
	c.graces = append(c.graces, grace{frameRef{slot, r.seq}, after(m.now, Time(m.opts.CancelGrace))})
	if r.stage == sent {
		m.keep(slot)
	}
}

// isWriteRecent reports whether the current connection's outstanding write began less than CancelGrace ago.
func (m *Machine) isWriteRecent() bool {
	began := m.current().writeBy - Time(m.opts.WriteStall)
	return m.now-began < Time(m.opts.CancelGrace)
}

// IsInGrace reports whether new acquires are held back because a cancelled one is unanswered (rule cancel-grace).
func (m *Machine) IsInGrace() bool {
	c := m.current()
	return c != nil && len(c.graces) > 0
}

// isAnswered reports whether g's acquire has left the table.
func (m *Machine) isAnswered(g grace) bool { return m.pending.reqs.at(g.slot).seq != g.seq }

// trimGraces removes answered acquires from the front of c.graces. The others can wait for their turn, because only the
// first grace sets a timer.
func (m *Machine) trimGraces(c *conn) {
	for len(c.graces) > 0 && m.isAnswered(c.graces[0]) {
		m.count(probeCancelGraceAnswered)
		c.graces = c.graces[1:]
	}
}
