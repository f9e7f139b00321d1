package cluster

import (
	"slices"
	"strings"

	"ticketing/client/wire"
	"ticketing/model/wire03"
	"ticketing/sim/engine/choice"
)

// This file implements Byzantine replies for wire 0.3 that test how a client handles malformed frames, errors and bad
// leader addresses. During tampering, b.frame and b.honest hold the correct reply in encoded and parsed form, and
// b.forged starts as a copy of b.honest. We build the output by appending to the empty buffer b.out.

// lineFeed terminates a wire 0.3 frame. It can also appear in a binary field, where a naive parser mistakes it for the
// terminator.
const lineFeed = 0x0A

// padding supplies the bytes for a long key, address or nonce.
var padding = strings.Repeat("x", wire03.MaxFrame)

// appendText appends a text-only frame: a redirect or leader notice with an address, or an error with a code.
func appendText(dst []byte, op wire.Op, text string) []byte {
	return wire03.Append(dst, &wire.Message{Op: op, Text: []byte(text)})
}

func appendKeepAlive(dst []byte) []byte {
	return wire03.Append(dst, &wire.Message{Op: wire.OpKeepAlive})
}

// taintAndComplete prepares corrupted output for sending and returns the result. It overwrites b.forged.
//
// The output may still contain replies that a correct client would believe. We report them and the honest reply to the
// checkers, so that the client is not blamed.
//
// If the output ends mid-frame, we append keep-alives until the frame is complete or invalid. Otherwise the node's next
// write could complete the frame and create an unreported forgery.
func (b *byzantine) taintAndComplete(out []byte) []byte {
	for at := 0; at < len(out); {
		n, err := wire03.ParseReply(out[at:], &b.forged)
		switch {
		case err != nil: // A client stops reading at an invalid frame, so the remaining bytes cannot mislead it.
			return out
		case n == 0: // The frame is incomplete.
			out = appendKeepAlive(out)
		case len(b.forged.Key) > 0: // Only a frame with a key can mislead the client about a lock.
			b.taint(&b.honest, &b.forged)
		}
		at += n
	}
	return out
}

// unknownOp precedes the reply with a copy whose opcode has its case flipped, has its high bit set, or is zeroed.
func (b *byzantine) unknownOp() {
	bad := append(b.out, b.frame...)
	bad[0] ^= b.oneOf("byzantine.op", 0x20, 0x80, bad[0])
	b.writeBeforeHonest(b.taintAndComplete(bad))
}

// malformed precedes the reply with a copy that has an invalid key suffix or grants token 0.
func (b *byzantine) malformed() {
	if b.honest.Op == wire.OpGranted && b.choose("byzantine.zero-token", 4) == 3 {
		b.forged.Token = 0
		b.writeBeforeHonest(wire03.Append(b.out, &b.forged))
		return
	}

	b.field = append(append(b.field[:0], b.honest.Key...), b.oneOf("byzantine.malformed", "\r", " 7", " ", "\xc3")...)
	b.forged.Key = b.field
	b.writeBeforeHonest(b.taintAndComplete(wire03.Append(b.out, &b.forged)))
}

// corrupt sends the reply with one byte changed, removed or inserted. The result often parses as a different reply.
func (b *byzantine) corrupt() {
	bad := append(b.out, b.frame...)
	at := b.choose("byzantine.position", len(bad))
	const flipBit, breakLine, dropByte = 0, 1, 2
	switch b.choose("byzantine.corrupt", 4) {
	case flipBit:
		bad[at] ^= 1 << b.choose("byzantine.bit", 8)
	case breakLine:
		bad[at] = lineFeed
	case dropByte:
		bad = slices.Delete(bad, at, at+1)
	default:
		bad = slices.Insert(bad, at, bad[at])
	}
	b.write(b.taintAndComplete(bad))
}

// oversized tests the frame size limit by sending a very long leader notice or redirect. There are two cases:
//
//   - Usually the length is within one byte of the limit, and the honest reply follows. The client will act on that
//     reply only if it got past the long frame.
//   - Sometimes the node stops sending at the limit, before the frame is complete. The client must reject the frame
//     without waiting for its terminator.
func (b *byzantine) oversized() {
	excess := b.oneOf("byzantine.size", -1, 0, 1, 2)
	op := b.oneOf("byzantine.op", wire.OpNotice, wire.OpMoved)
	out := appendText(b.out, op, padding[:wire03.MaxAddr+excess])
	if excess == 2 {
		b.write(out[:wire03.MaxFrame])
		return
	}
	b.writeBeforeHonest(out)
}

// truncated sends a strict prefix of the reply and closes the connection.
func (b *byzantine) truncated() {
	b.write(append(b.out, b.frame[:1+b.choose("byzantine.truncated", len(b.frame)-1)]...))
	b.servers.server.Close(b.conn)
}

