package wire

import (
	"bytes"
	"encoding/binary"
	"unicode/utf8"
)

// An Error describes why a frame is invalid. It contains no frame data, so it is safe to log (rule redact). The String
// method returns the error code that a server would send to the client.
//
// Any invalid frame ends the connection (see rule fatal in PROTOCOL.md).
type Error uint8

// Errors returned by the parsers.
const (
	// ErrTooLong means that the frame does not end within MaxFrame bytes.
	ErrTooLong Error = iota + 1 // too_long
	// ErrOp means that the op byte is not defined for this direction.
	ErrOp // bad_op
	// ErrKey means that the key fails CheckKey.
	ErrKey // bad_key
	// ErrLease means that an acquire has a lease of 0.
	ErrLease // bad_lease
	// ErrToken means that a grant has token 0.
	ErrToken // bad_token
	// ErrTail means that an address or a reason is empty or not UTF-8.
	ErrTail // bad_tail
	// ErrChallenge means that a challenge lacks its name or its nonce.
	ErrChallenge // bad_challenge
)

// Error returns a message such as "wire: invalid frame: bad_key".
func (e Error) Error() string { return "wire: invalid frame: " + e.String() }

// A Parser decodes the frame at the start of buf into m and returns the frame's length. It returns (0, nil) if the
// frame is incomplete, or 0 and an [Error] if the frame is invalid. In both cases, m is set to the zero Message. A
// buffer of MaxFrame bytes or more is never reported as incomplete.
type Parser func(buf []byte, m *Message) (n int, err error)

// ParseChallenge is the [Parser] for the first frame from a server.
func ParseChallenge(buf []byte, m *Message) (int, error) {
	*m = Message{}
	line, n, err := cutTail(buf, 0)
	if n == 0 {
		return 0, err
	}
	name, nonce, _ := bytes.Cut(line, []byte(" "))
	if len(name) == 0 || len(nonce) == 0 {
		return 0, ErrChallenge
	}
	*m = Message{Op: OpChallenge, Key: name, Text: nonce}
	return n, nil
}

// ParseDigest is the [Parser] for the first frame from a client. It accepts any line, so the caller must verify m.Text
// against [Digest].
func ParseDigest(buf []byte, m *Message) (int, error) {
	*m = Message{}
	line, n, err := cutTail(buf, 0)
	if n > 0 {
		*m = Message{Op: OpDigest, Text: line}
	}
	return n, err
}

// ParseRequest is the [Parser] for client frames after the digest.
func ParseRequest(buf []byte, m *Message) (int, error) { return parse(buf, m, OpAcquire, OpRelease) }

// ParseReply is the [Parser] for server frames after the challenge.
func ParseReply(buf []byte, m *Message) (int, error) { return parse(buf, m, OpGranted, OpError) }

// parse decodes a keep-alive, or a frame whose Op is in the range from first to last.
func parse(buf []byte, m *Message, first, last Op) (int, error) {
	*m = Message{}
	if len(buf) == 0 {
		return 0, nil
	}
	if buf[0] == '\n' {
		m.Op = OpKeepAlive
		return 1, nil
	}

	op := first
	for layouts[op].letter != buf[0] {
		if op++; op > last {
			return 0, ErrOp
		}
	}
	tail, n, err := cutTail(buf, 1+op.HeaderSize())
	if n == 0 {
		return 0, err
	}

	m.decode(op, buf[1:], tail)
	if err := m.validate(); err != nil {
		*m = Message{}
		return 0, err
	}
	return n, nil
}

// cutTail returns the bytes before the first line feed in buf[start:], along with the total frame length. The length is
// 0 if the frame is incomplete or too long.
func cutTail(buf []byte, start int) (tail []byte, n int, err error) {
	if len(buf) <= start {
		return nil, 0, nil
	}
	size := bytes.IndexByte(buf[start:min(len(buf), MaxFrame)], '\n')
	switch end := start + size; {
	case size >= 0:
		return buf[start:end:end], end + 1, nil
	case len(buf) >= MaxFrame:
		return nil, 0, ErrTooLong
	}
	return nil, 0, nil
}

func (m *Message) decode(op Op, header, tail []byte) {
	m.Op = op
	l := layouts[op]
	if l.times {
		m.Wait = binary.BigEndian.Uint16(header)
		m.Lease = binary.BigEndian.Uint16(header[2:])
		header = header[4:]
	}
	if l.token {
		m.Token = binary.BigEndian.Uint64(header)
		header = header[8:]
	}
	if l.owner {
		m.Owner = binary.BigEndian.Uint64(header)
	}

	if l.hasKey() {
		m.Key = tail
	} else {
		m.Text = tail
	}
}

func (m *Message) validate() error {
	switch hasKey := layouts[m.Op].hasKey(); {
	case hasKey && !validKey(m.Key):
		return ErrKey
	case !hasKey && (len(m.Text) == 0 || !utf8.Valid(m.Text)):
		return ErrTail
	case m.Op == OpAcquire && m.Lease == 0:
		return ErrLease
	case m.Op == OpGranted && m.Token == 0:
		return ErrToken
	}
	return nil
}
