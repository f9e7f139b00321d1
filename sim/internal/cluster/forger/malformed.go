package forger

import (
	"slices"
	"strings"

	"ticketing/client/wire"
	"ticketing/model/wire03"
	"ticketing/sim/engine/choice"
)

// This file implements Byzantine replies for wire 0.3 that test how a client handles malformed frames, errors and bad
// leader addresses. During tampering, f.frame and f.honest hold the correct reply in encoded and parsed form, and
// f.forged starts as a copy of f.honest. We build the output by appending to the empty buffer f.out.

// lineFeed terminates a wire 0.3 frame. It can also appear in a binary field, where a naive parser mistakes it for the
// terminator.
const lineFeed = 0x0A

// padding supplies the bytes for a long address.
var padding = strings.Repeat("x", wire03.MaxFrame)

// appendText appends a text-only frame: a redirect or leader notice with an address, or an error with a code.
func appendText(dst []byte, op wire.Op, text string) []byte {
	return wire03.Append(dst, &wire.Message{Op: op, Text: []byte(text)})
}

// taintAndComplete prepares corrupted output for sending and returns the result. It overwrites f.forged.
//
// The output may still contain replies that a correct client would believe. We report them and the honest reply to the
// checkers, so that the client is not blamed.
//
// If the output ends mid-frame, we append keep-alives until the frame is complete or invalid. Otherwise the node's next
// write could complete the frame and create an unreported forgery.
func (f *Forger) taintAndComplete(out []byte) []byte {
	for at := 0; at < len(out); {
		n, err := wire03.ParseReply(out[at:], &f.forged)
		switch {
		case err != nil: // A client stops reading at an invalid frame, so the remaining bytes cannot mislead it.
			return out
		case n == 0: // The frame is incomplete.
			out = wire03.Append(out, &wire.Message{Op: wire.OpKeepAlive})
		case len(f.forged.Key) > 0: // Only a frame with a key can mislead the client about a lock.
			f.taint(&f.honest, &f.forged)
		}
		at += n
	}
	return out
}

// unknownOp precedes the reply with a copy whose opcode has its case flipped, has its high bit set, or is zeroed.
func (f *Forger) unknownOp() {
	bad := append(f.out, f.frame...)
	bad[0] ^= f.oneOf("byzantine.op", 0x20, 0x80, bad[0])
	f.writeBeforeHonest(f.taintAndComplete(bad))
}

// malformed precedes the reply with a copy that has an invalid key suffix or grants token 0.
func (f *Forger) malformed() {
	if f.honest.Op == wire.OpGranted && f.env.Choose("byzantine.zero-token", 4) == 3 {
		f.forged.Token = 0
		f.writeBeforeHonest(wire03.Append(f.out, &f.forged))
		return
	}

	f.field = append(append(f.field[:0], f.honest.Key...), f.oneOf("byzantine.malformed", "\r", " 7", " ", "\xc3")...)
	f.forged.Key = f.field
	f.writeBeforeHonest(f.taintAndComplete(wire03.Append(f.out, &f.forged)))
}

// corrupt sends the reply with one byte changed, removed or inserted. The result often parses as a different reply.
func (f *Forger) corrupt() {
	bad := append(f.out, f.frame...)
	at := f.env.Choose("byzantine.position", len(bad))
	const flipBit, breakLine, dropByte = 0, 1, 2
	switch f.env.Choose("byzantine.corrupt", 4) {
	case flipBit:
		bad[at] ^= 1 << f.env.Choose("byzantine.bit", 8)
	case breakLine:
		bad[at] = lineFeed
	case dropByte:
		bad = slices.Delete(bad, at, at+1)
	default:
		bad = slices.Insert(bad, at, bad[at])
	}
	f.write(f.taintAndComplete(bad))
}

