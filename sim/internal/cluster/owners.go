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

// describe sets the owner of e to n, and returns the acquire for which n was written. If nobody has written n, it is
// attributed to the client of e, because a forged reply can anticipate a request.
func (t ownerTable) describe(e *trace.Event, n uint64) trace.OpID {
	entry, written := t[n]
	if !written {
		entry.client = e.Client
	}
	e.Owner = trace.Owner{Client: entry.client, N: n}
	return entry.op
}

// ownerBase returns the adapter.Setup.OwnerBase of the current incarnation of client c. Bases are a power of ten apart,
// so that owners are distinct and easy to read.
func (e *env) ownerBase(c int) uint64 {
	stride := uint64(100)
	for stride <= uint64(e.p.Ops+e.p.Callers*(e.p.Rounds+1)+e.p.recoveryAttempts()) {
		stride *= 10
	}
	return e.p.OwnerBase + stride*uint64(c+e.p.Clients*int(e.incarnations[c]))
}

// wroteOwner records that client c has written the acquire m.
func (cs *clients) wroteOwner(c int16, m *wire.Message) {
	n := m.Owner
	cl := &cs.all[c]
	if !cl.hasOwners {
		cl.hasOwners = true
		cl.firstOwner = n
	}
	cl.lastOwner = n

	var op trace.OpID
	if a := cl.process.attributor; a != nil {
		cs.enter()
		op = a.AcquireOf(n)
		cs.leave()
	} else {
		op = cs.workload.acquireOp(tag{client: int(c), key: cs.keyOf(m.Key), lease: uint32(m.Lease) * 1000})
	}
	cs.owners[n] = ownerEntry{client: c, op: op}
}
