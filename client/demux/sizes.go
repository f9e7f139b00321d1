package demux

// Sizes holds the number of entries in each table of a Machine.
type Sizes struct {
	Acquires int // pending acquires, including any whose call has returned; at most Options.MaxAcquires
	Releases int // pending release calls, including calls that share a release
	Lane     int // orphan releases; at most Options.MaxLane
	Held     int // tracked grants held by callers; at most Options.MaxHeld
	Promised int // grants whose promised release was not requested yet, or not before shutdown ended
}

// Sizes returns the current sizes of m's tables.
func (m *Machine) Sizes() Sizes {
	return Sizes{
		Acquires: m.pending.all.len(acquires),
		Releases: m.pending.calls.len(),
		Lane:     len(m.lane.entries),
		Held:     m.held.len(),
		Promised: m.promised.len(),
	}
}

// Leaks checks the Machine's tables and returns the number of problems found. It looks for tables that disagree with
// each other, tables that exceed their limits, and requests that might never be freed. A nonzero result indicates a
// bug.
func (m *Machine) Leaks() int {
	p := &m.pending
	h := &m.held
	n := m.Sizes()
	o := &m.opts

	// Free slots are zeroed, so the two loops need not skip them.
	heldCalls := 0
	for i := range p.calls.slots {
		if p.calls.slots[i].held {
			heldCalls++
		}
	}
	acquireCallers, endless := 0, 0
	for i := range p.reqs.slots {
		r := &p.reqs.slots[i]
		if r.op != 0 {
			acquireCallers++
		}
		if r.seq != 0 && r.timer == 0 && r.stage != writing { // no timer or write completion will ever free r
			endless++
		}
	}

	overLimit := max(0,
		n.Acquires-o.MaxAcquires,
		n.Releases-heldCalls-o.MaxReleases,
		n.Lane-o.MaxLane,
		n.Held+heldCalls-o.MaxHeld)

	requests := n.Acquires + p.all.len(releases)
	mismatched := distance(p.reqs.len(), requests) +
		distance(p.byID.n, requests) +
		distance(p.acquireByOp.n, acquireCallers) +
		distance(p.callByOp.n, n.Releases) +
		distance(p.heldCalls, heldCalls) +
		distance(h.grants.len(), n.Held) +
		distance(h.byID.n, n.Held)

	return endless + overLimit + mismatched
}

// distance returns the absolute difference between two counts.
func distance(a, b int) int { return max(a-b, b-a) }
