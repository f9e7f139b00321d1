package demux

// acquire adds a caller's request for a lock, or refuses it at once (rule own-capacity).
func (m *Machine) acquire(in *Input) {
	mustBeValid(CheckAcquire(in.Key, in.Wait, in.Lease))
	m.mustBeNew(in.Op)
	switch {
	case m.shut:
		m.count(probeShutDownLateRequest)
		m.refuse(in.Op, CauseClosed)
		return
	case m.pending.all.len(acquires) >= m.o.MaxAcquires:
		m.count(probeOwnCapacityAcquires)
		m.refuse(in.Op, CauseFull)
		return
	}
	m.counter++
	slot := m.pending.add(acquires, in.Key, m.counter)
	m.pending.byOp.insert(uint64(in.Op), 2*slot)
	wait := Time(in.Wait) * millisecond
	grace := Time(m.o.Grace) + wait/1000
	if in.Deadline != 0 {
		wait = m.capWait(wait, grace, in.Deadline)
	}
	r := m.pending.reqs.at(slot)
	r.op, r.lease, r.grace, r.waitEnd = in.Op, in.Lease, grace, after(m.now, wait)
	m.pending.arm(slot, after(r.waitEnd, grace))
}

// capWait shortens a wait so that the service's T comes before the caller's own deadline (rule deadline).
func (m *Machine) capWait(wait, grace, deadline Time) Time {
	left := max(deadline, m.now) - m.now // without overflow if the deadline is long past
	if limit := max(0, left-grace); limit < wait {
		m.count(probeDeadlineCapped)
		return limit
	}
	return wait
}
