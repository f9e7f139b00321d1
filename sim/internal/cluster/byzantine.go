package cluster

import (
	"bytes"
	"math"

	"ticketing/client/wire"
	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/model/wire03"
	"ticketing/sim/engine/server"
)

// byzantine sends what no correct server sends: forged, malformed and unsolicited replies.
//
// A client cannot always tell a forged reply from a true one, and must not be blamed for believing it. So whenever a
// node sends a well-formed reply that lies about a token or an owner, it first reports the lie; see taint.
type byzantine struct {
	component `state:"own"`
	servers   *servers `state:"own"`
	clients   *clients `state:"own"`

	// These fields describe the reply that is being tampered with.
	conn   int32        `state:"scratch"` // the connection on which it is sent
	frame  []byte       `state:"scratch"` // the honest reply, as a correct server would send it
	honest wire.Message `state:"scratch"` // the honest reply, parsed
	forged wire.Message `state:"scratch"` // a copy of honest, which a tampering may change and send

	field []byte `state:"scratch"` // a buffer for one forged field, such as a key or an address
	out   []byte `state:"scratch"` // an empty buffer, to which the bytes of one write are appended; see write
}

// The indices of those entries of tamperings that are referred to elsewhere.
const (
	tamperRepeat      = 1
	tamperToken       = 4
	tamperOp          = 5
	tamperSharedGrant = 14
	tamperNearMiss    = 16
)

// A tampering is one way to tamper with a reply.
type tampering struct {
	fault    fault.Fault
	send     func(*byzantine)      // writes whatever the node sends in place of the honest reply
	applies  func(*byzantine) bool // reports whether the honest reply is suitable; nil means that every reply is
	fallback int                   // the entry to use if this one does not apply

	needsNearMisses bool // the entry is drawn only in runs with ServerParams.NearMisses
}

// tamperings lists the ways to tamper with a reply of wire 0.3. A replay file records which entry was drawn by its
// position, so the order must not change.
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
		fault: fault.ByzantineRepeatedGrant, send: (*byzantine).grantReleasedToken,
		applies: (*byzantine).answersRelease, fallback: tamperRepeat,
	},
	tamperNearMiss: {fault: fault.ByzantineNearMiss, send: (*byzantine).nearMiss, needsNearMisses: true},
	{fault: fault.ByzantineLongKey, send: (*byzantine).longKey, needsNearMisses: true},
	{fault: fault.ByzantineCorrupt, send: (*byzantine).corrupt, needsNearMisses: true},
}

// hasOwner reports whether the honest reply names an owner, as the replies to an acquire do.
func (b *byzantine) hasOwner() bool { return answersAcquire(b.honest.Op) }

// hasToken reports whether the honest reply names a token.
func (b *byzantine) hasToken() bool { return b.honest.Token != 0 }

// answersRelease reports whether the honest reply is the answer to a release or a leader check.
func (b *byzantine) answersRelease() bool { return !b.hasOwner() }

// canShare reports whether the honest reply is a grant, and another acquire on the connection could be given the same.
func (b *byzantine) canShare() bool {
	_, _, ok := b.otherAcquire()
	return ok && b.honest.Op == wire.OpGranted
}

// tamperWith is given the honest reply that a node is about to send on conn. It draws a way to tamper with that reply,
// and sends the result.
func (b *byzantine) tamperWith(conn int32, honest []byte) {
	b.conn = conn
	b.frame = append(b.frame[:0], honest...)
	n, _ := b.dialect.parseReply(b.env, b.servers.position(conn), b.frame, &b.honest)
	if n != len(b.frame) {
		if !b.p.Server.Wire04 {
			breach("the server encodes a malformed frame")
		}
		// On wire 0.4, the parser checks a reply against the latest request with its ID. So it rejects even an honest
		// grant if the client has meanwhile used the ID of the acquire again, for a release. There is then no parsed
		// reply to tamper with.
		b.writeHonest()
		return
	}

	b.forged = b.honest
	b.dialect.tamper(b)
}

// tamper03 draws one of the tamperings of wire 0.3 and applies it to the honest reply.
func (b *byzantine) tamper03() {
	if b.p.Server.GrantsOnly && b.honest.Op != wire.OpGranted {
		b.writeHonest()
		return
	}
	b.apply(tamperings[:], b.chooseTampering())
}

// apply tampers with the reply as entry i of all says, or as its fallback says if that entry does not suit the reply.
// It sends the honest reply instead if i is -1, or if the fault of the resulting entry is turned off.
func (b *byzantine) apply(all []tampering, i int) {
	if i < 0 {
		b.writeHonest()
		return
	}
	t := &all[i]
	for t.applies != nil && !t.applies(b) {
		t = &all[t.fallback]
	}

	// A seed always confirms. The draw lets the shrinker take this one tampering out of a failing run.
	if !b.enabled(t.fault) || !b.confirm(t.fault.String()) {
		b.writeHonest()
		return
	}
	b.injectHere(t.fault)
	t.send(b)
}

// chooseTampering picks the entry of tamperings to apply to the honest reply. It returns -1 if the run allows none.
func (b *byzantine) chooseTampering() int {
	p := &b.p.Server
	if p.GrantsOnly {
		if b.canShare() {
			return tamperSharedGrant
		}
		return tamperToken
	}

	i := b.chooseAllowed(tamperings[:])
	// A near miss has many forms, so it replaces the drawn entry one time in four.
	if p.NearMisses && b.enabled(fault.ByzantineNearMiss) && b.choose("byzantine.near-misses", 4) == 3 {
		return tamperNearMiss
	}
	return i
}

