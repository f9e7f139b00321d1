package cluster

import (
	"slices"
	"strings"

	"ticketing/client/wire"
	"ticketing/model/wire03"
)

// lineFeed is the byte that tempts a careless parser to end a frame.
const lineFeed = 0x0A

var padding = strings.Repeat("x", wire03.MaxFrame)

// appendText appends an M, L or E.
func appendText(dst []byte, op wire.Op, text string) []byte {
	return wire03.Append(dst, &wire.Message{Op: op, Text: []byte(text)})
}

func appendKeepAlive(dst []byte) []byte {
	return wire03.Append(dst, &wire.Message{Op: wire.OpKeepAlive})
}

// seal prepares arbitrary bytes for sending. It taints every reply that a client can parse from them. If they end
// inside a frame, it completes that with keep-alives, so that it cannot swallow later frames and become a forgery that
// the checkers do not know of.
func (b *byzantine) seal(out []byte) []byte {
	for at := 0; at < len(out); {
		n, err := wire03.ParseReply(out[at:], &b.forged)
		switch {
		case err != nil:
			return out
		case n == 0:
			out = appendKeepAlive(out)
		case len(b.forged.Key) > 0:
			b.taint(&b.honest, &b.forged)
		}
		at += n
	}
	return out
}

// unknownOp precedes the reply with a copy whose first byte has the other case, its high bit set, or is zero.
func (b *byzantine) unknownOp() {
	bad := append(b.out, b.frame...)
	bad[0] ^= oneOf(b, "byzantine.op", 0x20, 0x80, bad[0])
	b.prepend(b.seal(bad))
}

// malformed precedes the reply with a copy whose key has an invalid suffix, or that grants token 0.
func (b *byzantine) malformed() {
	if b.honest.Op == wire.OpGranted && b.choose("byzantine.zero-token", 4) == 3 {
		b.forged.Token = 0
		b.prepend(wire03.Append(b.out, &b.forged))
		return
	}

	b.word = append(append(b.word[:0], b.honest.Key...), oneOf(b, "byzantine.malformed", "\r", " 7", " ", "\xc3")...)
	b.forged.Key = b.word
	b.prepend(b.seal(wire03.Append(b.out, &b.forged)))
}

// corrupt sends the reply with one byte changed, removed or inserted. The result often parses, as another reply.
func (b *byzantine) corrupt() {
	bad := append(b.out, b.frame...)
	at := b.choose("byzantine.position", len(bad))
	switch b.choose("byzantine.corrupt", 4) {
	case 0:
		bad[at] ^= 1 << b.choose("byzantine.bit", 8)
	case 1:
		bad[at] = lineFeed
	case 2:
		bad = slices.Delete(bad, at, at+1)
	default:
		bad = slices.Insert(bad, at, bad[at])
	}
	b.write(b.seal(bad))
}

// oversized sends an L or M whose length is within one byte of the limit, and then the reply. The client's reaction
// shows whether it accepted the frame. The longest variant may instead lack its end, for which no client must wait.
func (b *byzantine) oversized() {
	variant := b.choose("byzantine.size", 4)
	op := oneOf(b, "byzantine.op", wire.OpNotice, wire.OpMoved)
	out := appendText(b.out, op, padding[:wire03.MaxAddr-1+variant])
	if variant == 3 {
		b.write(out[:wire03.MaxFrame])
		return
	}
	b.prepend(out)
}

// truncated sends a strict prefix of the reply and closes the connection.
func (b *byzantine) truncated() {
	b.write(append(b.out, b.frame[:1+b.choose("byzantine.truncated", len(b.frame)-1)]...))
	b.servers.server.Close(b.conn)
}

// errorFirst precedes the reply with an E, whose code may be slightly misspelled.
func (b *byzantine) errorFirst() {
	code := oneOf(b, "byzantine.code", "internal", "no_leader", "not_active", "auth_failed", "NO_LEADER")
	b.word = append(b.word[:0], code...)
	if b.choose("byzantine.near-code", 2) == 1 {
		b.word = b.appendNear(b.word[:0], []byte(code))
	}
	b.prepend(wire03.Append(b.out, &wire.Message{Op: wire.OpError, Text: b.word}))
}

// noticeFirst precedes the reply with an L that names an arbitrary node.
func (b *byzantine) noticeFirst() {
	b.prepend(appendText(b.out, wire.OpNotice, b.anyAddr()))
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
		out = appendText(out, wire.OpNotice, addr)
	case b.p.Nodes > 1 && addr == own: // first set a hint, which the M must not change
		out = appendText(out, wire.OpNotice, b.addrs()[(node+1)%b.p.Nodes])
		fallthrough
	default:
		out = appendText(out, wire.OpMoved, addr)
	}
	b.prepend(out)
}

// oddFrameFirst precedes the reply with one of oddFrames.
func (b *byzantine) oddFrameFirst() {
	odd := oneOf(b, "byzantine.odd-frame", oddFrames...)
	b.prepend(b.seal(wire03.Append(b.out, &odd)))
}

// oddFrames lists edge cases on both sides of the wire format.
var oddFrames = slices.Concat(invalidFrames, validFrames)

var invalidFrames = messages(
	"challenge again", "granted a, token 0", "granted , token 1", "timed-out", "busy", "released", "not-found",
	`timed-out \x20a`, `busy a\rb`, `released \x80`, `not-found \xc0\xaf`, `timed-out \xed\xa0\x80`,
	"moved", "notice", "error", `moved n1:1\xff`, `notice n1:1\xc3`, `error no_leader\x80`,
)

// validFrames has replies that rarely match a request, and frames that need none. Every byte of 0x0A0A0A0A0A0A0A0A is a
// line feed.
var validFrames = messages(
	"granted ~, token 0xFFFFFFFFFFFFFFFF, owner 0xFFFFFFFFFFFFFFFF", "granted ~, token 1, owner 0",
	"timed-out ~, owner 0x0A0A0A0A0A0A0A0A", `busy \x00`, `timed-out \t\u2028`, "released ~, token 0",
	"not-found leader check", "released leader check", "timed-out leader check",
	`moved \x20n1:1`, `moved n1:1\r`, `notice n1:1\r`, "notice n1:1 x", "notice é:1",
	`error \x20no_leader`, `error no_leader\r`, "error no_leader x", `error not_active\x00`,
)

// messages parses constant texts with wire.ParseText.
func messages(texts ...string) []wire.Message {
	var all []wire.Message
	for _, text := range texts {
		m, err := wire.ParseText(text)
		if err != nil {
			panic(err)
		}
		all = append(all, m)
	}
	return all
}
