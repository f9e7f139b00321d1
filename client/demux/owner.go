package demux

// AcquireOf implements [Core].
func (m *Machine) AcquireOf(owner uint64) OpID {
	id := m.counterOf(owner)
	for i := m.pending.byID.first(id); i >= 0; i = m.pending.byID.next(id, i) {
		if r := m.pending.reqs.at(m.pending.byID.at(i)); r.side == acquires {
			return r.op
		}
	}
	return 0
}

// owner converts an ownerCounter value to the owner ID sent on the wire. Owner IDs can wrap around, so the core uses
// counter values internally. See rule owners in POLICY.md.
func (m *Machine) owner(counter uint64) uint64 { return m.opts.OwnerBase + counter }

// counterOf is the inverse of owner.
func (m *Machine) counterOf(owner uint64) uint64 { return owner - m.opts.OwnerBase }

// issued reports whether this client generated the given owner ID for one of its acquires. A grant with any other owner
// ID may belong to another client, so this client must not release it (rule held-grant).
func (m *Machine) issued(owner uint64) bool {
	counter := m.counterOf(owner)
	return m.opts.First < counter && counter <= m.ownerCounter
}