// chooseAllowed draws the index of an entry of all that this run allows. It returns -1 if there is none.
func (b *byzantine) chooseAllowed(all []tampering) int {
	allowed := func(i int) bool {
		if all[i].needsNearMisses && !b.p.Server.NearMisses {
			return false
		}
		return b.enabled(all[i].fault)
	}
	return b.chooseWhere("byzantine.kind", len(all), allowed)
}

// oneOf draws one of the options, each with the same probability. The name labels the draw in replay files.
func oneOf[T any](b *byzantine, name string, options ...T) T {
	return options[b.choose(name, len(options))]
}

// injectHere counts f and reports it in the trace as a fault on the connection b.conn.
func (b *byzantine) injectHere(f fault.Fault) { b.injectAt(f, b.servers.atConn(b.conn)) }

// forgesOwners reports whether a fault that forges replies is on and has budget left. Such a reply can name the first
// or the latest owner that a client has written, so only then do those two belong in the state encoding.
func (e *env) forgesOwners() bool {
	return e.enabled(fault.Tamper) || e.enabled(fault.ByzantineAfterDigest) || e.enabled(fault.Unsolicited)
}

// taint emits ReplyForged for each of the frames. That tells the checkers that the tokens and owners in them are
// affected by a forgery, so that they do not blame the client for believing it. taint also keeps the server from
// granting those tokens later.
func (b *byzantine) taint(frames ...*wire.Message) {
	for _, m := range frames {
		b.skipToken(m.Token)
		e := b.servers.beginOn(trace.ReplyForged, b.conn)
		b.describeFrame(e, m)
		b.emit()
	}
}

// write sends out on the connection, unless its session has closed. The caller builds out by appending to b.out. write
// empties that buffer again, and keeps its memory for the next write.
func (b *byzantine) write(out []byte) {
	b.out = out[:0]
	if b.servers.server.Sessions[b.conn].Open {
		b.servers.writeBytes(b.conn, out)
	}
}

// writeHonest sends the honest reply and nothing else.
func (b *byzantine) writeHonest() { b.write(append(b.out, b.frame...)) }

// writeBeforeHonest sends out and then the honest reply, in one write. The caller builds out by appending to b.out.
func (b *byzantine) writeBeforeHonest(out []byte) { b.write(append(out, b.frame...)) }

// writeForged sends b.forged in place of the honest reply. It taints both: the client is told something false, and
// misses what is true.
func (b *byzantine) writeForged() {
	b.taint(&b.honest, &b.forged)
	b.write(b.servers.server.Append(b.out, &b.forged))
}

// writeForgedBeforeHonest sends b.forged and then the honest reply. It taints both, because a client that believes the
// first may disregard the second.
func (b *byzantine) writeForgedBeforeHonest() {
	b.taint(&b.honest, &b.forged)
	b.writeBeforeHonest(b.servers.server.Append(b.out, &b.forged))
}

// repeat sends the honest reply twice. The copy says nothing false, so it needs no taint, unless it is an R. A second R
// can be taken for the answer to a later release of the same token, and then says that this release freed the lock.
func (b *byzantine) repeat() {
	if b.honest.Op == wire.OpReleased {
		b.taint(&b.honest)
	}
	b.writeBeforeHonest(append(b.out, b.frame...))
}

// otherOwner sends the reply with an owner that resembles the right one. The client must not match it to the acquire
// that the honest reply answers.
func (b *byzantine) otherOwner() {
	b.forged.Owner = b.nearNumber(b.honest.Owner)
	b.writeForged()
}

// otherKey sends the reply with another key of the workload. If it happens to draw the right key, it sends one that the
// workload does not use.
func (b *byzantine) otherKey() {
	b.field = append(b.field[:0], oneOf(b, "byzantine.key", b.p.Keys...)...)
	if bytes.Equal(b.field, b.honest.Key) {
		b.field = append(b.field[:0], "absent"...)
	}
	b.forged.Key = b.field
	b.writeForged()
}

// otherToken sends the reply with a token that resembles the right one or, one time in eight, with the largest token.
func (b *byzantine) otherToken() {
	if b.choose("byzantine.max-token", 8) == 7 {
		b.forged.Token = math.MaxUint64
	} else {
		b.forged.Token = b.nearNumber(b.honest.Token)
	}
	b.writeForged()
}

// otherOp sends the reply with the wrong result. It swaps timed-out with busy, and released with not-found. It turns a
// grant into timed-out, busy or released.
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
	default: // The other replies have no result to change.
	}
	b.writeForged()
}

// sharedGrant sends the grant, and then grants the same token to another acquire on the connection, even one for
// another key.
func (b *byzantine) sharedGrant() {
	key, owner, _ := b.otherAcquire()
	b.field = append(b.field[:0], key...)
	b.forged.Key = b.field
	b.forged.Owner = owner
	b.taint(&b.honest, &b.forged)
	b.write(wire03.Append(append(b.out, b.frame...), &b.forged))
}

// otherAcquire returns the key and owner of an acquire on the connection that is still waiting for its reply, either in
// the queue of a lock or among the proposals of the node.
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

// grantReleasedToken precedes the reply to a release with a grant of the token that is being released. The grant
// usually names an owner that the client has written, so that the client may take it for an orphan.
func (b *byzantine) grantReleasedToken() {
	b.forged.Op = wire.OpGranted
	b.forged.Owner = b.issuedOwner()
	b.writeForgedBeforeHonest()
}
