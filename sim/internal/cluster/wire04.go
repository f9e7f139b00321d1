package cluster

import (
	"bytes"
	"slices"

	"ticketing/client/wire"
	"ticketing/model/wire03"
	"ticketing/model/wire04"
)

// A wire 0.4 reply identifies its request only by ID, whereas a wire 0.3 reply repeats the request's fields. To make
// traces look the same for both formats, the cluster invents a unique owner for each acquire and copies the missing
// fields from each request to its reply.
//
// On wire 0.4, a frame's Slot field holds a node index. It is unrelated to the event queue's slots.

var dialect04 = dialect{
	parseRequest: func(offset uint64, data []byte, m *wire.Message) (int, error) {
		if offset == 0 {
			return wire04.ParseDigest(data, m)
		}
		return wire04.ParseRequest(data, m)
	},
	parseReply: (*env).parseReply04,
	digest: func(secret string, m *wire.Message) (padded [wire03.DigestSize]byte) {
		digest := wire04.Digest(secret, wire04.DefaultFingerprint(), m.Slot, m.Text)
		copy(padded[:], digest[:])
		return padded
	},
	lastByte:      func(key string) byte { return key[len(key)-1] },
	badChallenges: badChallenges04(),
	tamper:        (*byzantine).tamper04,
	unsolicited:   (*byzantine).unsolicited04,
}

// A numberedRequest is a wire 0.4 request written by a client. The cluster keeps all of them so that it can match
// replies to requests by ID. The model checker does not use wire 0.4, so its state encoding omits these requests.
type numberedRequest struct {
	at framePosition
	wire.Message
}

// addRequest records that a client wrote request m at the given position. Wire 0.4 has no owner field, so addRequest
// assigns each acquire a synthetic owner.
func (e *env) addRequest(at framePosition, m wire.Message) {
	m.Key = bytes.Clone(m.Key)
	if m.Op == wire.OpAcquire {
		// The caller adds this owner to e.owners, so the next acquire gets the next number.
		m.Owner = uint64(len(e.owners)) + 1
	}
	e.requests = append(e.requests, numberedRequest{at, m})
}

// ownerAt returns the owner that addRequest assigned to the frame at the given position, or 0.
func (e *env) ownerAt(at framePosition) uint64 {
	for _, r := range slices.Backward(e.requests) {
		if r.at == at {
			return r.Owner
		}
	}
	return 0
}

// requestOf returns the most recent request with the given ID on conn, or the zero Message if there is none.
func (e *env) requestOf(conn dialer, id uint64) wire.Message {
	for _, r := range slices.Backward(e.requests) {
		if r.at.dialer == conn && r.ID == id {
			return r.Message
		}
	}
	return wire.Message{}
}

// parseReply04 implements dialect.parseReply for wire 0.4. A node's first two frames are the challenge and the
// authentication result, and the rest are replies.
//
// We translate each reply to wire 0.3 form: missing fields come from the matching request, and the leader's node index
// becomes an address.
func (e *env) parseReply04(at framePosition, data []byte, m *wire.Message) (int, error) {
	switch at.offset {
	case 0:
		return wire04.ParseChallenge(data, m)
	case uint64(wire04.ChallengeSize):
		return wire04.ParseVerdict(data, m)
	}
	n, err := wire04.ParseReply(data, m)
	if n == 0 {
		return 0, err
	}

	request := e.requestOf(at.dialer, m.ID)
	err = wire04.CheckReply(m, request.Op, e.p.Nodes)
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
			m.Text = []byte(e.advertisedAddrs()[m.Slot])
		}
	default: // The other frames need no translation.
	}
	return n, nil
}

// badChallenges04 returns challenges that each have one corrupted byte in the name, version, mode or Slot field.
func badChallenges04() (all [][]byte) {
	for at := range wire04.ChallengeSize - wire04.NonceSize {
		bad := wire04.Append(nil, &wire.Message{Op: wire.OpChallenge, Text: make([]byte, wire04.NonceSize)})
		bad[at] ^= 0x20
		all = append(all, bad)
	}
	return all
}
