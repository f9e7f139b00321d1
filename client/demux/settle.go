package demux

import "cmp"

// result is what the callers of a settled request are told.
type result struct {
	outcome Outcome
	cause   Cause
	token   uint64
	lease   uint32
}

func (m *Machine) emit(e Effect) { m.effects = append(m.effects, e) }

// reject settles an operation as NotSent without adding it to the table.
func (m *Machine) reject(op OpID, cause Cause) {
	m.emit(Effect{Kind: EffectComplete, Op: op, Outcome: NotSent, Cause: cause})
}

// settle completes a request for all its callers and frees it.
func (m *Machine) settle(slot int32, res result) {
	r := m.pending.reqs.at(slot)
	if r.side == releases && res.outcome != Released && res.outcome != NotFound {
		m.giveUpRelease()
	}
	for r.firstCall != 0 {
		m.settleCall(r.firstCall, res)
	}
	if r.op != 0 {
		m.settleAcquire(slot, res)
	}
	m.pending.drop(slot)
}

// settleAcquire completes the caller of an acquire. Unless it is dropped, the acquire remains as a kept waiter.
func (m *Machine) settleAcquire(slot int32, res result) {
	r := m.pending.reqs.at(slot)
	m.countSettled(acquires, res.outcome)
	m.emit(Effect{
		Kind:    EffectComplete,
		Op:      r.op,
		Outcome: res.outcome,
		Cause:   res.cause,
		Token:   res.token,
		Lease:   res.lease,
	})
	m.pending.byOp.remove(uint64(r.op), 2*slot)
	r.op = 0
	r.deadline = Never
}

// settleCall completes one caller of a release and removes it.
func (m *Machine) settleCall(callSlot int32, res result) {
	c := m.pending.calls.at(callSlot)
	tries := m.pending.reqs.at(c.req).tries
	m.countSettled(releases, res.outcome)
	m.emit(Effect{
		Kind:    EffectComplete,
		Op:      c.op,
		Outcome: res.outcome,
		Cause:   res.cause,
		Tries:   tries,
		Resent:  res.outcome == NotFound && tries > 1,
	})
	m.pending.unbindCall(callSlot)
}

// resultWithoutReply returns NotSent if no byte of the request was ever accepted, and Indeterminate otherwise (rules
// not-sent, no-resend).
func (m *Machine) resultWithoutReply(slot int32, cause Cause) result {
	if m.pending.reqs.at(slot).tries > 0 {
		return result{outcome: Indeterminate}
	}
	return result{outcome: NotSent, cause: cause}
}

// settleCancelled settles the calls that were cancelled while their release was being written. If no calls remain, it
// drops the release and returns true (rule one-release).
func (m *Machine) settleCancelled(slot int32) bool {
	r := m.pending.reqs.at(slot)
	if r.side != releases {
		return false
	}

	for callSlot := r.firstCall; callSlot != 0; {
		next := m.pending.calls.at(callSlot).next
		if m.pending.calls.at(callSlot).cancelled {
			m.settleCall(callSlot, m.resultWithoutReply(slot, CauseCancelled))
		}
		callSlot = next
	}

	if r.firstCall != 0 {
		return false
	}
	m.giveUpRelease()
	m.pending.drop(slot)
	return true
}

// keep makes a sent acquire a kept waiter, unless it is one already. Its caller gets Indeterminate.
func (m *Machine) keep(slot int32) {
	if r := m.pending.reqs.at(slot); !r.kept() {
		m.settleAcquire(slot, result{outcome: Indeterminate})
		m.pending.arm(slot, r.replyBy)
	}
}

// abandon gives up on a request (rules cancel, deadline). A request that is being written is settled when the write
// finishes, any other immediately. Its connection, if it has one, is closed, which also ends a stalled write (rule
// sent-per-frame).
func (m *Machine) abandon(slot int32, cause Cause) {
	r := m.pending.reqs.at(slot)
	switch r.stage {
	case queued:
		m.settle(slot, m.resultWithoutReply(slot, cause))
	case writing:
		r.endCause = cmp.Or(r.endCause, cause)
		m.pending.disarm(slot)
		m.closeCarrier(r, reasonOf(cause))
	case sent:
		m.settle(slot, result{outcome: Indeterminate})
		m.closeCurrent(reasonOf(cause))
	}
}

// reasonOf returns the reason for closing a connection whose request was abandoned.
func reasonOf(cause Cause) Reason {
	if cause == CauseDeadline {
		return ReasonDeadline
	}
	return ReasonCancel
}

// expireRequest handles the timer of a request (rules deadline, overdue).
func (m *Machine) expireRequest(slot int32) {
	r := m.pending.reqs.at(slot)
	switch {
	case r.stage == queued, r.stage == writing && r.deadline <= m.now:
		m.countExpired(r)
		m.abandon(slot, CauseDeadline)
	case r.deadline <= m.now:
		m.count(probeDeadlineKept)
		m.keep(slot)
	case !r.overdue && m.isCarried(r):
		m.count(overdueProbes[r.side])
		r.overdue = true
		r.replyLimit = m.replyLimit()
		r.replyBy = m.overdue()
		m.pending.arm(slot, r.replyBy)
		if r.side == acquires && r.stage == sent {
			m.keep(slot)
		}
	case r.stage == sent && m.awaitedUntil(r.replyLimit) > m.now:
		m.count(probeOverdueAwaited)
		r.replyBy = m.awaitedUntil(r.replyLimit)
		m.pending.arm(slot, r.replyBy)
	default:
		// The end of the connection, or of the write, settles or requeues the request.
		m.count(probeOverdueMissing)
		m.pending.disarm(slot)
		m.closeCarrier(r, ReasonDeadline)
	}
}

// cancel handles InputCancel (rule cancel).
func (m *Machine) cancel(op OpID) {
	i := m.pending.byOp.first(uint64(op))
	if i < 0 {
		m.count(probeGrantWinsLateCancel)
		return
	}

	ref := m.pending.byOp.at(i)
	slot := ref / 2
	if ref%2 == 1 { // a release call; see pending.byOp
		slot = m.pending.calls.at(ref / 2).req
		if m.cancelJoined(ref/2, slot) {
			return
		}
	}

	r := m.pending.reqs.at(slot)
	if r.deadline <= m.now {
		return // the timer fires in this step, and may spare the connection
	}
	m.count(cancelProbes[r.stage])
	m.abandon(slot, CauseCancelled)
}
