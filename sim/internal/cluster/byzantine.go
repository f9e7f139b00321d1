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

// byzantine makes nodes misbehave by sending forged, malformed and unsolicited replies.
//
// A client cannot always detect a forged reply and must not be blamed for believing one. We therefore notify the
// checkers before sending a well-formed reply with a false token or owner; see taint.
type byzantine struct {
	component `state:"own"`
	servers   *servers `state:"own"`
	clients   *clients `state:"own"`

	// These fields describe the reply being tampered with.
	conn   int32        `state:"scratch"` // the connection to send the reply on
	frame  []byte       `state:"scratch"` // the honest reply, as a correct server would send it
	honest wire.Message `state:"scratch"` // the honest reply, parsed
	forged wire.Message `state:"scratch"` // a copy of honest for tampering functions to modify and send

	field []byte `state:"scratch"` // a buffer for one forged field, such as a key or an address
	out   []byte `state:"scratch"` // an empty, reusable buffer for building the next write; see write
}

// Indices of the entries in tamperings that other code refers to.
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
	send     func(*byzantine)      // writes the replacement for the honest reply
	applies  func(*byzantine) bool // reports whether this entry can be used on the reply; nil means always
	fallback int                   // the entry to use if this one does not apply

	needsNearMisses bool // use this entry only if ServerParams.NearMisses is set
}

// tamperings lists the ways to tamper with a wire 0.3 reply. Replay files refer to entries by position, so the order
// must not change.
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
	{fault: fault.ByzantineError, send: (*byzantine).withError},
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

// hasOwner reports whether the honest reply carries an owner, as replies to acquires do.
func (b *byzantine) hasOwner() bool { return answersAcquire(b.honest.Op) }

// hasToken reports whether the honest reply carries a token.
func (b *byzantine) hasToken() bool { return b.honest.Token != 0 }

// answersRelease reports whether the honest reply is for a release or a leader check.
func (b *byzantine) answersRelease() bool { return !b.hasOwner() }

// canShare reports whether sharedGrant can be used. The honest reply must be a grant, and another acquire must be
// pending on the same connection.
func (b *byzantine) canShare() bool {
	_, _, ok := b.otherAcquire()
	return ok && b.honest.Op == wire.OpGranted
}

// tamperWith alters the honest reply in a randomly chosen way and sends the result on conn.
func (b *byzantine) tamperWith(conn int32, honest []byte) {
	b.conn = conn
	b.frame = append(b.frame[:0], honest...)
	n, _ := b.dialect.parseReply(b.env, b.servers.position(conn), b.frame, &b.honest)
	if n != len(b.frame) {
		if !b.p.Server.Wire04 {
			breach("the server encodes a malformed frame")
		}
		// On wire 0.4, even an honest reply can fail to parse. For example, if the client has reused an acquire's ID
		// for a release, the parser rejects the grant as the wrong kind of reply. Tampering requires a parsed reply, so
		// send this one unchanged.
		b.writeHonest()
		return
	}

	b.forged = b.honest
	b.dialect.tamper(b)
}

// tamper03 applies a random entry from tamperings to a wire 0.3 reply.
func (b *byzantine) tamper03() {
	if b.p.Server.GrantsOnly && b.honest.Op != wire.OpGranted {
		b.writeHonest()
		return
	}
	b.apply(tamperings[:], b.chooseTampering())
}

// apply tampers with the reply using all[i], or its fallback if all[i] is not applicable. If i is -1 or the selected
// fault is disabled, apply sends the reply unchanged.
func (b *byzantine) apply(all []tampering, i int) {
	if i < 0 {
		b.writeHonest()
		return
	}
	t := &all[i]
	for t.applies != nil && !t.applies(b) {
		t = &all[t.fallback]
	}

	// confirm always succeeds in a seeded run, but it lets the shrinker remove this fault from a failing run.
	if !b.enabled(t.fault) || !b.confirm(t.fault.String()) {
		b.writeHonest()
		return
	}
	b.injectHere(t.fault)
	t.send(b)
}

// chooseTampering returns the index of the entry in tamperings to apply, or -1 if none is enabled.
func (b *byzantine) chooseTampering() int {
	p := &b.p.Server
	if p.GrantsOnly {
		if b.canShare() {
			return tamperSharedGrant
		}
		return tamperToken
	}

	i := b.chooseAllowed(tamperings[:])
	// Near misses come in many forms, so give them extra weight by overriding the choice a quarter of the time.
	if p.NearMisses && b.enabled(fault.ByzantineNearMiss) && b.choose("byzantine.near-misses", 4) == 3 {
		return tamperNearMiss
	}
	return i
}

// chooseAllowed returns the index of a random entry that is enabled in this run, or -1 if there is none.
func (b *byzantine) chooseAllowed(all []tampering) int {
	allowed := func(i int) bool {
		if all[i].needsNearMisses && !b.p.Server.NearMisses {
			return false
		}
		return b.enabled(all[i].fault)
	}
	return b.chooseWhere("byzantine.kind", len(all), allowed)
}

