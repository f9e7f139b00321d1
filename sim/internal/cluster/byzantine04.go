package cluster

import (
	"ticketing/client/wire"
	"ticketing/client/wire/wire04"
	"ticketing/model/fault"
	"ticketing/model/wire03"
)

// This file has the Byzantine replies of wire 0.4. A forged ID is always far from those in use: one that the client is
// about to use would make a forgery that the checkers do not know of.

// tamperings04 is like tamperings.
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

func (b *byzantine) tamper04() {
	b.apply(tamperings04[:], b.chooseAllowed(tamperings04[:]))
}

func (b *byzantine) isGrant() bool { return b.honest.Op == wire.OpGranted }

// prepend04 sends m and then the honest reply.
func (b *byzantine) prepend04(m wire.Message) { b.prepend(wire04.Append(b.out, &m)) }

// farID draws an ID that only a careless comparison or decoder takes for id.
func (b *byzantine) farID(id uint64) uint64 {
	return id ^ 1<<oneOf(b, "byzantine.bit", 32, 24, 31, 48, 63)
}

// otherID sends the reply with the wrong ID.
func (b *byzantine) otherID() {
	b.forged.ID = b.farID(b.honest.ID)
	b.write(wire04.Append(b.out, &b.forged))
}

// otherKindFirst precedes the reply to an acquire with one to a release, and the other way round.
func (b *byzantine) otherKindFirst() {
	ops := []wire.Op{wire.OpReleased, wire.OpNotFound}
	if b.answersRelease() {
		ops = []wire.Op{wire.OpGranted, wire.OpTimedOut, wire.OpBusy}
	}
	b.forged.Op = oneOf(b, "byzantine.op", ops...)
	b.prepend04(b.forged)
}

// unknownOp04 precedes the reply with a copy whose first byte has its high bit set, or is zero.
func (b *byzantine) unknownOp04() {
	bad := append(b.out, b.frame...)
	bad[0] ^= oneOf(b, "byzantine.op", 0x80, bad[0])
	b.prepend(bad)
}

// wrongLength precedes the reply with a copy whose body is a byte too long, a byte too short, or empty.
func (b *byzantine) wrongLength() {
	size := len(b.frame) - wire04.HeaderSize
	size = oneOf(b, "byzantine.size", size+1, size-1, 0)
	bad := append(append(b.out, b.frame...), 0)
	bad[wire04.HeaderSize-1] = byte(size)
	b.prepend(bad[:wire04.HeaderSize+size])
}

// oversized04 sends the reply with a length that no frame has. No client must wait for the rest.
func (b *byzantine) oversized04() {
	bad := append(b.out, b.frame...)
	bad[1] = 0xff
	b.write(bad)
}

// errorFirst04 precedes the reply with an E for its request. The code may be unknown, or of the wrong kind.
func (b *byzantine) errorFirst04() {
	code := oneOf(b, "byzantine.code", wire04.CodeBadKey, wire04.CodeBadLease, wire04.CodeBadToken,
		wire04.CodeBadKeySet, wire03.CodeNoLeader, "unknown")
	b.forged = wire.Message{Op: wire.OpError, ID: b.honest.ID, Text: []byte(code)}
	b.writeForged(b.frame)
}

// noticeFirst04 precedes the reply with an L that names an arbitrary node.
func (b *byzantine) noticeFirst04() {
	node := b.choose("nemesis.named-leader", b.p.Nodes)
	b.prepend04(wire.Message{Op: wire.OpNotice, Slot: wire04.Slot(node, b.p.Nodes)})
}

// foreignSlot precedes the reply with an L or M that names a slot out of range, none, or the node itself.
func (b *byzantine) foreignSlot() {
	own := uint8(b.servers.server.Sessions[b.conn].Node)
	slot := oneOf(b, "byzantine.foreign-leader", uint8(b.p.Nodes), wire04.NoSlot-1, wire04.NoSlot, own)
	if b.choose("byzantine.op", 2) == 0 {
		b.prepend04(wire.Message{Op: wire.OpNotice, Slot: slot})
		return
	}
	b.forged = wire.Message{Op: wire.OpMoved, ID: b.honest.ID, Slot: slot}
	b.writeForged(b.frame)
}

// zeroFirst precedes the reply with a copy whose token or, if it has none, whose ID is 0.
func (b *byzantine) zeroFirst() {
	if b.isGrant() {
		b.forged.Token = 0
	} else {
		b.forged.ID = 0
	}
	b.prepend04(b.forged)
}

// unsolicited04 sends a grant of the latest token for an unknown ID.
func (b *byzantine) unsolicited04(f fault.Fault) {
	b.injectHere(f)
	b.forged = wire.Message{Op: wire.OpGranted, ID: b.farID(1), Token: max(1, b.servers.server.Token)}
	b.write(wire04.Append(b.out, &b.forged))
}
