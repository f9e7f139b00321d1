package demux

// maxAttempts is the maximum number of times a release is sent, each on a new connection (rule release-again).
const maxAttempts = 3

// release handles InputRelease. It removes the grant from m.held, then queues or rejects the release. Concurrent calls
// for the same grant share one request and its outcome (rule one-release). During shutdown, we keep accepting releases
// until draining ends (rule shut-down).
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
		// The call replaces the grant in the MaxHeld count, so it needs no extra capacity (rule own-capacity).
		m.count(probeOwnCapacityHeldSlot)
	case m.pending.calls.len()-m.pending.heldCalls >= m.opts.MaxReleases:
		m.count(probeOwnCapacityReleases)
		m.reject(in.Op, CauseFull)
		m.noteReleaseFailed(in.Key, in.Token)
		return
	}

	if c := m.current(); c != nil && m.draining && !m.mayFailOver() {
		// Restart the failover timer. The node had no release to answer until now, so its silence was expected.
		m.count(probeShutDownLateRelease)
		m.postponeFailover(c)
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

// retryRelease requeues a release whose connection closed, or settles it as Indeterminate if it has no attempts left.
// It reports whether the release was requeued.
func (m *Machine) retryRelease(slot int32) bool {
	if m.pending.reqs.at(slot).attempts >= maxAttempts {
		m.count(probeReleaseAgainSpent)
		m.settle(slot, result{outcome: Indeterminate})
		return false
	}

	m.count(probeReleaseAgainQueued)
	m.pending.putBack(slot)
	return true
}

// cancelCall cancels one caller's release call. The release itself continues if other callers are still waiting for it
// (rule one-release).
func (m *Machine) cancelCall(callSlot int32) {
	slot := m.pending.calls.at(callSlot).req
	r := m.pending.reqs.at(slot)
	switch {
	case r.stage == writing:
		// We cannot choose between NotSent and Indeterminate until the write returns, so just mark the call as
		// cancelled. If every caller has now cancelled, close the connection to interrupt the write.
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
		if r.stage == queued && r.attempts > 0 {
			m.count(probeCancelBetweenTries)
		}
		m.cancelRequest(slot)
	}
}
