package forger

import (
	"math/bits"

	"ticketing/client/wire"
	"ticketing/model/wire03"
	"ticketing/sim/engine/choice"
)

// A near miss is a frame that is almost correct. It catches sloppy comparison or decoding, such as comparing only the
// first 8 bytes of a key or only 32 bits of an owner.

// nearMiss precedes the honest reply with a frame in which one field is slightly wrong. Usually this is a copy of the
// reply with an altered token, owner or key. Sometimes it is a redirect or leader notice with an altered address.
func (f *Forger) nearMiss() {
	// The four fields are equally likely. If the reply lacks the chosen field, use the next case.
	m := &f.forged
	switch drawn := f.env.Choose("byzantine.missed", 8); {
	case drawn >= 6:
		f.field = f.appendNear(f.field[:0], []byte(f.anyAddr()))
		*m = wire.Message{Op: f.oneOf("byzantine.op", wire.OpMoved, wire.OpNotice), Text: f.field}
	case drawn >= 4 && f.hasToken():
		m.Token = f.nearNumber(m.Token)
	case drawn >= 2 && f.hasOwner():
		m.Owner = f.nearNumber(m.Owner)
	default:
		f.field = f.appendNear(f.field[:0], m.Key)
		m.Key = f.field
	}
	f.writeBeforeHonest(f.taintAndComplete(wire03.Append(f.out, m)))
}

// nearNumber returns a random number that is easily confused with the owner or token n. Sometimes it returns n+1 or
// n-1, which often belongs to another request. Otherwise it returns a value that a client could mistake for n by
// ignoring some bits or using the wrong byte order.
func (f *Forger) nearNumber(n uint64) uint64 {
	switch f.env.Choose("byzantine.number", 6) {
	case 0:
		return n + 1
	case 1:
		return n - 1
	case 2: // wrong byte order
		return bits.ReverseBytes64(n)
	case 3:
		// Turn the field's first byte, usually 0, into a line feed, which a careless parser takes for the end of the
		// frame.
		return n ^ lineFeed<<56
	}
	// Flip one bit, usually at the boundary of a narrower integer type.
	return n ^ 1<<f.oneOf("byzantine.bit", 1, 8, 16, 31, 32, 48, 63)
}

// appendNear appends a slightly altered copy of word to dst. It may shorten, extend or rotate the word, or change a
// single byte to catch clients that compare only part of it. The word must not be empty. The comments below show the
// results for "abc".
func (f *Forger) appendNear(dst, word []byte) []byte {
	last := len(word) - 1
	if last > 0 && f.env.Chance("byzantine.cut", choice.ProbOne/8) { // "a" or "ab"
		return append(dst, word[:1+f.env.Choose("byzantine.cut-at", last)]...)
	}

	switch drawn := f.env.Choose("byzantine.near", 12); drawn {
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
		return append(append(dst, word...), ":-./_,"[f.env.Choose("byzantine.separator", 6)], '1')
	default: // "abb", for example
		positions := [...]int{0, 7, 8, 63, 64, last}
		at := min(positions[drawn-6], last)
		dst = append(dst, word[:at]...)
		dst = append(dst, word[at]^1)
		return append(dst, word[at+1:]...)
	}
}

// longKey precedes the honest reply with a copy whose key length is within one byte of the limit. The key usually
// has two-byte UTF-8 characters, which also catch clients that count characters instead of bytes.
func (f *Forger) longKey() {
	size := wire03.MaxKey - 1 + f.env.Choose("byzantine.size", 3)
	twoBytes := "xx"
	if f.env.Chance("byzantine.letters", 7*choice.ProbOne/8) {
		twoBytes = "é"
	}

	f.field = f.field[:0]
	if size%2 == 1 {
		f.field = append(f.field, 'x')
	}
	for len(f.field) < size {
		f.field = append(f.field, twoBytes...)
	}
	f.forged.Key = f.field
	f.writeBeforeHonest(f.taintAndComplete(wire03.Append(f.out, &f.forged)))
}
