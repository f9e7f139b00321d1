package cluster

import (
	"bytes"
	"math"
	"strconv"

	"ticketing/client/wire"
	"ticketing/model/trace"
	"ticketing/sim/internal/reference"
	"ticketing/sim/server"
)

// byzantine sends what no correct server sends: forged, malformed and unsolicited replies.
type byzantine struct {
	component
	servers *servers
	clients *clients
	left    int // remaining ByzantineParams.Budget

	// The reply being tampered with.
	conn   int32
	frame  []byte          // what a correct server would send
	honest reference.Frame // frame, parsed
	forged reference.Frame // starts as a copy of honest

	// Scratch buffers for one field, one frame and one write.
	word, line, out []byte
}

// Indices into tamperings.
const (
	tamperRepeat      = 1
	tamperToken       = 4
	tamperOp          = 5
	tamperSharedGrant = 14
	tamperNearMiss    = 16 // this entry and those after it require ByzantineParams.NearMisses
)

// tamperings lists the ways to tamper with a reply. Replay files record the indices.
var tamperings = [...]struct {
	fault    string
	send     func(*byzantine)
	applies  func(*byzantine) bool // nil means always
	fallback int                   // the entry to use if this one does not apply
}{
	{fault: "byzantine.drop", send: func(*byzantine) {}},
	tamperRepeat: {fault: "byzantine.repeat", send: (*byzantine).repeat},
	{fault: "byzantine.owner", send: (*byzantine).otherOwner, applies: (*byzantine).hasOwner, fallback: tamperToken},
	{fault: "byzantine.key", send: (*byzantine).otherKey},
	tamperToken: {
		fault: "byzantine.token", send: (*byzantine).otherToken,
		applies: (*byzantine).hasToken, fallback: tamperOp,
	},
	tamperOp: {fault: "byzantine.op", send: (*byzantine).otherOp},
	{fault: "byzantine.unknown-op", send: (*byzantine).unknownOp},
	{fault: "byzantine.malformed", send: (*byzantine).malformed},
	{fault: "byzantine.oversized", send: (*byzantine).oversized},
	{fault: "byzantine.truncated", send: (*byzantine).truncated},
	{fault: "byzantine.error", send: (*byzantine).errorFirst},
	{fault: "byzantine.notice", send: (*byzantine).noticeFirst},
	{fault: "byzantine.foreign-leader", send: (*byzantine).foreignLeader},
	{fault: "byzantine.odd-line", send: (*byzantine).oddLineFirst},
	tamperSharedGrant: {
		fault: "byzantine.shared-grant", send: (*byzantine).sharedGrant,
		applies: (*byzantine).canShare, fallback: tamperRepeat,
	},
	{
		fault: "byzantine.repeated-grant", send: (*byzantine).repeatedGrant,
		applies: (*byzantine).answersRelease, fallback: tamperRepeat,
	},
	tamperNearMiss: {fault: "byzantine.near-miss", send: (*byzantine).nearMiss},
	{fault: "byzantine.long-error", send: (*byzantine).longError},
}

func (b *byzantine) hasOwner() bool       { return len(b.honest.Owner) > 0 }
func (b *byzantine) hasToken() bool       { return b.honest.Token != 0 }
func (b *byzantine) answersRelease() bool { return !b.hasOwner() }

func (b *byzantine) canShare() bool {
	_, _, ok := b.otherAcquire()
	return ok && b.honest.Op == reference.OpGranted
}

// reply tampers with the honest reply on conn and sends the result.
func (b *byzantine) reply(conn int32, honest []byte) {
	p := &b.p.Server.Byzantine
	if b.left > 0 {
		b.left--
		if b.left == 0 {
			p.Probability = 0
		}
	}

	b.conn = conn
	b.frame = append(b.frame[:0], honest...)
	if !b.honest.ReadReply(b.frame) || b.honest.Length != len(b.frame) {
		panic(ContractViolation("package wire encodes a malformed frame"))
	}
	b.forged = b.honest

	if p.GrantsOnly && b.honest.Op != reference.OpGranted {
		b.prepend(b.out)
		return
	}
	t := &tamperings[b.chooseTampering(p)]
	for t.applies != nil && !t.applies(b) {
		t = &tamperings[t.fallback]
	}
	b.inject(t.fault)
	t.send(b)
}

