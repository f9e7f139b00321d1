package cluster

import (
	"ticketing/client/wire"
	"ticketing/model/fault"
	"ticketing/model/wire03"
	"ticketing/model/wire04"
)

// This file implements Byzantine replies for wire 0.4. During tampering, b.frame and b.honest hold the correct reply in
// encoded and parsed form, and b.forged starts as a copy of b.honest. We build the output by appending to the empty
// buffer b.out.
//
// We must tell the checkers about any forgery that a correct client might believe (see taint). Most frames in this file
// fool no one, because they are invalid or match no request. When we make up a request ID, we choose one far from the
// IDs in use, so that it cannot match the client's next request by accident.

// tamperings04 lists the ways to tamper with a wire 0.4 reply. Replay files refer to entries by position, so the order
// must not change.
var tamperings04 = [...]tampering{
	{fault: fault.ByzantineDrop, send: func(*byzantine) {}},
	tamperRepeat: {fault: fault.ByzantineRepeat, send: (*byzantine).repeat},
	{fault: fault.ByzantineCorrupt, send: (*byzantine).otherID},
	{fault: fault.ByzantineNearMiss, send: (*byzantine).otherKindFirst},
	tamperToken: {
		fault: fault.ByzantineToken, send: (*byzantine).otherToken,
		applies: (*byzantine).isGrant, fallback: tamperOp,
	},
	tamperOp: {fault: fault.ByzantineOp, send: (*byzantine).otherOp},
	{fault: fault.ByzantineUnknownOp, send: (*byzantine).unknownOp04},
	{fault: fault.ByzantineMalformed, send: (*byzantine).wrongLength},
	{fault: fault.ByzantineOversized, send: (*byzantine).oversized04},
	{fault: fault.ByzantineTruncated, send: (*byzantine).truncated},
	{fault: fault.ByzantineError, send: (*byzantine).errorFirst04},
	{fault: fault.ByzantineNotice, send: (*byzantine).noticeFirst04},
	{fault: fault.ByzantineForeignLeader, send: (*byzantine).foreignLeader04},
	{fault: fault.ByzantineOddFrame, send: (*byzantine).zeroFirst},
}

// tamper04 applies a random enabled entry from tamperings04 to a wire 0.4 reply.
func (b *byzantine) tamper04() {
	b.apply(tamperings04[:], b.chooseAllowed(tamperings04[:]))
}

// isGrant reports whether the honest reply is a grant, the only wire 0.4 reply that carries a token.
func (b *byzantine) isGrant() bool { return b.honest.Op == wire.OpGranted }

// writeBeforeHonest04 sends m and then the honest reply.
func (b *byzantine) writeBeforeHonest04(m wire.Message) {
	b.writeBeforeHonest(wire04.Append(b.out, &m))
}

// farID returns id with one high bit flipped. The result matches no request, but a client that compares or decodes only
// the low bits will mistake it for id.
func (b *byzantine) farID(id uint64) uint64 {
	return id ^ 1<<b.oneOf("byzantine.bit", 32, 24, 31, 48, 63)
}

// otherID sends the reply with an unused ID, leaving the real request unanswered.
func (b *byzantine) otherID() {
	b.forged.ID = b.farID(b.honest.ID)
	b.write(wire04.Append(b.out, &b.forged))
}

// otherKindFirst precedes the reply with one that has the right ID but the wrong kind: a release reply for an acquire,
// or vice versa.
func (b *byzantine) otherKindFirst() {
	ops := []wire.Op{wire.OpReleased, wire.OpNotFound}
	if b.answersRelease() {
		ops = []wire.Op{wire.OpGranted, wire.OpTimedOut, wire.OpBusy}
	}
	b.forged.Op = b.oneOf("byzantine.op", ops...)
	b.writeBeforeHonest04(b.forged)
}

// unknownOp04 precedes the reply with a copy whose opcode is zeroed or has its high bit set.
func (b *byzantine) unknownOp04() {
	bad := append(b.out, b.frame...)
	bad[0] ^= b.oneOf("byzantine.op", 0x80, bad[0])
	b.writeBeforeHonest(bad)
}

// wrongLength precedes the reply with a copy whose body is a byte too long, a byte too short, or empty.
func (b *byzantine) wrongLength() {
	size := len(b.frame) - wire04.HeaderSize
	size = b.oneOf("byzantine.size", size+1, size-1, 0)
	bad := append(append(b.out, b.frame...), 0)
	bad[wire04.HeaderSize-1] = byte(size)
	b.writeBeforeHonest(bad[:wire04.HeaderSize+size])
}

// oversized04 sends the reply with an impossibly large length in its header. The client must reject the header
// immediately instead of waiting for a body that will never arrive.
func (b *byzantine) oversized04() {
	bad := append(b.out, b.frame...)
	bad[1] = 0xff // high byte of the length
	b.write(bad)
}

// errorFirst04 precedes the reply with an error frame for the same request. The error code may be unknown or meant for
// another kind of request. We report the forgery to the checkers, because a valid code would convince the client that
// its request was not executed.
func (b *byzantine) errorFirst04() {
	code := b.oneOf("byzantine.code", wire04.CodeBadKey, wire04.CodeBadLease, wire04.CodeBadToken,
		wire04.CodeBadKeySet, wire03.CodeNoLeader, "unknown")
	b.forged = wire.Message{Op: wire.OpError, ID: b.honest.ID, Text: []byte(code)}
	b.writeForgedBeforeHonest()
}

// noticeFirst04 precedes the reply with a leader notice that names an arbitrary node.
func (b *byzantine) noticeFirst04() {
	node := b.choose("nemesis.named-leader", b.p.Nodes)
	b.writeBeforeHonest04(wire.Message{Op: wire.OpNotice, Slot: wire04.Slot(node, b.p.Nodes)})
}

// foreignLeader04 precedes the reply with a leader notice or redirect that names no usable leader. Wire 0.4
// identifies a node by its index (Message.Slot). The frame carries an out-of-range index, NoSlot, or the sender's own.
func (b *byzantine) foreignLeader04() {
	own := uint8(b.servers.server.Sessions[b.conn].Node)
	leader := b.oneOf("byzantine.foreign-leader", uint8(b.p.Nodes), wire04.NoSlot-1, wire04.NoSlot, own)
	if b.choose("byzantine.op", 2) == 0 {
		b.writeBeforeHonest04(wire.Message{Op: wire.OpNotice, Slot: leader})
		return
	}
	// Unlike a notice, a redirect falsely claims that the request was not executed, so it must be tainted.
	b.forged = wire.Message{Op: wire.OpMoved, ID: b.honest.ID, Slot: leader}
	b.writeForgedBeforeHonest()
}

// zeroFirst precedes the reply with an invalid copy, made by zeroing a grant's token or any other reply's ID.
func (b *byzantine) zeroFirst() {
	if b.isGrant() {
		b.forged.Token = 0
	} else {
		b.forged.ID = 0
	}
	b.writeBeforeHonest04(b.forged)
}

// unsolicited04 injects f and sends a grant with the latest token and an unused request ID.
func (b *byzantine) unsolicited04(f fault.Fault) {
	b.injectHere(f)
	b.forged = wire.Message{Op: wire.OpGranted, ID: b.farID(1), Token: max(1, b.servers.server.Token)}
	b.write(wire04.Append(b.out, &b.forged))
}
