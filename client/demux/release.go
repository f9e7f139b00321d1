package demux

// maxTries bounds the connections on which a release is sent (rule release-again).
const maxTries = 3

// release adds a caller's release, or refuses it at once. From now on the token counts as not in use (rule
// one-release). The first release of a held grant keeps the place of that grant (rule own-capacity).
func (m *Machine) release(in *Input) {
	mustBeValid(CheckRelease(in.Key, in.Token))
	m.mustBeNew(in.Op)
	held := m.held.remove(in.Key, in.Token)
	switch {
	case m.shut:
		m.count(probeShutDownLateRequest)
		m.refuse(in.Op, CauseClosed)
		return
	case held:
		m.count(probeOwnCapacityHeldPlace)
	case m.pending.calls.len()-m.pending.heldPlaces >= m.o.MaxReleases:
		m.count(probeOwnCapacityReleases)
		m.refuse(in.Op, CauseFull)
		return
	}
	slot := m.pending.release(in.Key, in.Token)
	if slot == 0 {
		slot = m.pending.add(releases, in.Key, in.Token)
		m.pending.arm(slot, after(m.now, Time(m.o.Grace)))
	} else {
		m.count(probeOneReleaseJoined)
	}
	m.pending.bindCall(slot, in.Op, held)
}

// again queues a release whose connection ended, unless its tries are used up. It reports whether it queued it.
func (m *Machine) again(slot int32) bool {
	if m.pending.reqs.at(slot).tries >= maxTries {
		m.count(probeReleaseAgainSpent)
		m.settle(slot, ending{outcome: Indeterminate})
		return false
	}
	m.count(probeReleaseAgainQueued)
	m.pending.putBack(slot)
	return true
}

// cancelJoined handles the cancel of a caller if this does not cancel the release itself. It reports whether it did.
func (m *Machine) cancelJoined(at, slot int32) bool {
	r := m.pending.reqs.at(slot)
	if r.stage == writing {
		// When the write is answered, the callers that are left decide about the release.
		m.count(probeCancelWriting)
		// An earlier deadline or Close stands.
		if r.endCause == CauseNone {
			m.pending.calls.at(at).cancelled = true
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
	m.settleCall(at, m.byBytes(slot, CauseCancelled))
	return true
}
