package cluster

import (
	"strings"

	"ticketing/client/wire"
	"ticketing/sim/internal/reference"
)

// unknownOp precedes the reply with a copy that has an undefined op.
func (b *byzantine) unknownOp() {
	b.prepend(append(append(b.out, 'Z'), b.frame[1:]...))
}

// malformed precedes the reply with a copy that has trailing bytes or a lower-case op.
func (b *byzantine) malformed() {
	bad := append(b.out, b.frame[:len(b.frame)-1]...)
	switch b.choose("byzantine.malformed", 4) {
	case 0:
		bad = append(bad, '\r')
	case 1:
		bad = append(bad, " 7"...)
	case 2:
		bad = append(bad, ' ')
	default:
		bad[0] += 'a' - 'A'
	}
	b.prepend(append(bad, '\n'))
}

// oversized sends a line whose length is within one byte of the frame limit. If the line is terminated, the reply
// follows.
func (b *byzantine) oversized() {
	variant := b.choose("byzantine.size", 5)
	bad := pad(append(b.out, "E long "...), reference.FrameMax-2+variant%3)
	if variant > 2 {
		b.write(append(bad, 'x'))
		return
	}
	b.prepend(append(bad, '\n'))
}

var padding = strings.Repeat("x", reference.FrameMax)

func pad(line []byte, size int) []byte { return append(line, padding[:size-len(line)]...) }

// truncated sends a strict prefix of the reply and closes the connection.
func (b *byzantine) truncated() {
	b.write(append(b.out, b.frame[:1+b.choose("byzantine.truncated", len(b.frame)-1)]...))
	b.servers.server.Close(b.conn)
}

// errorFirst precedes the reply with an E, whose code may be slightly misspelled.
func (b *byzantine) errorFirst() {
	code := oneOf(b, "byzantine.code", "internal", "no_leader", "not_active", "auth_failed", "NO_LEADER")
	b.line = append(b.line[:0], code...)
	b.word = append(b.word[:0], b.line...)
	if b.choose("byzantine.near-code", 2) == 1 {
		b.word = b.appendNear(b.word[:0], b.line)
	}
	b.prepend(wire.AppendError(b.out, b.word, ""))
}

// noticeFirst precedes the reply with an L that names an arbitrary node.
func (b *byzantine) noticeFirst() {
	b.prepend(wire.AppendNotice(b.out, b.anyAddr()))
}

// anyAddr draws the address of a node.
func (b *byzantine) anyAddr() string {
	return oneOf(b, "nemesis.named-leader", b.addrs()...)
}

// foreignLeader precedes the reply with an L or M whose address must not become the leader hint.
func (b *byzantine) foreignLeader() {
	node := int(b.servers.server.Sessions[b.conn].Node)
	own := b.addrs()[node] // a node that names itself gives no usable hint
	addr := oneOf(b, "byzantine.foreign-leader", "evil:1", "N0:1", "n0:01", "n0:1.", "[n0]:1", own)

	out := b.out
	switch {
	case b.choose("byzantine.op", 2) == 0:
		out = wire.AppendNotice(out, addr)
	case b.p.Nodes > 1 && addr == own: // first set a hint, which the M must not change
		out = wire.AppendNotice(out, b.addrs()[(node+1)%b.p.Nodes])
		fallthrough
	default:
		out = wire.AppendMoved(out, addr)
	}
	b.prepend(out)
}

// oddLineFirst precedes the reply with one of oddLines.
func (b *byzantine) oddLineFirst() {
	odd := oneOf(b, "byzantine.odd-line", oddLines[:]...)
	b.prepend(append(append(b.out, odd...), '\n'))
}

// oddLines lists edge cases on both sides of the grammar. Each must make the client close the connection, except a
// well-formed L. They are written by hand to be independent of any codec.
var oddLines = [...]string{
	// Malformed: an unknown or missing op; a missing, empty or extra field; a number that is out of range or not
	// canonical; a word that is too long or has a forbidden byte.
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
	// Well-formed: replies that match no request, and frames that need none.
	"A ! ~ 18446744073709551615 2147483647", "A " + word(200) + " " + word(200) + " 1 1", "A 1 1 10 20",
	"A a o 18446744073709551609 100", "T + -", "T a " + word(200), "B B B", "R a 18446744073709551615",
	"N 0 9999999999999999999", "M ~!", "M " + word(255), "L !~", "L " + word(255), "L L", "E no_leader   ",
	"E no_leader ~ two  words ! ", "E not_active no_leader", "E ~", "E no_leader_ x",
}

func word(n int) string { return strings.Repeat("~", n) }
