package clients

import (
	"ticketing/model/fault"
	"ticketing/model/state"
	"ticketing/model/trace"
	"ticketing/sim/adapter"
)

// CopyFrom makes cs a deep copy of src, reusing existing processes and buffers.
func (cs *Clients) CopyFrom(src *Clients) {
	cs.dials = src.dials
	cs.findings = src.findings
	cs.all = state.Resize(cs.all, len(src.all))
	for i := range cs.all {
		to := &cs.all[i]
		from := &src.all[i]
		process := to.process
		conns := state.Resize(to.conns, len(from.conns))
		*to = *from

		if process.Client == nil {
			process = cs.newProcess()
		}
		cs.enter()
		process.Client.(adapter.Cloner).CopyFrom(from.process.Client)
		cs.leave()
		for j := range conns {
			conns[j].copyFrom(&from.conns[j])
		}
		to.process = process
		to.conns = conns
	}
}

// AppendProcess appends the encoded state of client c's process to dst.
func (cs *Clients) AppendProcess(c int, dst []byte) []byte {
	cs.enter()
	dst = cs.all[c].process.Client.(adapter.Cloner).AppendState(cs.Local(c), dst)
	cs.leave()
	return dst
}

// Encode appends every client's state for the model checker.
func (cs *Clients) Encode(e *state.Encoder) {
	for i := range cs.all {
		c := &cs.all[i]
		e.Dst = c.clock.AppendState(cs.env.Now(), e.Dst)
		e.Dst = cs.AppendProcess(i, e.Dst)

		// Encode how far behind the clock is. After a backward jump, a client may freeze its timers until the clock
		// catches up, and the client's encoded state does not include this delay.
		behind := max(0, c.highestReading-cs.Local(i))
		e.Uint(uint64(behind), uint64(c.incarnation))
		if cs.forgesOwners() {
			e.Uint(c.firstOwner, c.lastOwner)
			e.Bool(c.hasOwners)
		}
		e.Bool(c.closing, c.closed)
		for j := range c.conns {
			if k := &c.conns[j]; !k.isFree() {
				e.Uint(uint64(j + 1))
				k.encode(e, c.conns)
			}
		}
		e.Uint(0) // Terminate the connection list.
	}
}

// forgesOwners reports whether a node can still forge a reply in this run. If not, the model checker can ignore each
// client's firstOwner and lastOwner fields, which are used only to build forgeries.
func (cs *Clients) forgesOwners() bool {
	return cs.env.Enabled(fault.Tamper) || cs.env.Enabled(fault.ByzantineAfterDigest) ||
		cs.env.Enabled(fault.Unsolicited)
}

// copyFrom makes k a deep copy of src, reusing k's buffers.
func (k *connection) copyFrom(src *connection) {
	old := *k
	*k = *src
	k.outgoing = append(old.outgoing[:0], src.outgoing...)
	k.cutRequest = append(old.cutRequest[:0], src.cutRequest...)
	k.partialReply = append(old.partialReply[:0], src.partialReply...)
	k.data = nil // The buffer belongs to the original client, which may reuse it once its write completes.
}

// rank returns k's position among all of its client's connections, ordered by age. The oldest has rank 1.
//
// State encodings identify connections by rank because IDs increase with every dial. If they used IDs, a client that
// reconnected could never return to an earlier state.
func (k *connection) rank(all []connection) (n uint64) {
	for i := range all {
		if !all[i].isFree() && all[i].id <= k.id {
			n++
		}
	}
	return n
}

// encode appends k's state for the model checker. all must contain every connection of k's client.
func (k *connection) encode(e *state.Encoder, all []connection) {
	e.Uint(k.rank(all), uint64(k.conn))

	// The exact offsets are irrelevant. Encode only whether each stream is past its first frame, the handshake.
	pastDigest := !k.closed && k.outgoingOffset > 0
	pastChallenge := !k.closed && k.replyOffset > 0
	e.Bool(k.refused, k.opened, k.closed, k.writing, k.final, pastDigest, pastChallenge)
	e.Bytes(k.partialReply)
	if k.writing || !k.closed {
		e.Uint(uint64(k.carried))
		e.Bytes(k.outgoing)
		e.Bytes(k.cutRequest)
	}
}

// CanonicalConn returns a connection's canonical number and base offset, or 0, 0 if the connection has ended. Each
// client's connections are numbered from 1, oldest first. The base offset is the stream position of the first request
// being written.
//
// Encode omits raw connection IDs and stream offsets. Observers use CanonicalConn to keep their own encodings
// consistent with Encode.
func (cs *Clients) CanonicalConn(client int16, id trace.ConnID) (number, offset uint64) {
	k := cs.connOf(int(client), id)
	if k == nil {
		return 0, 0
	}
	return k.rank(cs.all[client].conns), k.outgoingOffset
}
