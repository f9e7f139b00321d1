package cluster

import (
	"ticketing/client/wire"
	"ticketing/model/trace"
)

// An ownerTable records which client wrote each owner, and for which acquire. It never interprets an owner.
//
// The table is not part of the state encoding: clients use distinct owners, and the operation of a pending acquire is
// in the state of the client.
type ownerTable map[uint64]ownerEntry

type ownerEntry struct {
	client int16
	op     trace.OpID // the acquire for which the owner was last written
}

// lookUp returns the entry for an owner that occurs in an event of the given client. If no client has written the
// owner, it is attributed to that client. A forged reply can name an owner that the client is only about to write, and
// the events of the reply and of the later request must then agree.
func (t ownerTable) lookUp(owner uint64, client int16) ownerEntry {
	if entry, written := t[owner]; written {
		return entry
	}
	return ownerEntry{client: client}
}

// describeOwner sets the Owner of e to the given number and the client that has written it.
func (t ownerTable) describeOwner(e *trace.Event, owner uint64) {
	e.Owner = trace.Owner{Client: t.lookUp(owner, e.Client).client, N: owner}
}

// describeAcquire sets the Owner of e to the given number and the client that has written it. It also sets the Op of e
// to the acquire for which the owner was last written, or to 0 if there is none.
func (t ownerTable) describeAcquire(e *trace.Event, owner uint64) {
	entry := t.lookUp(owner, e.Client)
	e.Owner = trace.Owner{Client: entry.client, N: owner}
	e.Op = entry.op
}

// ownerBase returns the number from which the current incarnation of client c counts its owners; see
// adapter.Setup.OwnerBase. The bases are a power of ten apart, which exceeds the number of acquires in the run. So all
// owners are distinct and easy to read: in a short run, client 0 uses 1, 2, 3 and client 1 uses 101, 102, 103.
func (e *env) ownerBase(c int) uint64 {
	maxAcquires := uint64(e.p.Ops + e.p.Callers*(e.p.Rounds+1) + e.p.recoveryAcquires())
	stride := uint64(100)
	for stride <= maxAcquires {
		stride *= 10
	}
	return e.p.OwnerBase + stride*uint64(c+e.p.Clients*int(e.incarnations[c]))
}

// recordOwner records the owner of the acquire m, which client c is writing, and the call that it belongs to.
func (cs *clients) recordOwner(c int16, m *wire.Message) {
	// A Byzantine node uses the first and the latest owner to forge grants that the client takes for its own.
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

// callOfAcquire returns the call for which client c is writing the acquire m, or 0 if there is none. It asks the client
// if that can tell. Otherwise it looks for the open call with the key and lease of m, which the workload keeps unique.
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
