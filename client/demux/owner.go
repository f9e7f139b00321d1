package demux

import "bytes"

// AcquireOf implements [Core].
func (m *Machine) AcquireOf(owner []byte) OpID {
	id := counterOf(owner)
	for i := m.pending.byID.first(id); i >= 0; i = m.pending.byID.next(id, i) {
		if r := m.pending.reqs.at(m.pending.byID.at(i)); r.side == acquires && bytes.Equal(owner, m.owner(id)) {
			return r.op
		}
	}
	return 0
}