// withError sends an error frame in the same write as the reply. The client must use the reply only if it comes first.
// Half the time the error code is slightly misspelled, and the client must not mistake it for the real code.
func (b *byzantine) withError() {
	code := b.oneOf("byzantine.code", "internal", "no_leader", "not_active", "auth_failed", "NO_LEADER")
	b.field = append(b.field[:0], code...)
	if b.choose("byzantine.near-code", 2) == 1 {
		b.field = b.appendNear(b.field[:0], []byte(code))
	}
	m := wire.Message{Op: wire.OpError, Text: b.field}
	if b.chance("byzantine.reply-first", choice.ProbOne/3) {
		b.write(wire03.Append(append(b.out, b.frame...), &m))
	} else {
		b.writeBeforeHonest(wire03.Append(b.out, &m))
	}
}

// noticeFirst precedes the reply with a leader notice that names an arbitrary node.
func (b *byzantine) noticeFirst() {
	b.writeBeforeHonest(appendText(b.out, wire.OpNotice, b.anyAddr()))
}

// anyAddr returns a random node's address.
func (b *byzantine) anyAddr() string {
	return b.oneOf("nemesis.named-leader", b.advertisedAddrs()...)
}

// foreignLeader precedes the reply with a leader notice or redirect that contains an address the client must not
// follow. It uses an unknown address, a lookalike of a configured address, or the sender's own address.
func (b *byzantine) foreignLeader() {
	node := int(b.servers.server.Sessions[b.conn].Node)
	addrs := b.advertisedAddrs()
	own, next, third := addrs[node], addrs[(node+1)%b.p.Nodes], addrs[(node+2)%b.p.Nodes]
	addr := b.oneOf("byzantine.foreign-leader",
		[]byte("evil:1"), b.capitalize(third), []byte("n0:01"), []byte("n0:1."), []byte("[n0]:1"), []byte(own))

	out := b.out
	op := b.oneOf("byzantine.op", wire.OpNotice, wire.OpMoved)
	hintFirst := op == wire.OpMoved && string(addr) == own || b.chance("byzantine.hint-first", 7*choice.ProbOne/8)
	if hintFirst && b.p.Nodes > 1 {
		// Send a usable leader hint first, to test that a bad address does not overwrite it. Without a hint the client
		// may dial any node, so nothing would show that it mistook the address for one of them.
		out = appendText(out, wire.OpNotice, next)
	}
	b.writeBeforeHonest(wire03.Append(out, &wire.Message{Op: op, Text: addr}))
}

// capitalize returns addr with a capital first letter, or another capitalized address if addr does not start with a
// lower-case letter. It overwrites b.field.
func (b *byzantine) capitalize(addr string) []byte {
	if addr[0] < 'a' || addr[0] > 'z' { // An IP address, for example, has no first letter to capitalize.
		addr = "n0:1"
	}
	b.field = append(b.field[:0], addr...)
	b.field[0] -= 'a' - 'A'
	return b.field
}

// oddFrameFirst precedes the reply with one of oddFrames.
func (b *byzantine) oddFrameFirst() {
	odd := b.oneOf("byzantine.odd-frame", oddFrames...)
	b.writeBeforeHonest(b.taintAndComplete(wire03.Append(b.out, &odd)))
}

// oddFrames lists wire format edge cases, both valid and invalid.
var oddFrames = slices.Concat(invalidFrames, validFrames)

// invalidFrames lists frames that a client must reject.
var invalidFrames = messages(
	"challenge again", "granted a, token 0", "granted , token 1", "timed-out", "busy", "released", "not-found",
	`timed-out \x20a`, `busy a\rb`, `released \x80`, `not-found \xc0\xaf`, `timed-out \xed\xa0\x80`,
	"moved", "notice", "error", `moved n1:1\xff`, `notice n1:1\xc3`, `error no_leader\x80`,
)

// validFrames lists unusual frames that a client must be able to parse. Some are replies that are unlikely to match any
// request, and the rest are redirects, notices and errors with odd text. The owner 0x0A0A0A0A0A0A0A0A is chosen because
// each of its bytes looks like the line feed that ends a frame.
var validFrames = messages(
	"granted ~, token 0xFFFFFFFFFFFFFFFF, owner 0xFFFFFFFFFFFFFFFF", "granted ~, token 1, owner 0",
	"timed-out ~, owner 0x0A0A0A0A0A0A0A0A", `busy \x00`, `timed-out \t\u2028`, "released ~, token 0",
	"not-found leader check", "released leader check", "timed-out leader check",
	`moved \x20n1:1`, `moved n1:1\r`, `notice n1:1\r`, "notice n1:1 x", "notice é:1",
	`error \x20no_leader`, `error no_leader\r`, "error no_leader x", `error not_active\x00`,
)

// messages parses each string with wire.ParseText. The inputs are constants, so it panics on error.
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
