package cluster

import (
	"bytes"
	"math"
	"strconv"

	"ticketing/client/wire"
	"ticketing/model/trace"
	"ticketing/sim/choice"
	"ticketing/sim/internal/reference"
	"ticketing/sim/server"
)

// byzantine sends what no correct service sends: false replies, frames that are malformed, and grants that were not
// asked for.
type byzantine struct {
	*env
	servers *servers
	clients *clients
	left    int             // what is left of the budget of false replies, if there is one
	honest  reference.Frame // the reply in question
	forged  reference.Frame // what is sent in its place
	frame   []byte          // of the honest reply
	out     []byte          // what is sent
	word    []byte          // the key or the owner of the false reply
	line    []byte          // a false reply that is made of bytes
}

// byzantineReplies are the ways in which a reply can be false.
var byzantineReplies = [...]struct {
	fault   string
	send    func(b *byzantine, c int32, frame []byte) // something in place of the frame
	fits    func(b *byzantine, c int32) bool          // nil: it fits every reply
	instead int                                       // the index of the way that is taken if it does not fit
}{
	{"byzantine.drop", (*byzantine).drop, nil, 0},
	{"byzantine.repeat", (*byzantine).repeat, nil, 0},
	{"byzantine.owner", (*byzantine).otherOwner, (*byzantine).hasOwner, 4},
	{"byzantine.key", (*byzantine).otherKey, nil, 0},
	{"byzantine.token", (*byzantine).otherToken, (*byzantine).hasToken, 5},
	{"byzantine.op", (*byzantine).otherOp, nil, 0},
	{"byzantine.unknown-op", (*byzantine).unknownOp, nil, 0},
	{"byzantine.malformed", (*byzantine).malformed, nil, 0},
	{"byzantine.oversized", (*byzantine).oversized, nil, 0},
	{"byzantine.truncated", (*byzantine).truncated, nil, 0},
	{"byzantine.error", (*byzantine).errorFirst, nil, 0},
	{"byzantine.notice", (*byzantine).noticeFirst, nil, 0},
	{"byzantine.foreign-leader", (*byzantine).foreignLeader, nil, 0},
	{"byzantine.odd-line", (*byzantine).oddLineFirst, nil, 0},
	{"byzantine.shared-grant", (*byzantine).sharedGrant, (*byzantine).canShare, 1},
	{"byzantine.repeated-grant", (*byzantine).repeatedGrant, (*byzantine).noOwner, 1},
	{"byzantine.near-miss", (*byzantine).nearMiss, nil, 0},
	{"byzantine.long-error", (*byzantine).longError, nil, 0},
}

func (b *byzantine) hasOwner(int32) bool { return len(b.honest.Owner) > 0 }
func (b *byzantine) hasToken(int32) bool { return b.honest.Token != 0 }
func (b *byzantine) noOwner(int32) bool  { return len(b.honest.Owner) == 0 } // a reply to a release

func (b *byzantine) canShare(c int32) bool {
	_, _, ok := b.otherAcquire(c)
	return ok && b.honest.Op == reference.OpGranted
}

// reply sends something in place of a frame, which is what a correct service would send.
func (b *byzantine) reply(c int32, frame []byte) {
	if b.left > 0 {
		if b.left--; b.left == 0 {
			b.p.Server.Byzantine.Probability = 0
		}
	}
	b.frame = append(b.frame[:0], frame...)
	if !b.honest.ReadReply(b.frame) || b.honest.Length != len(b.frame) {
		panic(ContractViolation("package wire writes a frame that is malformed"))
	}
	b.forged = b.honest
	if b.p.Server.Byzantine.GrantsOnly {
		b.falseGrant(c)
		return
	}
	kinds := len(byzantineReplies)
	if !b.p.Server.Byzantine.NearMisses {
		kinds -= nearMisses
	}
	f := &byzantineReplies[b.choose(choice.Server, "byzantine.kind", kinds)]
	if b.p.Server.Byzantine.NearMisses && b.choose(choice.Server, "byzantine.near-misses", 4) == 3 {
		f = &byzantineReplies[len(byzantineReplies)-nearMisses] // it has many ways of its own
	}
	for f.fits != nil && !f.fits(b, c) {
		f = &byzantineReplies[f.instead]
	}
	b.inject(c, f.fault)
	f.send(b, c, b.frame)
}

// falseGrant gives a grant to two acquires if there are two, or changes its token. Other replies stay as they are.
func (b *byzantine) falseGrant(c int32) {
	switch {
	case b.honest.Op != reference.OpGranted:
		b.write(c, append(b.out[:0], b.frame...))
	case b.canShare(c):
		b.inject(c, "byzantine.shared-grant")
		b.sharedGrant(c, b.frame)
	default:
		b.inject(c, "byzantine.token")
		b.otherToken(c, b.frame)
	}
}

func (b *byzantine) inject(c int32, name string) {
	b.servers.beginOn(trace.FaultInjected, c).Fault = name
	b.emit()
}

// taint says that what r names must not be judged.
func (b *byzantine) taint(c int32, r *reference.Frame) {
	e := b.servers.beginOn(trace.ReplyForged, c)
	e.Key, e.Token = b.keyOf(r.Key), r.Token
	if len(r.Owner) > 0 {
		e.Owner = b.owners.handle(e.Client, r.Owner)
		e.OwnerName = r.Owner
	}
	b.emit()
}

// write sends bytes of b.out on the node's end of c.
func (b *byzantine) write(c int32, out []byte) {
	if b.servers.service.Sessions[c].Open {
		b.out = out[:0]
		b.servers.Write(c, out)
	}
}