// chooseTampering returns an index into tamperings.
func (b *byzantine) chooseTampering(p *ByzantineParams) int {
	switch {
	case p.GrantsOnly && b.canShare():
		return tamperSharedGrant
	case p.GrantsOnly:
		return tamperToken
	case !p.NearMisses:
		return b.choose("byzantine.kind", tamperNearMiss)
	}

	i := b.choose("byzantine.kind", len(tamperings))
	if b.choose("byzantine.near-misses", 4) == 3 {
		return tamperNearMiss // favored because it has many variants
	}
	return i
}

// oneOf draws one of the options.
func oneOf[T any](b *byzantine, name string, options ...T) T {
	return options[b.choose(name, len(options))]
}

func (b *byzantine) inject(fault string) {
	b.servers.beginOn(trace.FaultInjected, b.conn).Fault = fault
	b.emit()
}

// taint tells the checkers that the tokens and owners in frames are affected by a forgery, so that they do not blame
// the client for believing it.
func (b *byzantine) taint(frames ...*reference.Frame) {
	for _, r := range frames {
		e := b.servers.beginOn(trace.ReplyForged, b.conn)
		e.Key = b.keyOf(r.Key)
		e.Token = r.Token
		if len(r.Owner) > 0 {
			e.Owner = b.owners.handle(e.Client, r.Owner)
			e.OwnerName = r.Owner
		}
		b.emit()
	}
}

// write sends out if the session is still open. The caller builds out by appending to b.out, which is kept empty.
func (b *byzantine) write(out []byte) {
	b.out = out[:0]
	if b.servers.server.Sessions[b.conn].Open {
		b.servers.Write(b.conn, out)
	}
}

// prepend is like write, and sends the honest reply after out.
func (b *byzantine) prepend(out []byte) { b.write(append(out, b.frame...)) }

// writeForged sends the forged reply followed by suffix, and taints both it and the honest reply.
func (b *byzantine) writeForged(suffix []byte) {
	b.taint(&b.honest, &b.forged)
	b.write(append(b.appendForged(b.out), suffix...))
}

// repeat sends the reply twice. The duplicate is truthful unless it is an R, which can match a later release of the
// same token that released nothing.
func (b *byzantine) repeat() {
	if b.honest.Op == reference.OpReleased {
		b.taint(&b.honest)
	}
	b.prepend(append(b.out, b.frame...))
}

// otherOwner sends the reply with the wrong owner.
func (b *byzantine) otherOwner() {
	b.word = b.appendOtherOwner(b.word[:0], b.honest.Owner)
	b.forged.Owner = b.word
	b.writeForged(nil)
}

// appendOtherOwner appends a mutation of owner. Most mutations change its end, where consecutive identifiers tend to
// differ, so the result is often the owner of another acquire.
func (b *byzantine) appendOtherOwner(dst, owner []byte) []byte {
	last := len(owner) - 1
	splice := func(from, to int, with string) []byte {
		return append(append(append(dst, owner[:from]...), with...), owner[to:]...)
	}

	switch b.choose("byzantine.owner", 13) {
	case 0:
		return appendWithByte(dst, owner, last, owner[last]+1)
	case 1:
		return appendWithByte(dst, owner, last, owner[last]-1)
	case 2:
		return splice(last, last, "100")
	case 3:
		return append(dst, "absent"...)
	case 4:
		return appendWithByte(dst, owner, last/2, owner[last/2]^1)
	case 5:
		return splice(0, 0, "x")
	case 6:
		return splice(last, last, "0")
	case 7:
		return splice(max(0, last-1), last, ".")
	case 8:
		return append(dst, owner[last])
	case 9:
		return append(dst, owner[:max(1, last-1)]...)
	case 10:
		return append(dst, owner[:max(1, last)]...)
	case 11:
		return splice(last, last, "18446744073709551616") // 2^64, which a parser that overflows reads as 0
	default:
		return splice(last, last, "000000000000000000000000")
	}
}

// appendWithByte appends word with c in place of the byte at index i. If c is not allowed in a name, it uses '1'.
func appendWithByte(dst, word []byte, i int, c byte) []byte {
	if c <= ' ' || c > '~' {
		c = '1'
	}
	return append(append(append(dst, word[:i]...), c), word[i+1:]...)
}

