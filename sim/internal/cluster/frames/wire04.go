package frames

import (
	"bytes"
	"slices"

	"ticketing/client/wire"
	"ticketing/model/wire04"
)

// A wire 0.4 reply identifies its request only by ID, whereas a wire 0.3 reply repeats the request's fields. To make
// traces look the same for both formats, the Decoder invents a unique owner for each acquire and copies the missing
// fields from each request to its reply.
//
// On wire 0.4, a frame's Slot field holds a node index. It is unrelated to the event queue's slots.

// HasRequestID reports whether m carries a request ID. Only wire 0.4 requests and their replies do.
func HasRequestID(m *wire.Message) bool { return m.ID != 0 }

// A numberedRequest is a wire 0.4 request written by a client. The Decoder keeps all of them so that it can match
// replies to requests by ID. The model checker does not use wire 0.4, so its state encoding omits these requests.
type numberedRequest struct {
	at Position
	wire.Message
}

// AddRequest records that a client wrote request m at the given position. Wire 0.4 has no owner field, so AddRequest
// assigns each acquire a synthetic owner, which RecordOwner must be given before the next acquire is added.
func (d *Decoder) AddRequest(at Position, m wire.Message) {
	m.Key = bytes.Clone(m.Key)
	if m.Op == wire.OpAcquire {
		m.Owner = uint64(len(d.owners)) + 1
	}
	d.requests = append(d.requests, numberedRequest{at, m})
}

// FillInOwner sets request.Owner for wire 0.4, whose frames have no owner field. It looks up the synthetic owner that
// AddRequest assigned to the frame at the given position. Wire 0.3 requests are left unchanged.
func (d *Decoder) FillInOwner(request *wire.Message, at Position) {
	if HasRequestID(request) {
		request.Owner = d.ownerAt(at)
	}
}

// ownerAt returns the owner that AddRequest assigned to the frame at the given position, or 0.
func (d *Decoder) ownerAt(at Position) uint64 {
	for _, r := range slices.Backward(d.requests) {
		if r.at == at {
			return r.Owner
		}
	}
	return 0
}

// requestOf returns the most recent request with the given ID on conn, or the zero Message if there is none.
func (d *Decoder) requestOf(conn Dialer, id uint64) wire.Message {
	for _, r := range slices.Backward(d.requests) {
		if r.at.Dialer == conn && r.ID == id {
			return r.Message
		}
	}
	return wire.Message{}
}

// IDOfAcquire returns the wire 0.4 request ID of the acquire with the given owner on conn. It returns 0 if there is no
// such acquire or the client has since reused the ID.
func (d *Decoder) IDOfAcquire(conn Dialer, owner uint64) uint64 {
	for _, r := range d.requests {
		if r.at.Dialer == conn && r.Owner == owner && d.requestOf(conn, r.ID).Owner == owner {
			return r.ID
		}
	}
	return 0
}

// parseReply04 parses the first frame in data, as NextReply does. A node's first two frames are the challenge and the
// authentication result, and the rest are replies.
//
// We translate each reply to wire 0.3 form: missing fields come from the matching request, and the leader's node index
// becomes an address.
func (d *Decoder) parseReply04(at Position, data []byte, m *wire.Message) (int, error) {
	switch at.Offset {
	case 0:
		return wire04.ParseChallenge(data, m)
	case uint64(wire04.ChallengeSize):
		return wire04.ParseVerdict(data, m)
	}
	n, err := wire04.ParseReply(data, m)
	if n == 0 {
		return 0, err
	}

	request := d.requestOf(at.Dialer, m.ID)
	err = wire04.CheckReply(m, request.Op, len(d.leaders))
	if err == wire04.ErrKind && request.ID == 0 {
		// The kinds differ only because no request has this ID. Treat the reply as unsolicited rather than malformed.
		err = nil
	}
	if err != nil {
		*m = wire.Message{}
		return 0, err
	}

	switch m.Op {
	case wire.OpGranted, wire.OpTimedOut, wire.OpBusy:
		m.Key, m.Owner = request.Key, request.Owner
	case wire.OpReleased, wire.OpNotFound:
		m.Key, m.Token = request.Key, request.Token
	case wire.OpMoved, wire.OpNotice:
		m.Text = []byte("nobody") // placeholder address for a reply with no leader hint
		if m.Slot != wire04.NoSlot {
			m.Text = []byte(d.leaders[m.Slot])
		}
	default: // The other frames need no translation.
	}
	return n, nil
}
