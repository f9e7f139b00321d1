package frames

import (
	"ticketing/client/wire"
	"ticketing/model/trace"
	"ticketing/model/wire03"
	"ticketing/model/wire04"
)

// A Dialer identifies a connection by the client's end of it. It stays meaningful after the client has closed the
// connection or crashed, while bytes are still in flight.
type Dialer struct {
	Client      int16
	Incarnation uint8        `state:"report"`
	ID          trace.ConnID `state:"derived: the client's connections"`
}

// Describe sets the fields of e that identify the connection.
func (d Dialer) Describe(e *trace.Event) {
	e.Client = d.Client
	e.Incarnation = d.Incarnation
	e.Conn = d.ID
}

// A Position identifies a frame in one direction of a connection.
type Position struct {
	Dialer Dialer
	Offset uint64
}

// PositionOf returns the position of the frame described by e.
func PositionOf(e *trace.Event) Position {
	return Position{Dialer{Client: e.Client, Incarnation: e.Incarnation, ID: e.Conn}, e.Offset}
}

// ParseRequest parses the first frame in data into m and returns its length. It returns 0 and nil for an incomplete
// frame, or 0 and an error for an invalid one. offset is data's position in the client's byte stream: the frame at
// offset 0 is the handshake digest, and all later frames are requests.
func (d *Decoder) ParseRequest(offset uint64, data []byte, m *wire.Message) (int, error) {
	switch {
	case d.wire == trace.Wire04 && offset == 0:
		return wire04.ParseDigest(data, m)
	case d.wire == trace.Wire04:
		return wire04.ParseRequest(data, m)
	case offset == 0:
		return wire03.ParseDigest(data, m)
	}
	return wire03.ParseRequest(data, m)
}

// Digest returns the correct response to a challenge. The shorter wire 0.4 digest is padded with zeros.
func (d *Decoder) Digest(secret string, challenge *wire.Message) (padded [wire03.DigestSize]byte) {
	if d.wire == trace.Wire03 {
		return wire03.Digest(secret, challenge.Text)
	}
	digest := wire04.Digest(secret, wire04.DefaultFingerprint(), challenge.Slot, challenge.Text)
	copy(padded[:], digest[:])
	return padded
}

// Replies is a portion of a node's output, starting at a frame boundary. The output begins with the challenge.
type Replies struct {
	Data     []byte
	Position // where Data begins
}

// NextReply consumes the next frame of the stream, parses it into m, and returns its length. It returns (0, nil) for an
// incomplete frame and an error for an invalid one. In both of those cases, nothing is consumed and m is zeroed.
func (d *Decoder) NextReply(r *Replies, m *wire.Message) (n int, err error) {
	switch {
	case d.wire == trace.Wire04:
		n, err = d.parseReply04(r.Position, r.Data, m)
	case r.Offset == 0:
		n, err = wire03.ParseChallenge(r.Data, m)
	default:
		n, err = wire03.ParseReply(r.Data, m)
	}
	r.Data = r.Data[n:]
	r.Offset += uint64(n)
	return n, err
}

// EndsInsideFrame reports whether r consists of valid frames followed by an incomplete one.
func (d *Decoder) EndsInsideFrame(r Replies) bool {
	for len(r.Data) > 0 {
		if n, err := d.NextReply(&r, &d.parsed); n == 0 {
			return err == nil
		}
	}
	return false
}

// DescribeReply consumes the next frame of the stream and copies its fields to the event. If the frame is invalid or
// incomplete, all remaining bytes are treated as a single malformed frame.
func (d *Decoder) DescribeReply(event *trace.Event, r *Replies) {
	event.Offset = r.Offset
	event.Size, _ = d.NextReply(r, &d.parsed)
	d.Describe(event, &d.parsed)
	if event.Size == 0 {
		event.Size = len(r.Data)
		event.Word = r.Data
		r.Data = nil
	}
}