// otherKey sends the reply with the wrong key.
func (b *byzantine) otherKey() {
	b.word = append(b.word[:0], oneOf(b, "byzantine.key", b.p.Keys...)...)
	if bytes.Equal(b.word, b.honest.Key) {
		b.word = append(b.word, 'x')
	}
	b.forged.Key = b.word
	b.writeForged(nil)
}

// otherToken sends the reply with the wrong token.
func (b *byzantine) otherToken() {
	token := b.honest.Token
	if b.choose("byzantine.max-token", 4) == 3 {
		b.forged.Token = math.MaxUint64
		b.writeForged(nil)
		return
	}

	switch b.choose("byzantine.token", 3) {
	case 0:
		b.forged.Token++
		s := &b.servers.server
		s.Token = max(s.Token, b.forged.Token) // this token must not be granted later (a-final)
	case 1:
		b.forged.Token = max(1, token-1)
	default:
		b.forged.Token = farToken(token)
	}
	b.writeForged(nil)
}

// farToken returns a distant token that still leaves room for all later grants of the run without overflow.
func farToken(token uint64) uint64 {
	if token < 1<<62 {
		return token + 1<<62
	}
	return token / 2
}

// otherOp sends the reply with the wrong result: it swaps T with B and R with N, and turns a grant into T, B or R.
func (b *byzantine) otherOp() {
	switch b.honest.Op {
	case reference.OpGranted:
		b.forged.Op = oneOf(b, "byzantine.op", reference.OpTimedOut, reference.OpBusy, reference.OpReleased)
	case reference.OpTimedOut:
		b.forged.Op = reference.OpBusy
	case reference.OpBusy:
		b.forged.Op = reference.OpTimedOut
	case reference.OpReleased:
		b.forged.Op = reference.OpNotFound
	case reference.OpNotFound:
		b.forged.Op = reference.OpReleased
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
	b.write(b.appendForged(append(b.out, b.frame...)))
}

// otherAcquire returns an acquire on the connection that is still waiting for its reply.
func (b *byzantine) otherAcquire() (key string, owner []byte, ok bool) {
	s := &b.servers.server
	here := server.ReplyTo{Conn: b.conn, Incarnation: s.Sessions[b.conn].Incarnation}
	for i := range s.Waiters {
		if w := &s.Waiters[i]; w.Reply == here {
			return b.p.Keys[w.Key], b.owners.name(w.Owner.N), true
		}
	}

	proposals := s.Nodes[s.Sessions[b.conn].Node].Proposals
	for i := range proposals {
		if p := &proposals[i]; p.Reply == here && p.Op == wire.OpAcquire {
			return b.p.Keys[p.Key], b.owners.name(p.Owner.N), true
		}
	}
	return "", nil, false
}

// repeatedGrant precedes the reply to a release with a new grant of the released token, to an unused owner.
func (b *byzantine) repeatedGrant() {
	b.forged.Op = reference.OpGranted
	b.forged.Owner = b.unusedOwner(8000)
	b.forged.Lease = b.p.Workload.LeaseMax
	b.writeForged(b.frame)
}

// unusedOwner returns an owner that the client is likely to recognize as its own, but has not used: its
// first owner followed by the digits of n. The result is stored in b.word.
func (b *byzantine) unusedOwner(n uint64) []byte {
	b.word = b.word[:0]
	if first := b.clients.all[b.clients.dialers[b.conn].client].firstOwner; first != 0 {
		b.word = append(b.word, b.owners.name(first)...)
	}
	b.word = strconv.AppendUint(b.word, n, 10)
	return b.word
}

// appendForged appends the encoding of b.forged.
func (b *byzantine) appendForged(dst []byte) []byte {
	r := &b.forged
	switch r.Op {
	case reference.OpGranted:
		return wire.AppendGranted(dst, r.Key, r.Owner, r.Token, max(1, r.Lease))
	case reference.OpTimedOut:
		return wire.AppendTimedOut(dst, r.Key, r.Owner)
	case reference.OpBusy:
		return wire.AppendBusy(dst, r.Key, r.Owner)
	case reference.OpReleased:
		return wire.AppendReleased(dst, r.Key, r.Token)
	default:
		return wire.AppendNotFound(dst, r.Key, r.Token)
	}
}
