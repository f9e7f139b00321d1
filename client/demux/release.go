package demux

// maxTries is the maximum number of connections on which a release is sent (rule release-again).
const maxTries = 3

// release handles InputRelease. It queues a caller's release, or rejects it immediately. Either way the grant no longer
// counts as held. If the same grant is already being released, the call joins that release and shares its outcome (rule
// one-release). A shutdown takes releases for as long as it drains (rule shut-down).
func (m *Machine) release(in *Input) {
	mustBeValid(checkRelease(in.Key, in.Token))
	m.mustBeNew(in.Op)

	if m.stopped() {
		m.count(probeShutDownLateRequest)
		m.reject(in.Op, CauseClosed)
		return
	}
	if in.Promised {
		m.promised.remove(in.Key, in.Token)
	}

	held := m.held.remove(in.Key, in.Token)
	switch {
	case held:
		// The call takes the grant's place under MaxHeld, so there is always room for it (rule own-capacity).
		m.count(probeOwnCapacityHeldSlot)
	case m.pending.calls.len()-m.pending.heldCalls >= m.opts.MaxReleases:
		m.count(probeOwnCapacityReleases)
		m.reject(in.Op, CauseFull)
		m.noteReleaseUndone(in.Key, in.Token)
		return
	}

	if c := m.current(); c != nil && m.draining && !m.mayLeave() {
		// The node has had no release to answer during the shutdown, so its silence until now is not held against it.
		m.count(probeShutDownLateRelease)
		m.postponeLeaving(c)
	}

	slot := m.pending.findRelease(in.Key, in.Token)
	if slot == 0 {
		slot = m.pending.add(releases, in.Key, in.Token)
		r := m.pending.reqs.at(slot)
		r.sendBy = after(m.now, Time(m.opts.ConnectTimeout))
		m.pending.arm(slot, r.sendBy)
	} else {
		m.count(probeOneReleaseJoined)
	}
	m.pending.bindCall(slot, in.Op, held)
}

// retryRelease puts back a release whose connection has ended, so that the next connection sends it again. If the
// release has no tries left, it ends as Indeterminate instead. retryRelease reports whether it was put back.
func (m *Machine) retryRelease(slot int32) bool {
	if m.pending.reqs.at(slot).tries >= maxTries {
		m.count(probeReleaseAgainSpent)
		m.settle(slot, result{outcome: Indeterminate})
		return false
	}

	m.count(probeReleaseAgainQueued)
	m.pending.putBack(slot)
	return true
}

// cancelCall cancels one call of a release. The release goes on for as long as another call wants it (rule
// one-release).
func (m *Machine) cancelCall(callSlot int32) {
	slot := m.pending.calls.at(callSlot).req
	r := m.pending.reqs.at(slot)
	switch {
	case r.stage == writing:
		// Only the result of the write can tell NotSent from Indeterminate, so the call is settled then. If no caller
		// is left, closing the connection makes even a stalled write finish.
		m.count(cancelProbes[writing])
		m.pending.calls.at(callSlot).cancelled = true
		if m.pending.allCancelled(r) {
			m.closeCarrier(r, ReasonCancel)
		}
	case r.firstCall != r.lastCall:
		// Other calls share the release, so only this one ends.
		m.count(probeOneReleaseCancelAlone)
		m.settleCall(callSlot, m.resultWithoutReply(slot, CauseCancelled))
	default:
		if r.stage == queued && r.tries > 0 {
			m.count(probeCancelBetweenTries)
		}
		m.cancelRequest(slot)
	}
}
