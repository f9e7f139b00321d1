package demux

// This file tracks the locks that the core may have left held, which InputClose reports (rule shut-down).

// unreleasedMax limits the size of Machine.unreleased. The grants that it evicts count as one, even if a later release
// succeeds.
const unreleasedMax = 1 << 16

// giveUpRelease records that a release with the given expiry was dropped without a reply; see releaseExpiry.
func (m *Machine) giveUpRelease(key string, token uint64, expiry Time) {
	m.noteUnreleased(key, token, expiry-Time(m.opts.LaneTimeout))
}

// noteUnreleased records that a release was dropped. Its grant counts toward Effect.Unreleased until its
// lease ends, or a later release is answered. A release that shutdown was to finish counts even after its lease.
func (m *Machine) noteUnreleased(key string, token uint64, leaseEnd Time) {
	if m.shuttingDown {
		leaseEnd = Never
	}
	m.rememberUnreleased(key, token, leaseEnd)
}

// rememberUnreleased makes a grant count toward Effect.Unreleased until at least the given time.
func (m *Machine) rememberUnreleased(key string, token uint64, until Time) {
	u := &m.unreleased
	if earlier, found := u.take(key, token); found {
		until = max(until, earlier)
	}
	if until > m.now {
		u.evict(m.now, unreleasedMax-1)
		u.add(key, token, until)
	}
}

// countUnreleased returns the value of Effect.Unreleased.
func (m *Machine) countUnreleased() (n int) {
	for g := range m.unreleased.all {
		if g.expiry > m.now {
			n++
		}
	}
	if m.unreleased.forgottenUntil > m.now {
		n++
	}
	return n
}
