package demux

import "slices"

// This file frees the memory of the tables that no option limits, after a burst of releases (rule own-capacity).

// compact replaces each table that a burst has left mostly empty. It changes slot numbers, but no behavior.
func (m *Machine) compact() {
	// The acquires alone can need this many entries, so smaller tables are not worth replacing.
	usual := 2 * m.opts.MaxAcquires
	if cap(m.effects) > 2*usual {
		m.effects = nil
	}
	if m.promised.isSparse(usual) {
		m.promised.rebuild()
	}
	if m.unreleased.isSparse(usual) {
		m.unreleased.rebuild()
	}

	// A write refers to its requests by slot. It always ends with another step, which tries again.
	isWriting := func(c conn) bool { return c.writing }
	if m.pending.isSparse(usual) && !slices.ContainsFunc(m.conns, isWriting) {
		m.count(probeOwnCapacityCompacted)
		m.pending.rebuild()
	}
}

// isSparse reports whether a table has more than the usual number of slots, and uses less than a quarter of them. The
// cost of rebuilding the table is then small compared with the cost of the entries that have left it.
func isSparse(used, slots, usual int) bool { return slots > usual && 4*used < slots }

func (h *held) isSparse(usual int) bool { return isSparse(h.len(), len(h.grants.slots), usual) }

func (p *pending) isSparse(usual int) bool {
	return isSparse(p.reqs.len()+p.calls.len(), len(p.reqs.slots)+len(p.calls.slots), usual)
}

// rebuild moves the grants to new storage of the size that they need.
func (h *held) rebuild() {
	old := *h
	*h = held{highWater: old.highWater, forgottenUntil: old.forgottenUntil}
	for g := range old.all {
		h.add(g.key, g.token, g.expiry)
	}
}

// rebuild moves the requests to new storage of the size that they need. No request may be in a write.
func (p *pending) rebuild() {
	old := *p
	*p = pending{seq: old.seq}
	for from := range old.all.slots {
		r := *old.reqs.at(from)
		timer, firstCall := old.timers[r.timer-1], r.firstCall
		r.timer, r.firstCall = 0, 0

		slot := p.insert(r)
		p.arm(slot, timer.at)
		if r.op != 0 {
			p.acquireByOp.insert(uint64(r.op), slot)
		}
		for at := firstCall; at != 0; at = old.calls.at(at).next {
			p.bindCall(slot, old.calls.at(at).op)
		}
	}
}
