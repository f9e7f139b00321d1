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
		e.Owner = b.ownerOf(r.Owner)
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
	b.word = b.appendOther(b.word[:0], b.ownerOf(b.honest.Owner))
	b.forged.Owner = b.word
	b.writeFalse(c, nil)
}

// appendOther appends an owner that is not o: another number, another client, or o spelled in another way.
func (b *byzantine) appendOther(dst []byte, o trace.Owner) []byte {
	client := max(0, o.Client)
	same, prefix, number := o, b.owners.Of(client, b.lives[client]), b.owners.First+o.Number()
	switch b.choose(choice.Server, "byzantine.owner", 13) {
	case 0:
		o.N++
	case 1:
		o.N = max(1, o.N-1)
	case 2:
		o.N += 1000
	case 3:
		o = trace.Owner{Client: trace.None}
	case 4:
		return strconv.AppendUint(append(append(dst, b.owners.Of((o.Client+1)%MaxClients, 0)...), '-'), number, 10)
	case 5:
		return b.owners.Append(append(dst, 'x'), o)
	case 6:
		return strconv.AppendUint(append(append(dst, prefix...), "-0"...), number, 10)
	case 7:
		return strconv.AppendUint(append(append(dst, prefix...), '.'), number, 10)
	case 8:
		return strconv.AppendUint(dst, number, 10)
	case 9:
		return append(dst, prefix...)
	case 10:
		return append(append(dst, prefix...), '-')
	case 11: // the same number in 64 bits
		return strconv.AppendUint(append(append(dst, prefix...), "-184467440737095"...), 51616+o.Number(), 10)
	default:
		return strconv.AppendUint(append(append(dst, prefix...), "-000000000000000000000000"...), number, 10)
	}
	if o == same {
		o.N += 2
	}
	return b.owners.Append(dst, o)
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
	b.word = b.owners.Append(append(b.word[:0], key...), owner)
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
	b.word = b.owners.Append(b.word[:0], b.newOwner(c, 8000))
	b.forged.Op, b.forged.Owner, b.forged.Lease = reference.OpGranted, b.word, b.p.Workload.LeaseMax
	b.writeFalse(c, frame)
}

// newOwner is an owner with the prefix of the client of connection c and a number that it does not reach.
func (b *byzantine) newOwner(c int32, n uint64) trace.Owner {
	client := b.clients.dialers[c].client
	return trace.OwnerOf(client, b.lives[client], n)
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
