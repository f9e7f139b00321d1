package cluster

import (
	"bytes"
	"slices"

	"ticketing/client/wire"
	"ticketing/client/wire/wire04"
	"ticketing/model/wire03"
)

// On wire 0.4, a reply names only the ID of its request. The cluster gives each acquire frame an owner of its own, and
// adds to each reply the key, owner or token of its request, so that a trace reads the same on both wires.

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

// A numberedRequest is a request with an ID that a client has written. Like owners, these are not part of the state
// encoding.
type numberedRequest struct {
	at framePosition
	wire.Message
}

// addRequest records that a client writes m, which has an ID.
func (e *env) addRequest(at framePosition, m wire.Message) {
	m.Key = bytes.Clone(m.Key)
	if m.Op == wire.OpAcquire {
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

// requestOf returns the latest request with an ID on a connection, or the zero Message.
func (e *env) requestOf(conn dialer, id uint64) wire.Message {
	for _, r := range slices.Backward(e.requests) {
		if r.at.dialer == conn && r.ID == id {
			return r.Message
		}
	}
	return wire.Message{}
}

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
	// A reply to no request is unmatched, whatever its kind.
	if err := wire04.CheckReply(m, request.Op, e.p.Nodes); err == wire04.ErrSlot || err != nil && request.ID != 0 {
		*m = wire.Message{}
		return 0, err
	}

	switch m.Op {
	case wire.OpGranted, wire.OpTimedOut, wire.OpBusy:
		m.Key, m.Owner = request.Key, request.Owner
	case wire.OpReleased, wire.OpNotFound:
		m.Key, m.Token = request.Key, request.Token
	case wire.OpMoved, wire.OpNotice:
		m.Text = []byte("nobody")
		if m.Slot != wire04.NoSlot {
			m.Text = []byte(e.addrs()[m.Slot])
		}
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
