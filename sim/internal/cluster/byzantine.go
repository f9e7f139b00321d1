package cluster

import (
	"bytes"
	"math"

	"ticketing/client/wire"
	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/model/wire03"
	"ticketing/sim/server"
)

// byzantine sends what no correct server sends: forged, malformed and unsolicited replies.
type byzantine struct {
	component `state:"own"`
	servers   *servers `state:"own"`
	clients   *clients `state:"own"`

	// The reply being tampered with.
	conn   int32        `state:"scratch"`
	frame  []byte       `state:"scratch"` // what a correct server would send
	honest wire.Message `state:"scratch"` // frame, parsed
	forged wire.Message `state:"scratch"` // starts as a copy of honest

	// Scratch buffers for one field and one write.
	word, out []byte `state:"scratch"`
}

// Indices into tamperings.
const (
	tamperRepeat      = 1
	tamperToken       = 4
	tamperOp          = 5
	tamperSharedGrant = 14
	tamperNearMiss    = 16 // this entry and those after it require ServerParams.NearMisses
)

// A tampering is one way to tamper with a reply.
type tampering struct {
	fault    fault.Fault
	send     func(*byzantine)
	applies  func(*byzantine) bool // nil means always
	fallback int                   // the entry to use if this one does not apply
}

// tamperings lists those of wire 0.3. Replay files record the indices.
var tamperings = [...]tampering{
	{fault: fault.ByzantineDrop, send: func(*byzantine) {}},
	tamperRepeat: {fault: fault.ByzantineRepeat, send: (*byzantine).repeat},
	{fault: fault.ByzantineOwner, send: (*byzantine).otherOwner, applies: (*byzantine).hasOwner, fallback: tamperToken},
	{fault: fault.ByzantineKey, send: (*byzantine).otherKey},
	tamperToken: {
		fault: fault.ByzantineToken, send: (*byzantine).otherToken,
		applies: (*byzantine).hasToken, fallback: tamperOp,
	},
	tamperOp: {fault: fault.ByzantineOp, send: (*byzantine).otherOp},
	{fault: fault.ByzantineUnknownOp, send: (*byzantine).unknownOp},
	{fault: fault.ByzantineMalformed, send: (*byzantine).malformed},
	{fault: fault.ByzantineOversized, send: (*byzantine).oversized},
	{fault: fault.ByzantineTruncated, send: (*byzantine).truncated},
	{fault: fault.ByzantineError, send: (*byzantine).errorFirst},
	{fault: fault.ByzantineNotice, send: (*byzantine).noticeFirst},
	{fault: fault.ByzantineForeignLeader, send: (*byzantine).foreignLeader},
	{fault: fault.ByzantineOddFrame, send: (*byzantine).oddFrameFirst},
	tamperSharedGrant: {
		fault: fault.ByzantineSharedGrant, send: (*byzantine).sharedGrant,
		applies: (*byzantine).canShare, fallback: tamperRepeat,
	},
	{
		fault: fault.ByzantineRepeatedGrant, send: (*byzantine).repeatedGrant,
		applies: (*byzantine).answersRelease, fallback: tamperRepeat,
	},
	tamperNearMiss: {fault: fault.ByzantineNearMiss, send: (*byzantine).nearMiss},
	{fault: fault.ByzantineLongKey, send: (*byzantine).longKey},
	{fault: fault.ByzantineCorrupt, send: (*byzantine).corrupt},
}

func (b *byzantine) hasOwner() bool       { return answersAcquire(b.honest.Op) }
func (b *byzantine) hasToken() bool       { return b.honest.Token != 0 }
func (b *byzantine) answersRelease() bool { return !b.hasOwner() }

func (b *byzantine) canShare() bool {
	_, _, ok := b.otherAcquire()
	return ok && b.honest.Op == wire.OpGranted
}

// reply tampers with the honest reply on conn and sends the result.
func (b *byzantine) reply(conn int32, honest []byte) {
	b.conn = conn
	b.frame = append(b.frame[:0], honest...)
	if n, _ := b.dialect.parseReply(b.env, b.servers.position(conn), b.frame, &b.honest); n != len(b.frame) {
		if b.p.Server.Wire04 { // the client has used the ID again, for another kind of request
			b.prepend(b.out)
			return
		}
		breach("the server encodes a malformed frame")
	}
	b.forged = b.honest
	b.dialect.tamper(b)
}

func (b *byzantine) tamper03() {
	if b.p.Server.GrantsOnly && b.honest.Op != wire.OpGranted {
		b.prepend(b.out)
		return
	}
	b.apply(tamperings[:], b.chooseTampering())
}

// apply tampers with the reply as entry i of all says. It sends the honest reply if i is -1, or if the entry that
// applies is turned off.
func (b *byzantine) apply(all []tampering, i int) {
	for i >= 0 && all[i].applies != nil && !all[i].applies(b) {
		i = all[i].fallback
	}
	if i < 0 || !b.enabled(all[i].fault) || !b.confirm(all[i].fault.String()) {
		b.prepend(b.out)
		return
	}
	b.injectHere(all[i].fault)
	all[i].send(b)
}

// chooseTampering returns an index into tamperings, or -1.
func (b *byzantine) chooseTampering() int {
	switch p := &b.p.Server; {
	case p.GrantsOnly && b.canShare():
		return tamperSharedGrant
	case p.GrantsOnly:
		return tamperToken
	case !p.NearMisses:
		return b.chooseAllowed(tamperings[:tamperNearMiss])
	}

	i := b.chooseAllowed(tamperings[:])
	if b.enabled(fault.ByzantineNearMiss) && b.choose("byzantine.near-misses", 4) == 3 {
		return tamperNearMiss // favored because it has many variants
	}
	return i
}