// oneOf picks one of the options uniformly at random. The name labels the draw in replay files.
func (b *byzantine) oneOf[T any](name string, options ...T) T {
	return options[b.choose(name, len(options))]
}

// injectHere counts f and records it in the trace as a fault on b.conn.
func (b *byzantine) injectHere(f fault.Fault) { b.injectAt(f, b.servers.atConn(b.conn)) }

// forgesOwners reports whether a node can still forge a reply in this run. If not, the model checker can ignore each
// client's firstOwner and lastOwner fields, which are used only to build forgeries.
func (e *env) forgesOwners() bool {
	return e.enabled(fault.Tamper) || e.enabled(fault.ByzantineAfterDigest) || e.enabled(fault.Unsolicited)
}

// taint emits a ReplyForged event for each frame, so that the checkers don't blame the client for being misled about
// the frame's token or owner. It also keeps the server from granting those tokens later.
func (b *byzantine) taint(frames ...*wire.Message) {
	for _, m := range frames {
		b.skipToken(m.Token)
		e := b.servers.beginOn(trace.ReplyForged, b.conn)
		b.describeFrame(e, m)
		b.emit()
	}
}

// write sends bytes on b.conn, unless the node has closed the connection. To reuse memory, callers should build the
// argument by appending to b.out.
func (b *byzantine) write(out []byte) {
	b.out = out[:0]
	if b.servers.server.Sessions[b.conn].Open {
		b.servers.writeBytes(b.conn, out)
	}
}

// writeHonest sends the honest reply and nothing else.
func (b *byzantine) writeHonest() { b.write(append(b.out, b.frame...)) }

// writeBeforeHonest is like write but appends the honest reply to the given bytes.
func (b *byzantine) writeBeforeHonest(out []byte) { b.write(append(out, b.frame...)) }

// writeForged sends b.forged instead of the honest reply. It reports both replies to the checkers, so that the client
// is not blamed for believing the forgery or missing the real reply.
func (b *byzantine) writeForged() {
	b.taint(&b.honest, &b.forged)
	b.write(b.servers.server.Append(b.out, &b.forged))
}

// writeForgedBeforeHonest sends b.forged followed by the honest reply. It reports both replies to the checkers, because
// a client that believes the forgery may ignore the real reply.
func (b *byzantine) writeForgedBeforeHonest() {
	b.taint(&b.honest, &b.forged)
	b.writeBeforeHonest(b.servers.server.Append(b.out, &b.forged))
}

// repeat sends the honest reply twice. Most duplicates cannot mislead the client, so we don't report them as forgeries.
// The exception is a duplicate "released" reply, which could make a second release of the same token appear to succeed.
func (b *byzantine) repeat() {
	if b.honest.Op == wire.OpReleased {
		b.taint(&b.honest)
	}
	b.writeBeforeHonest(append(b.out, b.frame...))
}

// otherOwner sends the reply with a slightly wrong owner. The client must not match it to the original acquire.
func (b *byzantine) otherOwner() {
	b.forged.Owner = b.nearNumber(b.honest.Owner)
	b.writeForged()
}

// otherKey sends the reply with the wrong key. It picks one of the workload's keys at random, falling back to an unused
// key if it happens to pick the correct one.
func (b *byzantine) otherKey() {
	b.field = append(b.field[:0], b.oneOf("byzantine.key", b.p.Keys...)...)
	if bytes.Equal(b.field, b.honest.Key) {
		b.field = append(b.field[:0], "absent"...)
	}
	b.forged.Key = b.field
	b.writeForged()
}

// otherToken sends the reply with a slightly wrong token or, one time in eight, the largest possible token.
func (b *byzantine) otherToken() {
	if b.choose("byzantine.max-token", 8) == 7 {
		b.forged.Token = math.MaxUint64
	} else {
		b.forged.Token = b.nearNumber(b.honest.Token)
	}
	b.writeForged()
}

// otherOp sends the reply with the wrong result. It swaps "timed out" with "busy", and "released" with "not found". A
// grant becomes "timed out", "busy" or "released".
func (b *byzantine) otherOp() {
	switch b.honest.Op {
	case wire.OpGranted:
		b.forged.Op = b.oneOf("byzantine.op", wire.OpTimedOut, wire.OpBusy, wire.OpReleased)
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

// sharedGrant sends the honest grant and then grants the same token to another acquire on the connection, possibly for
// a different key.
func (b *byzantine) sharedGrant() {
	key, owner, _ := b.otherAcquire()
	b.field = append(b.field[:0], key...)
	b.forged.Key = b.field
	b.forged.Owner = owner
	b.taint(&b.honest, &b.forged)
	b.write(wire03.Append(append(b.out, b.frame...), &b.forged))
}

// otherAcquire returns the key and owner of an unanswered acquire on b.conn. It searches the lock queues and then the
// node's uncommitted proposals.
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

// grantReleasedToken precedes a release reply with a forged grant for the token that was just released. The grant
// usually carries an owner ID that the client generated, so it looks like a late reply to an abandoned acquire.
func (b *byzantine) grantReleasedToken() {
	b.forged.Op = wire.OpGranted
	b.forged.Owner = b.issuedOwner()
	b.writeForgedBeforeHonest()
}
