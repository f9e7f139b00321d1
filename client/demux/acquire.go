package demux

import (
	"cmp"
	"time"
)

const second = Time(time.Second)

// acquire queues a caller's request for a lock, or rejects it immediately (rule own-capacity).
func (m *Machine) acquire(in *Input) {
	mustBeValid(checkAcquire(in.Key, in.Wait, in.Lease))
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

	wait := Time(m.seconds(in.Wait)) * second
	r := m.pending.reqs.at(slot)
	r.op = in.Op
	r.lease = m.seconds(in.Lease)
	r.grace = Time(m.opts.Grace) + wait/1000
	r.waitEnd = after(m.now, wait)
	r.sendBy = after(m.now, max(wait, Time(m.opts.ConnectTimeout)))
	r.deadline = cmp.Or(in.Deadline, Never)
	m.pending.arm(slot, r.sendBy)
}

// seconds rounds a wait or lease in milliseconds up to whole seconds, and to at least one (rule seconds).
func (m *Machine) seconds(millis uint32) uint16 {
	if millis == 0 {
		m.count(probeSecondsZeroWait)
		return 1
	}
	if millis%1000 != 0 {
		m.count(probeSecondsRounded)
	}
	return uint16((millis + 999) / 1000)
}

// wireWait returns the wait, in seconds, for an acquire that is written now. If possible, the server's T arrives before
// the caller's deadline (rule deadline). The result is never 0, which would wait forever.
func (m *Machine) wireWait(r *request) uint16 {
	wait := (r.waitEnd - m.now + second - 1) / second
	if limit := (r.deadline - m.now - r.grace) / second; limit < wait {
		m.count(probeDeadlineCapped)
		wait = limit
	}
	if wait < 1 {
		m.count(probeDeadlineMinimumWait)
		wait = 1
	}
	return uint16(wait)
}
