package wire04

import (
	"encoding/binary"

	"ticketing/client/wire"
)

// An Error describes why a frame is invalid. It never includes frame contents, so it is safe to log (rule redact).
type Error string

// Errors returned by the parsers and CheckReply.
const (
	ErrChallenge Error = "bad_hello"  // a challenge has the wrong name, version, mode or slot
	ErrOp        Error = "bad_op"     // the op byte is not defined for this direction
	ErrLength    Error = "bad_length" // the body length is invalid for this op
	ErrID        Error = "bad_id"     // the request ID is 0
	ErrKey       Error = CodeBadKey   // the key fails wire.CheckKey
	ErrLease     Error = CodeBadLease // the lease is not between 1 and 250 seconds
	ErrToken     Error = CodeBadToken // the token is 0
	ErrCode      Error = "bad_code"   // an error frame has an unknown code
	ErrSlot      Error = "bad_slot"   // the cluster has no such slot
	ErrKind      Error = "wrong_kind" // the reply or its error code is invalid for this request type
)

// Error returns a message such as "wire 0.4: invalid frame: bad_key".
func (e Error) Error() string { return "wire 0.4: invalid frame: " + string(e) }

// ParseRequest is the [wire.Parser] for a client's frames after the handshake.
func ParseRequest(buf []byte, m *wire.Message) (int, error) { return parse(buf, m, requestOp) }

// ParseReply is the [wire.Parser] for a server's frames after the handshake. See also [CheckReply].
func ParseReply(buf []byte, m *wire.Message) (int, error) { return parse(buf, m, replyOp) }

// Rejection returns the request ID and error code that a server should send in reply to an invalid request. The request
// must be at the start of buf, and err must be the error that ParseRequest returned for it. Rejection returns false if
// wire 0.4 has no code for that error.
func Rejection(buf []byte, err error) (id uint64, code string, ok bool) {
	switch reason, _ := err.(Error); reason {
	case ErrKey, ErrLease, ErrToken:
		return binary.BigEndian.Uint64(buf[HeaderSize:]), string(reason), true
	default:
		return 0, "", false
	}
}

func requestOp(letter byte) wire.Op {
	switch letter {
	case 'A':
		return wire.OpAcquire
	case 'R':
		return wire.OpRelease
	case 'S', 'G':
		return wire.OpKeySet
	}
	return wire.OpNone
}

func replyOp(letter byte) wire.Op {
	for op := wire.OpGranted; op <= wire.OpIndeterminate; op++ {
		if layouts[op].letter == letter {
			return op
		}
	}
	return wire.OpNone
}

func parse(buf []byte, m *wire.Message, opOf func(letter byte) wire.Op) (int, error) {
	*m = wire.Message{}
	if len(buf) < HeaderSize {
		return 0, nil
	}
	op := opOf(buf[0])
	size := int(binary.BigEndian.Uint16(buf[1:]))
	end := HeaderSize + size
	switch l := layouts[op]; {
	case op == wire.OpNone:
		return 0, ErrOp
	case size < l.size() || size > l.size()+l.tail:
		return 0, ErrLength
	case len(buf) < end:
		return 0, nil
	}

	decode(m, op, buf[HeaderSize:end:end])
	if err := validate(m); err != nil {
		*m = wire.Message{}
		return 0, err
	}
	return end, nil
}

func decode(m *wire.Message, op wire.Op, body []byte) {
	m.Op = op
	l := layouts[op]
	if l.id {
		m.ID = binary.BigEndian.Uint64(body)
		body = body[8:]
	}
	if l.times {
		m.Wait, m.Lease = uint16(body[0]), uint16(body[1])
		body = body[2:]
	}
	if l.token {
		m.Token = binary.BigEndian.Uint64(body)
		body = body[8:]
	}

	switch {
	case l.slot:
		m.Slot = body[0]
	case l.code && body[0] >= 1 && int(body[0]) <= len(codes):
		m.Text = []byte(codes[body[0]-1])
	case hasKey(op):
		m.Key = body
	}
}

func hasKey(op wire.Op) bool { return op == wire.OpAcquire || op == wire.OpRelease }

func validate(m *wire.Message) error {
	switch l := layouts[m.Op]; {
	case l.id && m.ID == 0:
		return ErrID
	case hasKey(m.Op) && wire.CheckKey(string(m.Key)) != nil:
		return ErrKey
	case l.times && (m.Lease == 0 || m.Lease > MaxLease):
		return ErrLease
	case l.token && m.Token == 0:
		return ErrToken
	case l.code && m.Text == nil:
		return ErrCode
	case l.slot && !validSlot(m.Slot, maxNodes):
		return ErrSlot
	}
	return nil
}

func validSlot(slot uint8, nodes int) bool { return slot == NoSlot || nodes > 1 && int(slot) < nodes }

// CheckReply validates a parsed reply against the request type and the cluster size, which ParseReply does not know. It
// returns ErrSlot if m refers to a node that does not exist, and ErrKind if m is not a valid reply to that type of
// request. Leader notices do not answer a request, so they are valid with any request type.
func CheckReply(m *wire.Message, request wire.Op, nodes int) error {
	switch {
	case layouts[m.Op].slot && !validSlot(m.Slot, nodes):
		return ErrSlot
	case !answers(m, request):
		return ErrKind
	}
	return nil
}

func answers(m *wire.Message, request wire.Op) bool {
	switch code := string(m.Text); {
	case m.Op == wire.OpGranted, m.Op == wire.OpTimedOut, m.Op == wire.OpBusy, code == CodeBadLease:
		return request == wire.OpAcquire
	case m.Op == wire.OpReleased, m.Op == wire.OpNotFound, code == CodeGroupMismatch, code == CodeBadToken:
		return request == wire.OpRelease
	case code == CodeBadKeySet:
		return request == wire.OpKeySet
	}
	return true
}
