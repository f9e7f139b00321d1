package workload

import (
	"ticketing/model/fault"
	"ticketing/model/state"
)

// CopyFrom copies src's state into w when the cluster is cloned.
func (w *Workload) CopyFrom(src *Workload) {
	w.all = append(w.all[:0], src.all...)
	w.retired = append(w.retired[:0], src.retired...)
	w.perClient, w.working = src.perClient, src.working
	w.nextArrival, w.idle, w.recovery = src.nextArrival, src.idle, src.recovery
}

// Encode appends the workload's state for the model checker. It includes a caller's key, lease and token only while
// they matter, so that stale values from earlier rounds do not make equivalent states look different.
func (w *Workload) Encode(e *state.Encoder) {
	for _, working := range w.working[:w.p.Clients] {
		e.Uint(uint64(working))
	}
	e.Uint(uint64(len(w.retired)))
	for _, t := range w.retired {
		e.Uint(uint64(t.client), uint64(t.key), uint64(t.lease))
	}
	for i := range w.all {
		v := &w.all[i]
		e.Uint(uint64(v.state), uint64(v.left), uint64(v.open), uint64(v.keeping), uint64(v.joins), uint64(v.unsent))
		e.Bool(v.willRepeat, v.repeating, v.promised && v.isInRound())
		if v.state != finished && w.env.Enabled(fault.LateCancel) {
			e.Uint(uint64(v.returned))
		}
		if v.state == acquiring && w.tagged() {
			e.Uint(uint64(v.key), uint64(v.lease))
			e.Bool(v.written)
		}
		// Under ByzantineOwnGrant, the token still matters after the round ends, because a node may resend the grant.
		if v.state == holding || v.state == releasing || w.env.Enabled(fault.ByzantineOwnGrant) {
			e.Uint(uint64(v.key), v.token)
		}
	}
}

// StartedOutOfOrder reports whether a caller or client has started before one with a lower index. The model checker
// skips such states as a form of symmetry reduction. (A client starts when its first caller does.)
//
// Skipping these states is safe because callers are interchangeable until they start: a run in which caller 1 goes
// first mirrors a run in which caller 0 does. Clients are interchangeable too, because in a scope they have the
// same jitter and no clock drift.
func (w *Workload) StartedOutOfOrder() bool {
	p := w.p
	if w.env.Enabled(fault.CloseAgain) {
		return false // Only caller 0 calls Close a second time, so the callers are not interchangeable.
	}
	started := func(client, k int) bool {
		v := w.of(client, k)
		return v.state != thinking || int(v.left) != p.Rounds
	}

	for client := range p.Clients {
		if client > 0 && started(client, 0) && !started(client-1, 0) {
			return true
		}
		for k := 1; k < p.Callers; k++ {
			if started(client, k) && !started(client, k-1) {
				return true
			}
		}
	}
	return false
}
