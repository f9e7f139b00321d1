package cluster

import (
	"slices"

	"ticketing/client/wire"
	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/engine/clock"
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

// lookUp returns the entry for an owner ID, attributing unknown IDs to the given client. A forged reply can guess an ID
// that the client is about to use, and the trace must show the same client for the reply and the later request.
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

// ownerBase returns the value from which client c numbers its owner IDs; see adapter.Setup.OwnerBase. Each process gets
// its own range, large enough for every acquire in the run. The size of the range is a power of ten, to make traces
// easy to read. For example, in a short run, client 0 uses 1, 2, 3 and client 1 uses 101, 102, 103.
func (cs *clients) ownerBase(c int) uint64 {
	maxAcquires := uint64(cs.p.Ops + cs.p.Callers*(cs.p.Rounds+1) + cs.p.recoveryAcquires())
	if cs.adapter.Guest {
		maxAcquires *= adapter.AttemptsMax
	}
	stride := uint64(100)
	for stride <= maxAcquires {
		stride *= 10
	}
	return cs.p.OwnerBase + stride*uint64(c+cs.p.Clients*int(cs.incarnations[c]))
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
	cs.workload.noteWritten(int(c), op, clock.Time(m.Wait)*clock.Second)
}

// callOfAcquire returns the call that produced an acquire request, or 0 if there is none. Clients that implement
// adapter.Attributor are asked directly. For other clients, the workload gives every pending call a unique combination
// of key and lease, so the call can be identified from the request.
func (cs *clients) callOfAcquire(c int16, m *wire.Message) trace.OpID {
	attributor := cs.all[c].process.attributor
	if attributor == nil {
		t := tag{client: int(c), key: cs.keyOf(m.Key), lease: uint32(m.Lease) * 1000}
		if op := cs.workload.acquireOp(t); op != 0 || slices.Contains(cs.workload.retired, t) {
			return op
		}
		return cs.workload.badLeaseOp(t.client, t.key)
	}

	cs.enter()
	op := attributor.AcquireOf(m.Owner)
	cs.leave()
	return op
}
