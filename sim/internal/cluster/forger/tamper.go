package forger

import (
	"bytes"
	"math"

	"ticketing/client/wire"
	"ticketing/model/fault"
	"ticketing/model/wire03"
	"ticketing/sim/internal/cluster/clients"
	"ticketing/sim/internal/cluster/frames"
)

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
	send     func(*Forger)      // writes the replacement for the honest reply
	applies  func(*Forger) bool // reports whether this entry can be used on the reply; nil means always
	fallback int                // the entry to use if this one does not apply

	needsNearMisses bool // use this entry only if ServerParams.NearMisses is set
}

// tamperings lists the ways to tamper with a wire 0.3 reply. Replay files refer to entries by position, so the order
// must not change.
var tamperings = [...]tampering{
	{fault: fault.ByzantineDrop, send: func(*Forger) {}},
	tamperRepeat: {fault: fault.ByzantineRepeat, send: (*Forger).repeat},
	{fault: fault.ByzantineOwner, send: (*Forger).otherOwner, applies: (*Forger).hasOwner, fallback: tamperToken},
	{fault: fault.ByzantineKey, send: (*Forger).otherKey},
	tamperToken: {
		fault: fault.ByzantineToken, send: (*Forger).otherToken,
		applies: (*Forger).hasToken, fallback: tamperOp,
	},
	tamperOp: {fault: fault.ByzantineOp, send: (*Forger).otherOp},
	{fault: fault.ByzantineUnknownOp, send: (*Forger).unknownOp},
	{fault: fault.ByzantineMalformed, send: (*Forger).malformed},
	{fault: fault.ByzantineOversized, send: (*Forger).oversized},
	{fault: fault.ByzantineTruncated, send: (*Forger).truncated},
	{fault: fault.ByzantineError, send: (*Forger).withError},
	{fault: fault.ByzantineNotice, send: (*Forger).noticeFirst},
	{fault: fault.ByzantineForeignLeader, send: (*Forger).foreignLeader},
	{fault: fault.ByzantineOddFrame, send: (*Forger).oddFrameFirst},
	tamperSharedGrant: {
		fault: fault.ByzantineSharedGrant, send: (*Forger).sharedGrant,
		applies: (*Forger).canShare, fallback: tamperRepeat,
	},
	{
		fault: fault.ByzantineRepeatedGrant, send: (*Forger).grantReleasedToken,
		applies: (*Forger).answersRelease, fallback: tamperRepeat,
	},
	tamperNearMiss: {fault: fault.ByzantineNearMiss, send: (*Forger).nearMiss, needsNearMisses: true},
	{fault: fault.ByzantineLongKey, send: (*Forger).longKey, needsNearMisses: true},
	{fault: fault.ByzantineCorrupt, send: (*Forger).corrupt, needsNearMisses: true},
}

// hasOwner reports whether the honest reply carries an owner, as replies to acquires do.
func (f *Forger) hasOwner() bool { return frames.AnswersAcquire(f.honest.Op) }

// hasToken reports whether the honest reply carries a token.
func (f *Forger) hasToken() bool { return f.honest.Token != 0 }

// answersRelease reports whether the honest reply is for a release or a leader check.
func (f *Forger) answersRelease() bool { return !f.hasOwner() }

// canShare reports whether sharedGrant can be used. The honest reply must be a grant, and another acquire must be
// pending on the same connection.
func (f *Forger) canShare() bool {
	_, _, ok := f.servers.UnansweredAcquire(f.conn)
	return ok && f.honest.Op == wire.OpGranted
}

// TamperWith alters the honest reply in a randomly chosen way and sends the result on conn.
func (f *Forger) TamperWith(conn int32, honest []byte) {
	f.conn = conn
	f.frame = append(f.frame[:0], honest...)
	r := frames.Replies{Data: f.frame, Position: f.servers.WritePosition(conn)}
	if n, _ := f.env.Frames.NextReply(&r, &f.honest); n != len(f.frame) {
		if !f.p.Server.Wire04 {
			clients.Breach("the server encodes a malformed frame")
		}
		// On wire 0.4, even an honest reply can fail to parse. For example, if the client has reused an acquire's ID
		// for a release, the parser rejects the grant as the wrong kind of reply. Tampering requires a parsed reply, so
		// send this one unchanged.
		f.writeHonest()
		return
	}

	f.forged = f.honest
	if f.p.Server.Wire04 {
		f.tamper04()
	} else {
		f.tamper03()
	}
}

// tamper03 applies a random entry from tamperings to a wire 0.3 reply.
func (f *Forger) tamper03() {
	if f.p.Server.GrantsOnly && f.honest.Op != wire.OpGranted {
		f.writeHonest()
		return
	}
	f.apply(tamperings[:], f.chooseTampering())
}

