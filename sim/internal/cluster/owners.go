package cluster

import (
	"ticketing/client/wire"
	"ticketing/model/trace"
)

// An ownerTable maps each owner ID to the client and acquire that used it. It treats owner IDs as opaque.
//
// The table is left out of the state encoding because it is redundant: clients use distinct owners, and each client's
// state already identifies its pending acquires.
type ownerTable map[uint64]ownerEntry

type ownerEntry struct {
	client int16
	op     trace.OpID // the most recent acquire to use this owner
}

// lookUp returns the entry for an owner seen in one of the given client's events. An unknown owner is attributed to
// that client, because a forged reply can contain an owner the client is about to use, and the events for the reply and
// the later request must agree.
func (t ownerTable) lookUp(owner uint64, client int16) ownerEntry {
	if entry, written := t[owner]; written {
		return entry
	}
	return ownerEntry{client: client}
}

// describeOwner sets e.Owner to the given owner ID and the client that used it.
func (t ownerTable) describeOwner(e *trace.Event, owner uint64) {
	e.Owner = trace.Owner{Client: t.lookUp(owner, e.Client).client, N: owner}
}

// describeAcquire is like describeOwner but also sets e.Op to the most recent acquire that used the owner, or 0 if
// there is none.
func (t ownerTable) describeAcquire(e *trace.Event, owner uint64) {
	entry := t.lookUp(owner, e.Client)
	e.Owner = trace.Owner{Client: entry.client, N: owner}
	e.Op = entry.op
}

// ownerBase returns the starting value for the owner IDs of client c's current process; see adapter.Setup.OwnerBase.
// Bases are spaced by a power of ten larger than the number of acquires in the run, which keeps owners unique and easy
// to read. For example, in a short run, client 0 uses 1, 2, 3 and client 1 uses 101, 102, 103.
func (e *env) ownerBase(c int) uint64 {
	maxAcquires := uint64(e.p.Ops + e.p.Callers*(e.p.Rounds+1) + e.p.recoveryAcquires())
	stride := uint64(100)
	for stride <= maxAcquires {
		stride *= 10
	}
	return e.p.OwnerBase + stride*uint64(c+e.p.Clients*int(e.incarnations[c]))
}

// recordOwner records the owner of client c's outgoing acquire m and the call it belongs to.
func (cs *clients) recordOwner(c int16, m *wire.Message) {
	// Byzantine nodes use the first and latest owners to forge grants that the client will mistake for its own.
	cl := &cs.all[c]
	if !cl.hasOwners {
		cl.hasOwners = true
		cl.firstOwner = m.Owner
	}
	cl.lastOwner = m.Owner

	op := cs.callOfAcquire(c, m)
	cs.owners[m.Owner] = ownerEntry{client: c, op: op}
	cs.workload.noteWritten(int(c), op)
}

// callOfAcquire returns the call that client c's acquire request m belongs to, or 0 if there is none. It asks the
// client if the client implements adapter.Attributor. Otherwise it finds the pending call by m's (key, lease) pair,
// which the workload keeps unique.
func (cs *clients) callOfAcquire(c int16, m *wire.Message) trace.OpID {
	attributor := cs.all[c].process.attributor
	if attributor == nil {
		return cs.workload.acquireOp(tag{client: int(c), key: cs.keyOf(m.Key), lease: uint32(m.Lease) * 1000})
	}

	cs.enter()
	op := attributor.AcquireOf(m.Owner)
	cs.leave()
	return op
}
