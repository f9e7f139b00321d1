package cluster

import (
	"math"
	"math/bits"

	"ticketing/client/wire"
	"ticketing/model/wire03"
	"ticketing/sim/choice"
)

// nearMiss precedes the reply with a frame that has one slightly altered field. The frame is a copy of the reply, an M
// or an L.
func (b *byzantine) nearMiss() {
	m := &b.forged
	switch variant := b.choose("byzantine.missed", 8); {
	case variant >= 6:
		b.word = b.appendNear(b.word[:0], []byte(b.anyAddr()))
		*m = wire.Message{Op: oneOf(b, "byzantine.op", wire.OpMoved, wire.OpNotice), Text: b.word}
	case variant >= 4 && b.hasToken():
		m.Token = b.nearNumber(m.Token)
	case variant >= 2 && b.hasOwner():
		m.Owner = b.nearNumber(m.Owner)
	default:
		b.word = b.appendNear(b.word[:0], m.Key)
		m.Key = b.word
	}
	b.prepend(b.seal(wire03.Append(b.out, m)))
}

// nearNumber draws a mutation of an owner or token: a neighbor, which often belongs to another request, or a number
// that a careless comparison or decoder takes for n.
func (b *byzantine) nearNumber(n uint64) uint64 {
	switch b.choose("byzantine.number", 6) {
	case 0:
		return n + 1
	case 1:
		return n - 1
	case 2:
		return bits.ReverseBytes64(n)
	case 3:
		return n ^ lineFeed<<56
	}
	return n ^ 1<<oneOf(b, "byzantine.bit", 1, 8, 16, 31, 32, 48, 63)
}

// appendNear appends a slight mutation of word: truncated, extended, rotated, or with one byte changed at a position
// where a careless comparison might stop.
func (b *byzantine) appendNear(dst, word []byte) []byte {
	last := len(word) - 1
	if last > 0 && b.chance("byzantine.cut", choice.ProbOne/8) {
		return append(dst, word[:1+b.choose("byzantine.cut-at", last)]...)
	}

	switch variant := b.choose("byzantine.near", 12); variant {
	case 0:
		return append(dst, word[:last]...)
	case 1:
		return append(dst, word[1:]...)
	case 2:
		return append(append(dst, word...), word[last])
	case 3:
		return append(append(dst, word[0]), word...)
	case 4:
		return append(append(dst, word[1:]...), word[0])
	case 5:
		return append(append(dst, word...), ":-./_,"[b.choose("byzantine.separator", 6)], '1')
	default:
		at := min([...]int{0, 7, 8, 63, 64, last}[variant-6], last)
		return append(append(append(dst, word[:at]...), word[at]^1), word[at+1:]...)
	}
}

// skipToken keeps the server from granting a forged token later (assumption a-final). It ignores very high tokens that
// are far ahead, where a collision is unlikely and skipping could overflow the counter.
func (b *byzantine) skipToken(token uint64) {
	s := &b.servers.server
	if token > s.Token && (token < 1<<62 || token-s.Token <= 1<<16 && token < math.MaxUint64-1<<16) {
		s.Token = token
	}
}

// longKey precedes the reply with a copy whose key is within one byte of the maximum length. The key may have half as
// many characters as bytes.
func (b *byzantine) longKey() {
	size := wire03.MaxKey - 1 + b.choose("byzantine.size", 3)
	b.word = append(b.word[:0], padding[:size%2]...)
	for pair := oneOf(b, "byzantine.letters", "xx", "é"); len(b.word) < size; {
		b.word = append(b.word, pair...)
	}
	b.forged.Key = b.word
	b.prepend(b.seal(wire03.Append(b.out, &b.forged)))
}
