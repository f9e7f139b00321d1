package cluster

import (
	"bytes"

	"ticketing/client/wire"
	"ticketing/sim/choice"
	"ticketing/sim/internal/reference"
)

// nearMisses is how many of byzantineReplies, the last ones, need ByzantineParams.NearMisses.
const nearMisses = 2

// nearMiss sends the reply with a change in one of its fields, or an M or L with such a change, and then the reply.
func (b *byzantine) nearMiss(c int32, frame []byte) {
	b.line = append(b.line[:0], frame...)
	line := b.line
	switch way := b.choose(choice.Server, "byzantine.missed", 8); {
	case way == 5 && b.honest.Token != 0: // equal in the low 32 bits
		b.forged.Token += 1 << 32
		b.skip(b.forged.Token)
		b.writeFalse(c, frame)
		return
	case way == 6:
		line = wire.AppendMoved(line[:0], b.anyAddr())
	case way == 7:
		line = wire.AppendNotice(line[:0], b.anyAddr())
	}
	start := 0
	for range 1 + b.choose(choice.Server, "byzantine.field", bytes.Count(line, []byte{' '})) {
		start += 1 + bytes.IndexByte(line[start:], ' ')
	}
	end := start + bytes.IndexAny(line[start:], " \n")
	b.word = append(b.appendNear(b.word[:0], line[start:end]), line[end:]...)
	b.line = append(line[:start], b.word...)
	if b.forged.ReadReply(b.line) && b.forged.Key != nil {
		b.skip(b.forged.Token)
		b.taint(c, &b.honest)
		b.taint(c, &b.forged)
	}
	b.write(c, append(append(b.out[:0], b.line...), frame...))
}

// appendNear appends a word that is almost this one: with another byte where a careless comparison may have stopped,
// with a byte less or more, with the first one at the end, cut anywhere, or with a second part.
func (b *byzantine) appendNear(dst, word []byte) []byte {
	last := len(word) - 1
	if cut := b.choose(choice.Server, "byzantine.cut", 8*len(word)); cut > 7*len(word) {
		return append(dst, word[:cut-7*len(word)]...)
	}
	switch way := b.choose(choice.Server, "byzantine.near", 12); way {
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
		return append(append(dst, word...), ":-./_,"[b.choose(choice.Server, "byzantine.separator", 6)], '1')
	default:
		at := min([...]int{0, 7, 8, 63, 64, last}[way-6], last)
		dst = append(dst, word...)
		other := &dst[len(dst)-len(word)+at]
		if *other ^= 1; *other <= ' ' || *other > '~' {
			*other = '1'
		}
		return dst
	}
}

// skip makes the service leave out a token that was forged: no client may get it later (a-final). High tokens are too
// far apart to meet.
func (b *byzantine) skip(token uint64) {
	if s := &b.servers.service; token < 1<<62 {
		s.Token = max(s.Token, token)
	}
}

// longError sends an E of about the greatest length, and then the reply. What the client does shows whether it read it.
func (b *byzantine) longError(c int32, frame []byte) {
	codes := [...]string{wire.CodeNoLeader, wire.CodeNotActive, wire.CodeAuthFailed}
	line := append(b.out[:0], "E "+codes[b.choose(choice.Server, "byzantine.code", len(codes))]+" "...)
	size := reference.FrameMax - 8 + b.choose(choice.Server, "byzantine.size", 16)
	b.write(c, append(append(pad(line, size-1), '\n'), frame...))
}