// oversized tests the frame size limit by sending a very long leader notice or redirect. There are two cases:
//
//   - Usually the length is within one byte of the limit, and the honest reply follows. The client will act on that
//     reply only if it got past the long frame.
//   - Sometimes the node stops sending at the limit, before the frame is complete. The client must reject the frame
//     without waiting for its terminator.
func (f *Forger) oversized() {
	excess := f.oneOf("byzantine.size", -1, 0, 1, 2)
	op := f.oneOf("byzantine.op", wire.OpNotice, wire.OpMoved)
	out := appendText(f.out, op, padding[:wire03.MaxAddr+excess])
	if excess == 2 {
		f.write(out[:wire03.MaxFrame])
		return
	}
	f.writeBeforeHonest(out)
}

// truncated sends a strict prefix of the reply and closes the connection.
func (f *Forger) truncated() {
	f.write(append(f.out, f.frame[:1+f.env.Choose("byzantine.truncated", len(f.frame)-1)]...))
	f.servers.Disconnect(f.conn)
}

// withError sends an error frame in the same write as the reply. The client must use the reply only if it comes first.
// Half the time the error code is slightly misspelled, and the client must not mistake it for the real code.
func (f *Forger) withError() {
	code := f.oneOf("byzantine.code", "internal", "no_leader", "not_active", "auth_failed", "NO_LEADER")
	f.field = append(f.field[:0], code...)
	if f.env.Choose("byzantine.near-code", 2) == 1 {
		f.field = f.appendNear(f.field[:0], []byte(code))
	}
	m := wire.Message{Op: wire.OpError, Text: f.field}
	if f.env.Chance("byzantine.reply-first", choice.ProbOne/3) {
		f.write(wire03.Append(append(f.out, f.frame...), &m))
	} else {
		f.writeBeforeHonest(wire03.Append(f.out, &m))
	}
}

// noticeFirst precedes the reply with a leader notice that names an arbitrary node.
func (f *Forger) noticeFirst() {
	f.writeBeforeHonest(appendText(f.out, wire.OpNotice, f.anyAddr()))
}

// anyAddr returns a random node's address.
func (f *Forger) anyAddr() string {
	return f.oneOf("nemesis.named-leader", f.p.AdvertisedAddrs()...)
}

// foreignLeader precedes the reply with a leader notice or redirect that contains an address the client must not
// follow. It uses an unknown address, a lookalike of a configured address, or the sender's own address.
func (f *Forger) foreignLeader() {
	node := int(f.servers.NodeOf(f.conn))
	addrs := f.p.AdvertisedAddrs()
	own, next, third := addrs[node], addrs[(node+1)%f.p.Nodes], addrs[(node+2)%f.p.Nodes]
	addr := f.oneOf("byzantine.foreign-leader",
		[]byte("evil:1"), f.capitalize(third), []byte("n0:01"), []byte("n0:1."), []byte("[n0]:1"), []byte(own))

	out := f.out
	op := f.oneOf("byzantine.op", wire.OpNotice, wire.OpMoved)
	hintFirst := op == wire.OpMoved && string(addr) == own || f.env.Chance("byzantine.hint-first", 7*choice.ProbOne/8)
	if hintFirst && f.p.Nodes > 1 {
		// Send a usable leader hint first, to test that a bad address does not overwrite it. Without a hint the client
		// may dial any node, so nothing would show that it mistook the address for one of them.
		out = appendText(out, wire.OpNotice, next)
	}
	f.writeBeforeHonest(wire03.Append(out, &wire.Message{Op: op, Text: addr}))
}

// capitalize returns addr with a capital first letter, or another capitalized address if addr does not start with a
// lower-case letter. It overwrites f.field.
func (f *Forger) capitalize(addr string) []byte {
	if addr[0] < 'a' || addr[0] > 'z' { // An IP address, for example, has no first letter to capitalize.
		addr = "n0:1"
	}
	f.field = append(f.field[:0], addr...)
	f.field[0] -= 'a' - 'A'
	return f.field
}

// oddFrameFirst precedes the reply with one of oddFrames.
func (f *Forger) oddFrameFirst() {
	odd := f.oneOf("byzantine.odd-frame", oddFrames...)
	f.writeBeforeHonest(f.taintAndComplete(wire03.Append(f.out, &odd)))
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
