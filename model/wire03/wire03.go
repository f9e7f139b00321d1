// Package wire03 encodes and parses wire 0.3 frames for the simulated server, the cluster and the checkers.
//
// It implements client/PROTOCOL.md independently of the client's codec (package wire). The two packages share only
// types, because bugs in a shared codec would go unnoticed. Fuzz tests compare the implementations.
//
// The code favors repetition over tables so that it is easy to review against the protocol.
package wire03

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"math"
	"slices"
	"unicode/utf8"

	"ticketing/client/wire"
)

// Inclusive upper bounds on frames and their fields.
const (
	MaxFrame   = 192 + 1        // bytes in a frame, including the final line feed
	MaxKey     = 128            // bytes in a key
	MaxAddr    = MaxFrame - 2   // bytes in an address or an error reason
	MaxSeconds = math.MaxUint16 // seconds in a wait or a lease
)

// DigestSize is the length of a digest in bytes.
const DigestSize = 43

// ChallengeName is the default name in our server's challenges.
const ChallengeName = "sha256"

// Error reasons that clients handle specially.
const (
	CodeNoLeader   = "no_leader"
	CodeNotActive  = "not_active"
	CodeAuthFailed = "auth_failed"
)

// The leader check is a release of this key and token (rule handshake).
const (
	LeaderCheckKey          = "ticketing/leader-check"
	LeaderCheckToken uint64 = math.MaxUint64
)

// IsLeaderCheck reports whether m is a leader check or a reply to one. A grant never counts as such a reply.
func IsLeaderCheck(m *wire.Message) bool {
	return m.Token == LeaderCheckToken && string(m.Key) == LeaderCheckKey && m.Op != wire.OpGranted
}

// Digest returns the response to a challenge: the unpadded base64url encoding of SHA-256(secret ‖ nonce).
func Digest(secret string, nonce []byte) (digest [DigestSize]byte) {
	text := make([]byte, 0, 2048) // large enough to avoid a heap allocation for any simulated secret
	text = append(text, secret...)
	text = append(text, nonce...)
	sum := sha256.Sum256(text)
	base64.RawURLEncoding.Encode(digest[:], sum[:])
	return digest
}

var be = binary.BigEndian

// Append appends the encoding of m to dst and returns the extended buffer. It does not validate m, so a server can
// deliberately send invalid frames. If wire 0.3 does not define m.Op, Append writes m.Text followed by a line feed.
func Append(dst []byte, m *wire.Message) []byte {
	tail := m.Key
	switch m.Op {
	case wire.OpKeepAlive:
		tail = nil
	case wire.OpChallenge:
		dst = append(dst, m.Key...)
		dst, tail = append(dst, ' '), m.Text
	case wire.OpAcquire:
		dst = be.AppendUint16(append(dst, 'A'), m.Wait)
		dst = be.AppendUint16(dst, m.Lease)
		dst = be.AppendUint64(dst, m.Owner)
	case wire.OpGranted:
		dst = be.AppendUint64(append(dst, 'A'), m.Token)
		dst = be.AppendUint64(dst, m.Owner)
	case wire.OpTimedOut:
		dst = be.AppendUint64(append(dst, 'T'), m.Owner)
	case wire.OpBusy:
		dst = be.AppendUint64(append(dst, 'B'), m.Owner)
	case wire.OpRelease, wire.OpReleased:
		dst = be.AppendUint64(append(dst, 'R'), m.Token)
	case wire.OpNotFound:
		dst = be.AppendUint64(append(dst, 'N'), m.Token)
	case wire.OpMoved:
		dst, tail = append(dst, 'M'), m.Text
	case wire.OpNotice:
		dst, tail = append(dst, 'L'), m.Text
	case wire.OpError:
		dst, tail = append(dst, 'E'), m.Text
	default: // A digest has no op byte.
		tail = m.Text
	}
	dst = append(dst, tail...)
	return append(dst, '\n')
}

// ParseChallenge is the [wire.Parser] for the first frame from a server.
func ParseChallenge(buf []byte, m *wire.Message) (int, error) {
	*m = wire.Message{}
	line, n, err := split(buf, 0)
	if n == 0 {
		return 0, err
	}
	space := bytes.IndexByte(line, ' ')
	if space <= 0 || space == len(line)-1 {
		return 0, wire.ErrChallenge
	}
	*m = wire.Message{Op: wire.OpChallenge, Key: line[:space], Text: line[space+1:]}
	return n, nil
}

