package demux

// Sizes holds the number of entries in each table of a Machine.
type Sizes struct {
	Acquires int // acquires that are not settled, and kept waiters; at most Options.MaxAcquires
	Releases int // release calls that are not settled, joined ones included
	Lane     int // orphan releases; at most Options.MaxLane
	Held     int // grants remembered for rule held-grant; at most Options.MaxHeld
}

// Sizes returns the current sizes of m's tables.
func (m *Machine) Sizes() Sizes {
	return Sizes{
		Acquires: m.pending.all.len(acquires),
		Releases: m.pending.calls.len(),
		Lane:     len(m.lane.entries),
		Held:     m.held.len(),
	}
}

// Leaks checks m's internal consistency. It counts entries that are missing from a related table, exceed a limit in
// Options, or could stay for ever. Any result other than 0 is a bug.
func (m *Machine) Leaks() int {
	p := &m.pending
	h := &m.held
	n := m.Sizes()
	o := &m.opts

	requests := n.Acquires + p.all.len(releases)
	heldSlots := 0
	for i := range p.calls.slots {
		if p.calls.slots[i].held {
			heldSlots++
		}
	}

	ops, endless := n.Releases, 0
	for i := range p.reqs.slots {
		r := &p.reqs.slots[i]
		if r.op != 0 {
			ops++
		}
		if r.seq != 0 && r.timer == 0 && r.stage != writing { // Neither a timer nor the end of a write will free it.
			endless++
		}
	}

	leaks := endless + max(0, n.Acquires-o.MaxAcquires, n.Releases-heldSlots-o.MaxReleases, n.Lane-o.MaxLane,
		n.Held+heldSlots-o.MaxHeld)
	for _, pair := range [...][2]int{
		{p.reqs.len(), requests}, {p.byID.n, requests}, {p.byOp.n, ops},
		{h.grants.len(), n.Held}, {h.byID.n, n.Held}, {p.heldSlots, heldSlots},
	} {
		leaks += max(pair[0]-pair[1], pair[1]-pair[0])
	}
	return leaks
}
