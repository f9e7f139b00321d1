package demux

// acquire queues a caller's request for a lock, or rejects it immediately (rule own-capacity).
func (m *Machine) acquire(in *Input) {
	mustBeValid(CheckAcquire(in.Key, in.Wait, in.Lease))
	m.mustBeNew(in.Op)

	switch {
	case m.shuttingDown:
		m.count(probeShutDownLateRequest)
		m.reject(in.Op, CauseClosed)
		return
	case m.pending.all.len(acquires) >= m.opts.MaxAcquires:
		m.count(probeOwnCapacityAcquires)
		m.reject(in.Op, CauseFull)
		return
	}

	m.counter++
	slot := m.pending.add(acquires, in.Key, m.counter)
	m.pending.byOp.insert(uint64(in.Op), 2*slot)

	wait := Time(in.Wait) * millisecond
	grace := Time(m.opts.Grace) + wait/1000
	if in.Deadline != 0 {
		wait = m.capWait(wait, grace, in.Deadline)
	}

	r := m.pending.reqs.at(slot)
	r.op = in.Op
	r.lease = in.Lease
	r.grace = grace
	r.waitEnd = after(m.now, wait)
	m.pending.arm(slot, after(r.waitEnd, grace))
}

// capWait shortens a wait so that the server's T arrives before the caller's deadline (rule deadline).
func (m *Machine) capWait(wait, grace, deadline Time) Time {
	left := max(deadline, m.now) - m.now // cannot overflow, even if the deadline is long past
	if limit := max(0, left-grace); limit < wait {
		m.count(probeDeadlineCapped)
		return limit
	}
	return wait
}
