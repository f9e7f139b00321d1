package cluster

import (
	"bytes"
	"slices"

	"ticketing/client/wire"
	"ticketing/model/wire03"
	"ticketing/model/wire04"
)

// On wire 0.4, a reply names only the ID of its request. The cluster gives each acquire frame an owner of its own, and
// adds to each reply the key, owner or token of its request, so that a trace reads the same on both wires.
//
// In this file a slot is not a slot of the event queue, but the index by which wire 0.4 names a node.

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

// A numberedRequest is a request of wire 0.4 that a client has written. The cluster keeps them all, to look up what the
// ID in a reply stands for. They are not part of the state encoding, since no model checking is done on wire 0.4.
type numberedRequest struct {
	at framePosition
	wire.Message
}

// addRequest records that a client writes the request m at a position. A request of wire 0.4 has no owner, so
// addRequest makes one up for an acquire.
func (e *env) addRequest(at framePosition, m wire.Message) {
	m.Key = bytes.Clone(m.Key)
	if m.Op == wire.OpAcquire {
		// The caller enters this owner in e.owners, so the next acquire gets the next number.
		m.Owner = uint64(len(e.owners)) + 1
	}
	e.requests = append(e.requests, numberedRequest{at, m})
}

// ownerAt returns the owner that addRequest gave to the frame at a position, or 0.
func (e *env) ownerAt(at framePosition) uint64 {
	for _, r := range slices.Backward(e.requests) {
		if r.at == at {
			return r.Owner
		}
	}
	return 0
}

// requestOf returns the request with the given ID on a connection, or the zero Message. If the client has used the ID
// more than once, it returns the latest.
func (e *env) requestOf(conn dialer, id uint64) wire.Message {
	for _, r := range slices.Backward(e.requests) {
		if r.at.dialer == conn && r.ID == id {
			return r.Message
		}
	}
	return wire.Message{}
}

// parseReply04 is the parseReply of dialect04. A node first sends the challenge, then its verdict on the client's
// digest, and then replies. parseReply04 adds to a reply what it would contain on wire 0.3: the key and the owner or
// token of its request, or the address of the node that it names.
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
		// A reply of the wrong kind, such as a grant for a release, is malformed. But no request has this ID, so no
		// kind is wrong: the reply is well-formed and merely matches nothing.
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
		m.Text = []byte("nobody") // This stands for the address if the reply names no node.
		if m.Slot != wire04.NoSlot {
			m.Text = []byte(e.advertisedAddrs()[m.Slot])
		}
	default: // The other frames need no translation.
	}
	return n, nil
}

// badChallenges04 returns challenges with one wrong byte before the nonce: in the name, version, mode or slot.
func badChallenges04() (all [][]byte) {
	for at := range wire04.ChallengeSize - wire04.NonceSize {
		bad := wire04.Append(nil, &wire.Message{Op: wire.OpChallenge, Text: make([]byte, wire04.NonceSize)})
		bad[at] ^= 0x20
		all = append(all, bad)
	}
	return all
}
