package cluster

import (
	"ticketing/client/wire"
	"ticketing/model/fault"
	"ticketing/model/wire03"
	"ticketing/model/wire04"
)

// This file has the Byzantine replies of wire 0.4. When a node tampers with a reply, b.frame has the bytes that a
// correct node would send, and b.honest is that frame parsed. b.forged starts as a copy of b.honest. The bytes to send
// are built by appending to the empty buffer b.out.
//
// A forged reply that a correct client may believe has to be tainted: the checkers are told of it, so that they do not
// blame the client. Most frames in this file need no taint, because they are invalid or answer no request. For that
// reason a forged ID is always far from those in use. If the client were about to use it, the forgery would answer a
// real request, and the checkers would not know.

// tamperings04 lists the ways to tamper with a reply on wire 0.4. Replay files record which entry was drawn, so they
// depend on the order.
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
	{fault: fault.ByzantineForeignLeader, send: (*byzantine).foreignSlot},
	{fault: fault.ByzantineOddFrame, send: (*byzantine).zeroFirst},
}

// tamper04 draws one of the tamperings that the run allows, and sends its result in place of the honest reply.
func (b *byzantine) tamper04() {
	b.apply(tamperings04[:], b.chooseAllowed(tamperings04[:]))
}

// isGrant reports whether the honest reply is a grant, the only reply of wire 0.4 that has a token.
func (b *byzantine) isGrant() bool { return b.honest.Op == wire.OpGranted }

// writeBeforeHonest04 sends m and then the honest reply.
func (b *byzantine) writeBeforeHonest04(m wire.Message) {
	b.writeBeforeHonest(wire04.Append(b.out, &m))
}

// farID returns id with one high bit flipped. No request has that ID, but a client that compares or decodes only the
// low bits takes it for id.
func (b *byzantine) farID(id uint64) uint64 {
	return id ^ 1<<oneOf(b, "byzantine.bit", 32, 24, 31, 48, 63)
}

// otherID sends the reply with an ID that no request has, so the real request gets no answer.
func (b *byzantine) otherID() {
	b.forged.ID = b.farID(b.honest.ID)
	b.write(wire04.Append(b.out, &b.forged))
}

// otherKindFirst precedes the reply with one that has the right ID but the wrong kind: an acquire gets the answer to a
// release, and a release that to an acquire.
func (b *byzantine) otherKindFirst() {
	ops := []wire.Op{wire.OpReleased, wire.OpNotFound}
	if b.answersRelease() {
		ops = []wire.Op{wire.OpGranted, wire.OpTimedOut, wire.OpBusy}
	}
	b.forged.Op = oneOf(b, "byzantine.op", ops...)
	b.writeBeforeHonest04(b.forged)
}

// unknownOp04 precedes the reply with a copy whose first byte has its high bit set, or is zero.
func (b *byzantine) unknownOp04() {
	bad := append(b.out, b.frame...)
	bad[0] ^= oneOf(b, "byzantine.op", 0x80, bad[0])
	b.writeBeforeHonest(bad)
}

// wrongLength precedes the reply with a copy whose body is a byte too long, a byte too short, or empty.
func (b *byzantine) wrongLength() {
	size := len(b.frame) - wire04.HeaderSize
	size = oneOf(b, "byzantine.size", size+1, size-1, 0)
	bad := append(append(b.out, b.frame...), 0)
	bad[wire04.HeaderSize-1] = byte(size)
	b.writeBeforeHonest(bad[:wire04.HeaderSize+size])
}

// oversized04 sends the reply with a length in its header that no frame can have. A client has to reject the header at
// once, because the bytes that it announces never come.
func (b *byzantine) oversized04() {
	bad := append(b.out, b.frame...)
	bad[1] = 0xff // This is the high byte of the length.
	b.write(bad)
}

// errorFirst04 precedes the reply with an error frame for the same request. Its code may be unknown, or meant for
// another kind of request. A valid error tells the client that the request was not executed, although it was, so both
// frames are tainted.
func (b *byzantine) errorFirst04() {
	code := oneOf(b, "byzantine.code", wire04.CodeBadKey, wire04.CodeBadLease, wire04.CodeBadToken,
		wire04.CodeBadKeySet, wire03.CodeNoLeader, "unknown")
	b.forged = wire.Message{Op: wire.OpError, ID: b.honest.ID, Text: []byte(code)}
	b.writeForgedBeforeHonest()
}

// noticeFirst04 precedes the reply with a leader notice that names an arbitrary node.
func (b *byzantine) noticeFirst04() {
	node := b.choose("nemesis.named-leader", b.p.Nodes)
	b.writeBeforeHonest04(wire.Message{Op: wire.OpNotice, Slot: wire04.Slot(node, b.p.Nodes)})
}

// foreignSlot precedes the reply with a leader notice or a moved reply that gives the client no leader to turn to. Its
// slot, the index by which wire 0.4 names a node, is out of range, names no node, or names the sender itself.
func (b *byzantine) foreignSlot() {
	own := uint8(b.servers.server.Sessions[b.conn].Node)
	slot := oneOf(b, "byzantine.foreign-leader", uint8(b.p.Nodes), wire04.NoSlot-1, wire04.NoSlot, own)
	if b.choose("byzantine.op", 2) == 0 {
		b.writeBeforeHonest04(wire.Message{Op: wire.OpNotice, Slot: slot})
		return
	}
	// Unlike a notice, a moved reply answers the request, and falsely says that it was not executed. So it is tainted.
	b.forged = wire.Message{Op: wire.OpMoved, ID: b.honest.ID, Slot: slot}
	b.writeForgedBeforeHonest()
}

// zeroFirst precedes the reply with an invalid copy: a grant gets the token 0, and any other reply the ID 0.
func (b *byzantine) zeroFirst() {
	if b.isGrant() {
		b.forged.Token = 0
	} else {
		b.forged.ID = 0
	}
	b.writeBeforeHonest04(b.forged)
}

// unsolicited04 injects f and sends a grant of the latest token, with an ID that no request has.
func (b *byzantine) unsolicited04(f fault.Fault) {
	b.injectHere(f)
	b.forged = wire.Message{Op: wire.OpGranted, ID: b.farID(1), Token: max(1, b.servers.server.Token)}
	b.write(wire04.Append(b.out, &b.forged))
}