// apply tampers with the reply using all[i], or its fallback if all[i] is not applicable. If i is -1 or the selected
// fault is disabled, apply sends the reply unchanged.
func (f *Forger) apply(all []tampering, i int) {
	if i < 0 {
		f.writeHonest()
		return
	}
	t := &all[i]
	for t.applies != nil && !t.applies(f) {
		t = &all[t.fallback]
	}

	// Confirm always succeeds in a seeded run, but it lets the shrinker remove this fault from a failing run.
	if !f.env.Enabled(t.fault) || !f.env.Confirm(t.fault.String()) {
		f.writeHonest()
		return
	}
	f.injectHere(t.fault)
	t.send(f)
}

// chooseTampering returns the index of the entry in tamperings to apply, or -1 if none is enabled.
func (f *Forger) chooseTampering() int {
	p := &f.p.Server
	if p.GrantsOnly {
		if f.canShare() {
			return tamperSharedGrant
		}
		return tamperToken
	}

	i := f.chooseAllowed(tamperings[:])
	// Near misses come in many forms, so give them extra weight by overriding the choice a quarter of the time.
	if p.NearMisses && f.env.Enabled(fault.ByzantineNearMiss) && f.env.Choose("byzantine.near-misses", 4) == 3 {
		return tamperNearMiss
	}
	return i
}

// chooseAllowed returns the index of a random entry that is enabled in this run, or -1 if there is none.
func (f *Forger) chooseAllowed(all []tampering) int {
	allowed := func(i int) bool {
		if all[i].needsNearMisses && !f.p.Server.NearMisses {
			return false
		}
		return f.env.Enabled(all[i].fault)
	}
	return f.env.ChooseWhere("byzantine.kind", len(all), allowed)
}

// repeat sends the honest reply twice. Most duplicates cannot mislead the client, so we don't report them as forgeries.
// The exception is a duplicate "released" reply, which could make a second release of the same token appear to succeed.
func (f *Forger) repeat() {
	if f.honest.Op == wire.OpReleased {
		f.taint(&f.honest)
	}
	f.writeBeforeHonest(append(f.out, f.frame...))
}

// otherOwner sends the reply with a slightly wrong owner. The client must not match it to the original acquire.
func (f *Forger) otherOwner() {
	f.forged.Owner = f.nearNumber(f.honest.Owner)
	f.writeForged()
}

// otherKey sends the reply with the wrong key. It picks one of the workload's keys at random, falling back to an unused
// key if it happens to pick the correct one.
func (f *Forger) otherKey() {
	f.field = append(f.field[:0], f.oneOf("byzantine.key", f.p.Keys...)...)
	if bytes.Equal(f.field, f.honest.Key) {
		f.field = append(f.field[:0], "absent"...)
	}
	f.forged.Key = f.field
	f.writeForged()
}

// otherToken sends the reply with a slightly wrong token or, one time in eight, the largest possible token.
func (f *Forger) otherToken() {
	if f.env.Choose("byzantine.max-token", 8) == 7 {
		f.forged.Token = math.MaxUint64
	} else {
		f.forged.Token = f.nearNumber(f.honest.Token)
	}
	f.writeForged()
}

// otherOp sends the reply with the wrong result. It swaps "timed out" with "busy", and "released" with "not found". A
// grant becomes "timed out", "busy" or "released".
func (f *Forger) otherOp() {
	switch f.honest.Op {
	case wire.OpGranted:
		f.forged.Op = f.oneOf("byzantine.op", wire.OpTimedOut, wire.OpBusy, wire.OpReleased)
	case wire.OpTimedOut:
		f.forged.Op = wire.OpBusy
	case wire.OpBusy:
		f.forged.Op = wire.OpTimedOut
	case wire.OpReleased:
		f.forged.Op = wire.OpNotFound
	case wire.OpNotFound:
		f.forged.Op = wire.OpReleased
	default: // The other replies have no result to change.
	}
	f.writeForged()
}

// sharedGrant sends the honest grant and then grants the same token to another acquire on the connection, possibly for
// a different key.
func (f *Forger) sharedGrant() {
	key, owner, _ := f.servers.UnansweredAcquire(f.conn)
	f.field = append(f.field[:0], key...)
	f.forged.Key = f.field
	f.forged.Owner = owner
	f.taint(&f.honest, &f.forged)
	f.write(wire03.Append(append(f.out, f.frame...), &f.forged))
}

// grantReleasedToken precedes a release reply with a forged grant for the token that was just released. The grant
// usually carries an owner ID that the client generated, so it looks like a late reply to an abandoned acquire.
func (f *Forger) grantReleasedToken() {
	f.forged.Op = wire.OpGranted
	f.forged.Owner = f.issuedOwner()
	f.writeForgedBeforeHonest()
}
