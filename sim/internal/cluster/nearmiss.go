package cluster

import (
	"bytes"

	"ticketing/client/wire"
	"ticketing/sim/internal/reference"
)

// nearMiss precedes the reply with a frame that has one slightly altered field. The frame is a copy of the reply, an M
// or an L.
func (b *byzantine) nearMiss() {
	b.line = append(b.line[:0], b.frame...)
	line := b.line
	switch variant := b.choose("byzantine.missed", 8); {
	case variant == 5 && b.honest.Token != 0: // equal in the low 32 bits
		b.forged.Token += 1 << 32
		b.skipToken(b.forged.Token)
		b.writeForged(b.frame)
		return
	case variant == 6:
		line = wire.AppendMoved(line[:0], b.anyAddr())
	case variant == 7:
		line = wire.AppendNotice(line[:0], b.anyAddr())
	}

	start := 0
	for range 1 + b.choose("byzantine.field", bytes.Count(line, []byte{' '})) {
		start += 1 + bytes.IndexByte(line[start:], ' ')
	}
	end := start + bytes.IndexAny(line[start:], " \n")
	b.word = append(b.appendNear(b.word[:0], line[start:end]), line[end:]...)
	b.line = append(line[:start], b.word...)

	if b.forged.ReadReply(b.line) && b.forged.Key != nil {
		b.skipToken(b.forged.Token)
		b.taint(&b.honest, &b.forged)
	}
	b.prepend(append(b.out, b.line...))
}

// appendNear appends a slight mutation of word: truncated, extended, rotated, or with one byte changed at a position
// where a careless comparison might stop.
func (b *byzantine) appendNear(dst, word []byte) []byte {
	last := len(word) - 1
	if cut := b.choose("byzantine.cut", 8*len(word)); cut > 7*len(word) {
		return append(dst, word[:cut-7*len(word)]...)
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
		return appendWithByte(dst, word, at, word[at]^1)
	}
}

// skipToken keeps the server from granting a forged token later (assumption a-final). It ignores very high tokens,
// where collisions are unlikely and skipping could overflow the counter.
func (b *byzantine) skipToken(token uint64) {
	if s := &b.servers.server; token < 1<<62 {
		s.Token = max(s.Token, token)
	}
}

// longError precedes the reply with an E whose length is near the frame limit. The client's reaction to the code shows
// whether it accepted the frame.
func (b *byzantine) longError() {
	code := oneOf(b, "byzantine.code", wire.CodeNoLeader, wire.CodeNotActive, wire.CodeAuthFailed)
	line := append(b.out, "E "+code+" "...)
	size := reference.FrameMax - 8 + b.choose("byzantine.size", 16)
	b.prepend(append(pad(line, size-1), '\n'))
}