// ParseDigest is the [wire.Parser] for the first frame from a client. It accepts any line, so the caller must compare
// m.Text with the result of [Digest].
func ParseDigest(buf []byte, m *wire.Message) (int, error) {
	*m = wire.Message{}
	line, n, err := split(buf, 0)
	if n == 0 {
		return 0, err
	}
	*m = wire.Message{Op: wire.OpDigest, Text: line}
	return n, nil
}

// A layout describes the frames that start with one op byte. It is zero if the op byte is not defined.
type layout struct {
	op         wire.Op
	headerSize int // bytes between the op byte and the tail
}

// The layouts of each direction, by op byte.
var (
	requests = [256]layout{
		'A': {wire.OpAcquire, 2 + 2 + 8},
		'R': {wire.OpRelease, 8},
	}
	replies = [256]layout{
		'A': {wire.OpGranted, 8 + 8},
		'T': {wire.OpTimedOut, 8},
		'B': {wire.OpBusy, 8},
		'R': {wire.OpReleased, 8},
		'N': {wire.OpNotFound, 8},
		'M': {op: wire.OpMoved},
		'L': {op: wire.OpNotice},
		'E': {op: wire.OpError},
	}
)

// ParseRequest is the [wire.Parser] for client frames after the handshake.
func ParseRequest(buf []byte, m *wire.Message) (int, error) { return parse(buf, m, &requests) }

// ParseReply is the [wire.Parser] for server frames after the challenge.
func ParseReply(buf []byte, m *wire.Message) (int, error) { return parse(buf, m, &replies) }

// parse decodes a keep-alive or a frame with one of the given layouts. It leaves m zero unless the frame is complete
// and valid.
func parse(buf []byte, m *wire.Message, layouts *[256]layout) (int, error) {
	*m = wire.Message{}
	if len(buf) == 0 {
		return 0, nil
	}
	if buf[0] == '\n' {
		m.Op = wire.OpKeepAlive
		return 1, nil
	}
	op, headerSize := layouts[buf[0]].op, layouts[buf[0]].headerSize
	if op == wire.OpNone {
		return 0, wire.ErrOp
	}
	tail, n, err := split(buf, 1+headerSize)
	if n == 0 {
		return 0, err
	}

	header := buf[1:]
	switch {
	case headerSize == 0 && (len(tail) == 0 || !utf8.Valid(tail)):
		return 0, wire.ErrTail
	case headerSize > 0 && !ValidKey(tail):
		return 0, wire.ErrKey
	case op == wire.OpAcquire && be.Uint16(header[2:]) == 0:
		return 0, wire.ErrLease
	case op == wire.OpGranted && be.Uint64(header) == 0:
		return 0, wire.ErrToken
	}

	m.Op = op
	switch op {
	case wire.OpAcquire:
		m.Wait, m.Lease, m.Owner, m.Key = be.Uint16(header), be.Uint16(header[2:]), be.Uint64(header[4:]), tail
	case wire.OpGranted:
		m.Token, m.Owner, m.Key = be.Uint64(header), be.Uint64(header[8:]), tail
	case wire.OpTimedOut, wire.OpBusy:
		m.Owner, m.Key = be.Uint64(header), tail
	case wire.OpRelease, wire.OpReleased, wire.OpNotFound:
		m.Token, m.Key = be.Uint64(header), tail
	default:
		m.Text = tail
	}
	return n, nil
}

// split finds the line feed that ends the first frame in buf. It returns the frame's tail (the bytes after the header)
// and the frame's total length, which is 0 if the frame is incomplete. The binary header may itself contain line feeds,
// so the search skips the header and begins at buf[start].
func split(buf []byte, start int) (tail []byte, n int, err error) {
	buf = buf[:min(len(buf), MaxFrame)]
	if len(buf) <= start {
		return nil, 0, nil
	}
	if size := bytes.IndexByte(buf[start:], '\n'); size >= 0 {
		return slices.Clip(buf[start : start+size]), start + size + 1, nil
	}
	if len(buf) == MaxFrame {
		return nil, 0, wire.ErrTooLong
	}
	return nil, 0, nil
}

// ValidKey reports whether key is 1 to MaxKey bytes of UTF-8 without a space, CR or LF.
func ValidKey(key []byte) bool {
	if len(key) == 0 || len(key) > MaxKey {
		return false
	}

	// Three vectorized searches take about a third of the instructions of one call to bytes.ContainsAny.
	has := func(b byte) bool { return bytes.IndexByte(key, b) >= 0 }
	return !has(' ') && !has('\r') && !has('\n') && utf8.Valid(key)
}
