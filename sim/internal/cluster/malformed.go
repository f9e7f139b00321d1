package cluster

import (
	"strings"

	"ticketing/client/wire"
	"ticketing/sim/choice"
	"ticketing/sim/internal/reference"
)

// unknownOp sends a frame with an op that does not exist, and then the reply.
func (b *byzantine) unknownOp(c int32, frame []byte) {
	b.write(c, append(append(append(b.out[:0], 'Z'), frame[1:]...), frame...))
}

func (b *byzantine) malformed(c int32, frame []byte) {
	bad := append(b.out[:0], frame[:len(frame)-1]...)
	switch b.choose(choice.Server, "byzantine.malformed", 4) {
	case 0:
		bad = append(bad, '\r')
	case 1:
		bad = append(bad, " 7"...)
	case 2:
		bad = append(bad, ' ')
	default:
		bad[0] += 'a' - 'A'
	}
	b.write(c, append(append(bad, '\n'), frame...))
}

// oversized sends a line that is one byte shorter than the limit, as long as it, or one byte longer, or as many bytes
// without a newline.
func (b *byzantine) oversized(c int32, frame []byte) {
	way := b.choose(choice.Server, "byzantine.size", 5)
	bad := pad(append(b.out[:0], "E long "...), reference.FrameMax-2+way%3)
	if way > 2 {
		b.write(c, append(bad, 'x'))
		return
	}
	b.write(c, append(append(bad, '\n'), frame...))
}

var padding = strings.Repeat("x", reference.FrameMax)

func pad(line []byte, size int) []byte { return append(line, padding[:size-len(line)]...) }

func (b *byzantine) truncated(c int32, frame []byte) {
	b.write(c, append(b.out[:0], frame[:1+b.choose(choice.Server, "byzantine.truncated", len(frame)-1)]...))
	b.servers.service.Close(c)
}

// errorFirst sends an E with a code of the protocol, or with almost one, and then the reply.
func (b *byzantine) errorFirst(c int32, frame []byte) {
	codes := [...]string{"internal", "no_leader", "not_active", "auth_failed", "NO_LEADER"}
	b.line = append(b.line[:0], codes[b.choose(choice.Server, "byzantine.code", len(codes))]...)
	b.word = append(b.word[:0], b.line...)
	if b.choose(choice.Server, "byzantine.near-code", 2) == 1 {
		b.word = b.appendNear(b.word[:0], b.line)
	}
	b.write(c, append(wire.AppendError(b.out[:0], b.word, ""), frame...))
}

func (b *byzantine) noticeFirst(c int32, frame []byte) {
	b.write(c, append(wire.AppendNotice(b.out[:0], b.anyAddr()), frame...))
}

// anyAddr is the address of any node.
func (b *byzantine) anyAddr() string {
	return b.addrs()[b.choose(choice.Server, "nemesis.named-leader", b.p.Nodes)]
}

// foreignLeader names a leader that must not become a hint, in L or in M, and then sends the reply.
func (b *byzantine) foreignLeader(c int32, frame []byte) {
	node := int(b.servers.service.Sessions[c].Node)
	own := b.addrs()[node] // an M or L that names its own connection is no hint
	addrs := [...]string{"evil:1", "N0:1", "n0:01", "n0:1.", "[n0]:1", own}
	addr := addrs[b.choose(choice.Server, "byzantine.foreign-leader", len(addrs))]
	out := b.out[:0]
	switch {
	case b.choose(choice.Server, "byzantine.op", 2) == 0:
		out = wire.AppendNotice(out, addr)
	case b.p.Nodes > 1 && addr == own: // a hint that the M must not change
		out = wire.AppendNotice(out, b.addrs()[(node+1)%b.p.Nodes])
		fallthrough
	default:
		out = wire.AppendMoved(out, addr)
	}
	b.write(c, append(out, frame...))
}

func (b *byzantine) oddLineFirst(c int32, frame []byte) {
	odd := oddLines[b.choose(choice.Server, "byzantine.odd-line", len(oddLines))]
	b.write(c, append(append(append(b.out[:0], odd...), '\n'), frame...))
}

// oddLines are lines that are almost a frame, or just one. The connection must end on which they arrive, except after
// L. They are written by hand, so that no codec decides what is a frame.
var oddLines = [...]string{
	// No frames: unknown or missing ops, missing, empty or additional fields, numbers out of bounds or in other
	// spellings, words that are too long or have other bytes.
	"", " ", "\r", "\x00", "~", "1", "@ a o", "[ a o", "AA a o 1 64", " T a o", "t a o", "l n0:1", "H 1 c", "Q",
	"Z n0:1", "A", "A ", "A a", "A a o", "A a o 1", "A a o 1 ", "A a o  64", "A  o 1 64", "A  a o 1 64",
	"A a  o 1 64", "A a o 1 64 ", "A a o 1 64 1", "A\ta o 1 64", "T", "T a", "T a ", "T a o 1", "B a", "B a o ",
	"R a", "R 1", "R a 1 1", "N a", "N a 1 ", "M", "M ", "M  n1:1", "M n1:1 ", "M n1:1 n0:1", "L", "L n1:1 x",
	"L n1:1\r", "E", "E ", "E no_leader ", "E  no_leader", "E no_leader\r", "E no_leader\tx", "E no_leader x\x1f",
	"E no_leader x\x7f", "E no_leader \x80", "E not_active \x00", "A a o 0 64", "A a o 01 64", "A a o +1 64",
	"A a o -1 64", "A a o 1x 64", "A a o x1 64", "A a o 1: 64", "A a o 1/ 64", "A a o 0x1 64",
	"A a o 18446744073709551616 64", "A a o 18446744073709551625 64", "A a o 20000000000000000000 64",
	"A a o 99999999999999999999 64", "A a o 184467440737095516151 64", "A a o 1 0", "A a o 1 064",
	"A a o 1 2147483648", "A a o 1 4294967297", "A a o 1 18446744073709551617", "R a 0", "R a 007",
	"R a 18446744073709551616", "N a 00", "N a 1.0", "A " + word(201) + " o 1 64", "T a " + word(201),
	"M " + word(256), "L " + word(256), "T a\x1f o", "T a\x7f o", "T a \x80", "T a o\x00", "T a o\r",
	"M \xc3\xa9:1",
	// Frames that no request matches, and frames that need no request.
	"A ! ~ 18446744073709551615 2147483647", "A " + word(200) + " " + word(200) + " 1 1", "A 1 1 10 20",
	"A a o 18446744073709551609 100", "T + -", "T a " + word(200), "B B B", "R a 18446744073709551615",
	"N 0 9999999999999999999", "M ~!", "M " + word(255), "L !~", "L " + word(255), "L L", "E no_leader   ",
	"E no_leader ~ two  words ! ", "E not_active no_leader", "E ~", "E no_leader_ x",
}

func word(n int) string { return strings.Repeat("~", n) }
