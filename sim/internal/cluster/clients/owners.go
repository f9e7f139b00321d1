package clients

import (
	"ticketing/client/wire"
	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/engine/clock"
)

// OwnerBase returns the value from which client c numbers its owner IDs; see adapter.Setup.OwnerBase. Each process gets
// its own range, large enough for every acquire in the run. The size of the range is a power of ten, to make traces
// easy to read. For example, in a short run, client 0 uses 1, 2, 3 and client 1 uses 101, 102, 103.
func (cs *Clients) OwnerBase(c int) uint64 {
	maxAcquires := uint64(cs.p.Ops + cs.p.Callers*(cs.p.Rounds+1) + cs.p.RecoveryAcquires())
	if cs.adapter.Guest {
		maxAcquires *= adapter.AttemptsMax
	}
	stride := uint64(100)
	for stride <= maxAcquires {
		stride *= 10
	}
	return cs.p.OwnerBase + stride*uint64(c+cs.p.Clients*int(cs.all[c].incarnation))
}

// recordOwner records the owner of client c's outgoing acquire m and the call it belongs to.
func (cs *Clients) recordOwner(c int16, m *wire.Message) {
	// Byzantine nodes use the first and latest owners to forge grants that the client will mistake for its own.
	cl := &cs.all[c]
	if !cl.hasOwners {
		cl.hasOwners = true
		cl.firstOwner = m.Owner
	}
	cl.lastOwner = m.Owner

	op := cs.callOfAcquire(c, m)
	cs.env.Frames.RecordOwner(m.Owner, c, op)
	cs.callers.NoteWritten(int(c), op, clock.Time(m.Wait)*clock.Second)
}

// callOfAcquire returns the call that produced an acquire request, or 0 if there is none. Clients that implement
// adapter.Attributor are asked directly. For other clients, the callers identify the call by its key and lease.
func (cs *Clients) callOfAcquire(c int16, m *wire.Message) trace.OpID {
	attributor := cs.all[c].process.attributor
	if attributor == nil {
		return cs.callers.AcquireOp(int(c), cs.env.Frames.KeyOf(m.Key), uint32(m.Lease)*1000)
	}

	cs.enter()
	op := attributor.AcquireOf(m.Owner)
	cs.leave()
	return op
}

// AreAttributors reports whether the clients can tell which call produced an acquire request.
func (cs *Clients) AreAttributors() bool { return cs.all[0].process.attributor != nil }

// Owners returns the first and the latest owner that client c's process has sent, if it has sent any.
func (cs *Clients) Owners(c int) (first, last uint64, ok bool) {
	cl := &cs.all[c]
	return cl.firstOwner, cl.lastOwner, cl.hasOwners
}
