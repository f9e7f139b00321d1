package demux

// maxTries is the maximum number of connections on which a release is sent (rule release-again).
const maxTries = 3

// release queues a caller's release, or rejects it immediately. Either way the grant no longer counts as held (rule
// one-release). The first release of a held grant takes over the grant's slot, so it always fits (rule own-capacity).
func (m *Machine) release(in *Input) {
	mustBeValid(checkRelease(in.Key, in.Token))
	m.mustBeNew(in.Op)

	held := m.held.remove(in.Key, in.Token)
	switch {
	case m.shuttingDown:
		m.count(probeShutDownLateRequest)
		m.reject(in.Op, CauseClosed)
		return
	case held:
		m.count(probeOwnCapacityHeldSlot)
	case m.pending.calls.len()-m.pending.heldSlots >= m.opts.MaxReleases:
		m.count(probeOwnCapacityReleases)
		m.reject(in.Op, CauseFull)
		return
	}

	slot := m.pending.release(in.Key, in.Token)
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

// retryRelease requeues a release whose connection ended, unless it has no tries left. It reports whether it did.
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

// cancelJoined cancels one of the calls that share the release in slot, and leaves the release pending. It returns
// false if the release has no other call and is not being written. The whole release must then be abandoned.
func (m *Machine) cancelJoined(callSlot, slot int32) bool {
	r := m.pending.reqs.at(slot)
	if r.stage == writing {
		// The release continues if it still has callers when the write finishes.
		m.count(cancelProbes[writing])
		m.pending.calls.at(callSlot).cancelled = true
		if m.pending.allCancelled(r) {
			m.closeCarrier(r, ReasonCancel)
		}
		return true
	}

	if r.firstCall == r.lastCall {
		if r.stage == queued && r.tries > 0 {
			m.count(probeCancelBetweenTries)
		}
		return false
	}

	m.count(probeOneReleaseCancelAlone)
	m.settleCall(callSlot, m.resultWithoutReply(slot, CauseCancelled))
	return true
}
