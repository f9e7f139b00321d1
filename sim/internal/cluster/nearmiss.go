package cluster

import (
	"math"
	"math/bits"

	"ticketing/client/wire"
	"ticketing/model/wire03"
	"ticketing/sim/engine/choice"
)

// A near miss is a frame that is almost right. It catches a client whose comparison or decoder is careless, for example
// one that compares only the first 8 bytes of a key, or only 32 bits of an owner.

// nearMiss precedes the honest reply with a frame that has one slightly altered field. That is an M or an L with an
// altered address, or a copy of the reply with an altered token, owner or key.
func (b *byzantine) nearMiss() {
	// Each of the four fields gets a quarter of the draws. If the reply lacks a field, the next case takes its share.
	m := &b.forged
	switch drawn := b.choose("byzantine.missed", 8); {
	case drawn >= 6:
		b.field = b.appendNear(b.field[:0], []byte(b.anyAddr()))
		*m = wire.Message{Op: oneOf(b, "byzantine.op", wire.OpMoved, wire.OpNotice), Text: b.field}
	case drawn >= 4 && b.hasToken():
		m.Token = b.nearNumber(m.Token)
	case drawn >= 2 && b.hasOwner():
		m.Owner = b.nearNumber(m.Owner)
	default:
		b.field = b.appendNear(b.field[:0], m.Key)
		m.Key = b.field
	}
	b.writeBeforeHonest(b.taintAndComplete(wire03.Append(b.out, m)))
}

// nearNumber draws a number that resembles the owner or token n. It is either a neighbor, which often belongs to
// another request, or a number that a careless comparison or decoder takes for n.
func (b *byzantine) nearNumber(n uint64) uint64 {
	switch b.choose("byzantine.number", 6) {
	case 0:
		return n + 1
	case 1:
		return n - 1
	case 2: // This is n in the wrong byte order.
		return bits.ReverseBytes64(n)
	case 3: // The highest byte is usually 0, so this puts a line feed at the start of the field on the wire.
		return n ^ lineFeed<<56
	}
	// One bit is flipped, mostly at the edge of a narrower integer type.
	return n ^ 1<<oneOf(b, "byzantine.bit", 1, 8, 16, 31, 32, 48, 63)
}

// appendNear appends a slight mutation of word, which must not be empty. It is shortened, extended or rotated, or has
// one byte changed at a position where a careless comparison might stop. The comments show what becomes of "abc".
func (b *byzantine) appendNear(dst, word []byte) []byte {
	last := len(word) - 1
	if last > 0 && b.chance("byzantine.cut", choice.ProbOne/8) { // "a" or "ab"
		return append(dst, word[:1+b.choose("byzantine.cut-at", last)]...)
	}

	switch drawn := b.choose("byzantine.near", 12); drawn {
	case 0: // "ab"
		return append(dst, word[:last]...)
	case 1: // "bc"
		return append(dst, word[1:]...)
	case 2: // "abcc"
		return append(append(dst, word...), word[last])
	case 3: // "aabc"
		return append(append(dst, word[0]), word...)
	case 4: // "bca"
		return append(append(dst, word[1:]...), word[0])
	case 5: // "abc:1", or the same with another separator
		return append(append(dst, word...), ":-./_,"[b.choose("byzantine.separator", 6)], '1')
	default: // "abb", for example
		positions := [...]int{0, 7, 8, 63, 64, last}
		at := min(positions[drawn-6], last)
		dst = append(dst, word[:at]...)
		dst = append(dst, word[at]^1)
		return append(dst, word[at+1:]...)
	}
}

// skipToken advances the server's counter to a forged token, so that the server does not grant that token later.
// Otherwise a client could release the forged grant, get the reply N, and then see the token held after all, which
// would break the assumption that an N is final (a-final).
//
// A very high token is skipped only if it is close ahead and leaves room for more grants. To skip any other could
// overflow the counter, and a run is unlikely to reach it anyway.
func (b *byzantine) skipToken(token uint64) {
	const (
		veryHigh = 1 << 62
		margin   = 1 << 16
	)
	s := &b.servers.server
	if token <= s.Token {
		return
	}

	closeAhead := token-s.Token <= margin
	leavesRoom := token < math.MaxUint64-margin
	if token < veryHigh || closeAhead && leavesRoom {
		s.Token = token
	}
}

// longKey precedes the honest reply with a copy whose key has the maximum length, or one byte less or more. The key may
// consist of characters that take two bytes in UTF-8, which catches a client that counts characters instead of bytes.
func (b *byzantine) longKey() {
	size := wire03.MaxKey - 1 + b.choose("byzantine.size", 3)
	twoBytes := oneOf(b, "byzantine.letters", "xx", "é")

	b.field = b.field[:0]
	if size%2 == 1 {
		b.field = append(b.field, 'x')
	}
	for len(b.field) < size {
		b.field = append(b.field, twoBytes...)
	}
	b.forged.Key = b.field
	b.writeBeforeHonest(b.taintAndComplete(wire03.Append(b.out, &b.forged)))
}