// chooseAllowed draws the index of an entry whose fault is allowed in this run. It returns -1 if there is none.
func (b *byzantine) chooseAllowed(all []tampering) int {
	return b.chooseWhere("byzantine.kind", len(all), func(i int) bool { return b.enabled(all[i].fault) })
}

// oneOf draws one of the options.
func oneOf[T any](b *byzantine, name string, options ...T) T {
	return options[b.choose(name, len(options))]
}

func (b *byzantine) injectHere(f fault.Fault) { b.injectAt(f, b.servers.atConn(b.conn)) }

// forgesOwners reports whether the server may still invent owners.
func (e *env) forgesOwners() bool {
	return e.enabled(fault.Tamper) || e.enabled(fault.ByzantineAfterDigest) || e.enabled(fault.Unsolicited)
}

// taint tells the checkers that the tokens and owners in frames are affected by a forgery, so that they do not blame
// the client for believing it. It also keeps the server from granting those tokens later.
func (b *byzantine) taint(frames ...*wire.Message) {
	for _, m := range frames {
		b.skipToken(m.Token)
		b.setFrame(b.servers.beginOn(trace.ReplyForged, b.conn), m)
		b.emit()
	}
}

// write sends out if the session is still open. The caller builds out by appending to b.out, which is kept empty.
func (b *byzantine) write(out []byte) {
	b.out = out[:0]
	if b.servers.server.Sessions[b.conn].Open {
		b.servers.send(b.conn, out)
	}
}

// prepend is like write, and sends the honest reply after out.
func (b *byzantine) prepend(out []byte) { b.write(append(out, b.frame...)) }

// writeForged sends the forged reply followed by suffix, and taints both it and the honest reply.
func (b *byzantine) writeForged(suffix []byte) {
	b.taint(&b.honest, &b.forged)
	b.write(append(b.servers.server.Append(b.out, &b.forged), suffix...))
}

// repeat sends the reply twice. The duplicate is truthful unless it is an R, which can match a later release of the
// same token that released nothing.
func (b *byzantine) repeat() {
	if b.honest.Op == wire.OpReleased {
		b.taint(&b.honest)
	}
	b.prepend(append(b.out, b.frame...))
}

// otherOwner sends the reply with the wrong owner.
func (b *byzantine) otherOwner() {
	b.forged.Owner = b.nearNumber(b.honest.Owner)
	b.writeForged(nil)
}

// otherKey sends the reply with the wrong key.
func (b *byzantine) otherKey() {
	b.word = append(b.word[:0], oneOf(b, "byzantine.key", b.p.Keys...)...)
	if bytes.Equal(b.word, b.honest.Key) {
		b.word = append(b.word[:0], "absent"...)
	}
	b.forged.Key = b.word
	b.writeForged(nil)
}

// otherToken sends the reply with the wrong token.
func (b *byzantine) otherToken() {
	if b.choose("byzantine.max-token", 8) == 7 {
		b.forged.Token = math.MaxUint64
	} else {
		b.forged.Token = b.nearNumber(b.honest.Token)
	}
	b.writeForged(nil)
}

// otherOp sends the reply with the wrong result: it swaps T with B and R with N, and turns a grant into T, B or R.
func (b *byzantine) otherOp() {
	switch b.honest.Op {
	case wire.OpGranted:
		b.forged.Op = oneOf(b, "byzantine.op", wire.OpTimedOut, wire.OpBusy, wire.OpReleased)
	case wire.OpTimedOut:
		b.forged.Op = wire.OpBusy
	case wire.OpBusy:
		b.forged.Op = wire.OpTimedOut
	case wire.OpReleased:
		b.forged.Op = wire.OpNotFound
	case wire.OpNotFound:
		b.forged.Op = wire.OpReleased
	}
	b.writeForged(nil)
}

// sharedGrant sends the grant, and then grants the same token to another acquire on the connection, even one for
// another key.
func (b *byzantine) sharedGrant() {
	key, owner, _ := b.otherAcquire()
	b.word = append(b.word[:0], key...)
	b.forged.Key = b.word
	b.forged.Owner = owner
	b.taint(&b.honest, &b.forged)
	b.write(wire03.Append(append(b.out, b.frame...), &b.forged))
}

// otherAcquire returns an acquire on the connection that is still waiting for its reply.
func (b *byzantine) otherAcquire() (key string, owner uint64, ok bool) {
	s := &b.servers.server
	here := server.ReplyTo{Conn: b.conn, Incarnation: s.Sessions[b.conn].Incarnation}
	for w := range s.Waiters {
		if w.Reply == here {
			return b.p.Keys[w.Key], w.Owner, true
		}
	}

	proposals := s.Nodes[s.Sessions[b.conn].Node].Proposals
	for i := range proposals {
		if p := &proposals[i]; p.Reply == here && p.Op == wire.OpAcquire {
			return b.p.Keys[p.Key], p.Owner, true
		}
	}
	return "", 0, false
}

// repeatedGrant precedes the reply to a release with a new grant of the released token.
func (b *byzantine) repeatedGrant() {
	b.forged.Op = wire.OpGranted
	b.forged.Owner = b.issuedOwner()
	b.writeForged(b.frame)
}