// writeFalse sends the false reply, and then what follows. What the honest reply names is tainted too.
func (b *byzantine) writeFalse(c int32, then []byte) {
	b.taint(c, &b.honest)
	b.taint(c, &b.forged)
	b.write(c, append(appendReply(b.out[:0], &b.forged), then...))
}

func (b *byzantine) drop(int32, []byte) {}

// repeat sends the reply twice. The second is as true as the first, except for R: it can match another release of the
// same token that was made meanwhile, and that released nothing.
func (b *byzantine) repeat(c int32, frame []byte) {
	if b.honest.Op == reference.OpReleased {
		b.taint(c, &b.honest)
	}
	b.write(c, append(append(b.out[:0], frame...), frame...))
}

// otherOwner answers another acquire of the same client, or one that does not exist.
func (b *byzantine) otherOwner(c int32, _ []byte) {
	b.word = b.appendOtherOwner(b.word[:0], b.honest.Owner)
	b.forged.Owner = b.word
	b.writeFalse(c, nil)
}

// appendOtherOwner appends a mutation of owner. Most mutations change its end, where consecutive identifiers tend to
// differ, so the result is often the owner of another acquire.
func (b *byzantine) appendOtherOwner(dst, owner []byte) []byte {
	last := len(owner) - 1
	splice := func(from, to int, with string) []byte {
		return append(append(append(dst, owner[:from]...), with...), owner[to:]...)
	}

	switch b.choose(choice.Server, "byzantine.owner", 13) {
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

func (b *byzantine) otherKey(c int32, _ []byte) {
	b.word = append(b.word[:0], b.p.Keys[b.choose(choice.Server, "byzantine.key", len(b.p.Keys))]...)
	if bytes.Equal(b.word, b.honest.Key) {
		b.word = append(b.word, 'x')
	}
	b.forged.Key = b.word
	b.writeFalse(c, nil)
}

func (b *byzantine) otherToken(c int32, _ []byte) {
	token := b.honest.Token
	if b.choose(choice.Server, "byzantine.greatest-token", 4) == 3 {
		b.forged.Token = math.MaxUint64
		b.writeFalse(c, nil)
		return
	}
	switch b.choose(choice.Server, "byzantine.token", 3) {
	case 0:
		b.forged.Token++
		s := &b.servers.service
		s.Token = max(s.Token, b.forged.Token) // this token must not be granted later (a-final)
	case 1:
		b.forged.Token = max(1, token-1)
	default:
		b.forged.Token = farToken(token)
	}
	b.writeFalse(c, nil)
}

// farToken is far from token. It leaves room for all tokens that a world grants: they must not overflow.
func farToken(token uint64) uint64 {
	if token < 1<<62 {
		return token + 1<<62
	}
	return token / 2
}

// otherOp contradicts the reply: T or B in place of a grant, R in place of N, N in place of R, or a reply to a release.
func (b *byzantine) otherOp(c int32, _ []byte) {
	switch b.honest.Op {
	case reference.OpGranted:
		ops := [...]reference.Op{reference.OpTimedOut, reference.OpBusy, reference.OpReleased}
		b.forged.Op = ops[b.choose(choice.Server, "byzantine.op", len(ops))]
	case reference.OpTimedOut:
		b.forged.Op = reference.OpBusy
	case reference.OpBusy:
		b.forged.Op = reference.OpTimedOut
	case reference.OpReleased:
		b.forged.Op = reference.OpNotFound
	case reference.OpNotFound:
		b.forged.Op = reference.OpReleased
	}
	b.writeFalse(c, nil)
}

// sharedGrant gives a grant to another acquire on the same connection as well, with one token, even for another key.
func (b *byzantine) sharedGrant(c int32, frame []byte) {
	key, owner, _ := b.otherAcquire(c)
	b.word = append(append(b.word[:0], key...), b.owners.name(owner.N)...)
	b.forged.Key, b.forged.Owner = b.word[:len(key)], b.word[len(key):]
	b.taint(c, &b.honest)
	b.taint(c, &b.forged)
	b.write(c, appendReply(append(b.out[:0], frame...), &b.forged))
}

// otherAcquire is an acquire on connection c that has no reply yet.
func (b *byzantine) otherAcquire(c int32) (key string, owner trace.Owner, ok bool) {
	s := &b.servers.service
	here := server.ReplyTo{Conn: c, Incarnation: s.Sessions[c].Incarnation}
	for i := range s.Waiters {
		if w := &s.Waiters[i]; w.Reply == here {
			return b.p.Keys[w.Key], trace.Owner(w.Owner), true
		}
	}
	proposals := s.Nodes[s.Sessions[c].Node].Proposals
	for i := range proposals {
		if p := &proposals[i]; p.Reply == here && p.Op == wire.OpAcquire {
			return b.p.Keys[p.Key], trace.Owner(p.Owner), true
		}
	}
	return "", trace.Owner{}, false
}

// repeatedGrant sends the grant whose release is answered once more, for an owner that does not exist, and then the
// reply.
func (b *byzantine) repeatedGrant(c int32, frame []byte) {
	b.word = b.unusedOwner(c, 8000)
	b.forged.Op, b.forged.Owner, b.forged.Lease = reference.OpGranted, b.word, b.p.Workload.LeaseMax
	b.writeFalse(c, frame)
}

// unusedOwner returns an owner that the client of connection c is likely to recognize as its own, but has not used: its
// first owner followed by the digits of n. The result is stored in b.word.
func (b *byzantine) unusedOwner(c int32, n uint64) []byte {
	b.word = b.word[:0]
	if first := b.clients.all[b.clients.dialers[c].client].firstOwner; first != 0 {
		b.word = append(b.word, b.owners.name(first)...)
	}
	b.word = strconv.AppendUint(b.word, n, 10)
	return b.word
}

func appendReply(dst []byte, r *reference.Frame) []byte {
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
