package forger

import (
	"ticketing/client/wire"
	"ticketing/model/fault"
	"ticketing/model/wire03"
	"ticketing/model/wire04"
)

// This file implements Byzantine replies for wire 0.4. During tampering, f.frame and f.honest hold the correct reply in
// encoded and parsed form, and f.forged starts as a copy of f.honest. We build the output by appending to the empty
// buffer f.out.
//
// We must tell the checkers about any forgery that a correct client might believe (see taint). Most frames in this file
// fool no one, because they are invalid or match no request. When we make up a request ID, we choose one far from the
// IDs in use, so that it cannot match the client's next request by accident.

// tamperings04 lists the ways to tamper with a wire 0.4 reply. Replay files refer to entries by position, so the order
// must not change.
var tamperings04 = [...]tampering{
	{fault: fault.ByzantineDrop, send: func(*Forger) {}},
	tamperRepeat: {fault: fault.ByzantineRepeat, send: (*Forger).repeat},
	{fault: fault.ByzantineCorrupt, send: (*Forger).otherID},
	{fault: fault.ByzantineNearMiss, send: (*Forger).otherKindFirst},
	tamperToken: {
		fault: fault.ByzantineToken, send: (*Forger).otherToken,
		applies: (*Forger).isGrant, fallback: tamperOp,
	},
	tamperOp: {fault: fault.ByzantineOp, send: (*Forger).otherOp},
	{fault: fault.ByzantineUnknownOp, send: (*Forger).unknownOp04},
	{fault: fault.ByzantineMalformed, send: (*Forger).wrongLength},
	{fault: fault.ByzantineOversized, send: (*Forger).oversized04},
	{fault: fault.ByzantineTruncated, send: (*Forger).truncated},
	{fault: fault.ByzantineError, send: (*Forger).errorFirst04},
	{fault: fault.ByzantineNotice, send: (*Forger).noticeFirst04},
	{fault: fault.ByzantineForeignLeader, send: (*Forger).foreignLeader04},
	{fault: fault.ByzantineOddFrame, send: (*Forger).zeroFirst},
}

// tamper04 applies a random enabled entry from tamperings04 to a wire 0.4 reply.
func (f *Forger) tamper04() {
	f.apply(tamperings04[:], f.chooseAllowed(tamperings04[:]))
}

// isGrant reports whether the honest reply is a grant, the only wire 0.4 reply that carries a token.
func (f *Forger) isGrant() bool { return f.honest.Op == wire.OpGranted }

// writeBeforeHonest04 sends m and then the honest reply.
func (f *Forger) writeBeforeHonest04(m wire.Message) {
	f.writeBeforeHonest(wire04.Append(f.out, &m))
}

// farID returns id with one high bit flipped. The result matches no request, but a client that compares or decodes only
// the low bits will mistake it for id.
func (f *Forger) farID(id uint64) uint64 {
	return id ^ 1<<f.oneOf("byzantine.bit", 32, 24, 31, 48, 63)
}

// otherID sends the reply with an unused ID, leaving the real request unanswered.
func (f *Forger) otherID() {
	f.forged.ID = f.farID(f.honest.ID)
	f.write(wire04.Append(f.out, &f.forged))
}

// otherKindFirst precedes the reply with one that has the right ID but the wrong kind: a release reply for an acquire,
// or vice versa.
func (f *Forger) otherKindFirst() {
	ops := []wire.Op{wire.OpReleased, wire.OpNotFound}
	if f.answersRelease() {
		ops = []wire.Op{wire.OpGranted, wire.OpTimedOut, wire.OpBusy}
	}
	f.forged.Op = f.oneOf("byzantine.op", ops...)
	f.writeBeforeHonest04(f.forged)
}

// unknownOp04 precedes the reply with a copy whose opcode is zeroed or has its high bit set.
func (f *Forger) unknownOp04() {
	bad := append(f.out, f.frame...)
	bad[0] ^= f.oneOf("byzantine.op", 0x80, bad[0])
	f.writeBeforeHonest(bad)
}

// wrongLength precedes the reply with a copy whose body is a byte too long, a byte too short, or empty.
func (f *Forger) wrongLength() {
	size := len(f.frame) - wire04.HeaderSize
	size = f.oneOf("byzantine.size", size+1, size-1, 0)
	bad := append(append(f.out, f.frame...), 0)
	bad[wire04.HeaderSize-1] = byte(size)
	f.writeBeforeHonest(bad[:wire04.HeaderSize+size])
}

// oversized04 sends the reply with an impossibly large length in its header. The client must reject the header
// immediately instead of waiting for a body that will never arrive.
func (f *Forger) oversized04() {
	bad := append(f.out, f.frame...)
	bad[1] = 0xff // high byte of the length
	f.write(bad)
}

// errorFirst04 precedes the reply with an error frame for the same request. The error code may be unknown or meant for
// another kind of request. We report the forgery to the checkers, because a valid code would convince the client that
// its request was not executed.
func (f *Forger) errorFirst04() {
	code := f.oneOf("byzantine.code", wire04.CodeBadKey, wire04.CodeBadLease, wire04.CodeBadToken,
		wire04.CodeBadKeySet, wire03.CodeNoLeader, "unknown")
	f.forged = wire.Message{Op: wire.OpError, ID: f.honest.ID, Text: []byte(code)}
	f.writeForgedBeforeHonest()
}

// noticeFirst04 precedes the reply with a leader notice that names an arbitrary node.
func (f *Forger) noticeFirst04() {
	node := f.env.Choose("nemesis.named-leader", f.p.Nodes)
	f.writeBeforeHonest04(wire.Message{Op: wire.OpNotice, Slot: wire04.Slot(node, f.p.Nodes)})
}

// foreignLeader04 precedes the reply with a leader notice or redirect that names no usable leader. Wire 0.4
// identifies a node by its index (Message.Slot). The frame carries an out-of-range index, NoSlot, or the sender's own.
func (f *Forger) foreignLeader04() {
	own := uint8(f.servers.NodeOf(f.conn))
	leader := f.oneOf("byzantine.foreign-leader", uint8(f.p.Nodes), wire04.NoSlot-1, wire04.NoSlot, own)
	if f.env.Choose("byzantine.op", 2) == 0 {
		f.writeBeforeHonest04(wire.Message{Op: wire.OpNotice, Slot: leader})
		return
	}
	// Unlike a notice, a redirect falsely claims that the request was not executed, so it must be tainted.
	f.forged = wire.Message{Op: wire.OpMoved, ID: f.honest.ID, Slot: leader}
	f.writeForgedBeforeHonest()
}

// zeroFirst precedes the reply with an invalid copy, made by zeroing a grant's token or any other reply's ID.
func (f *Forger) zeroFirst() {
	if f.isGrant() {
		f.forged.Token = 0
	} else {
		f.forged.ID = 0
	}
	f.writeBeforeHonest04(f.forged)
}

// unsolicited04 injects the fault and sends a grant with the latest token and an unused request ID.
func (f *Forger) unsolicited04(cause fault.Fault) {
	f.injectHere(cause)
	f.forged = wire.Message{Op: wire.OpGranted, ID: f.farID(1), Token: max(1, f.servers.LastToken())}
	f.write(wire04.Append(f.out, &f.forged))
}
