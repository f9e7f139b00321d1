package wire04

import (
	"encoding/binary"
	"slices"

	"ticketing/client/wire"
)

// Append appends the encoding of m to dst and returns the extended buffer. It ignores fields that wire 0.4 does not use
// and encodes unknown errors as the invalid code 0. It appends nothing for a keep-alive.
func Append(dst []byte, m *wire.Message) []byte {
	switch m.Op {
	case wire.OpNone, wire.OpKeepAlive:
		return dst
	case wire.OpChallenge:
		dst = append(dst, greeting...)
		dst = append(dst, mode(m.Slot), m.Slot)
		return append(dst, m.Text...)
	case wire.OpDigest:
		return append(dst, m.Text...)
	case wire.OpAccepted:
		return append(dst, accepted)
	case wire.OpRefused:
		return append(dst, refused)
	default: // The other messages are frames with an op byte and a length.
	}

	start := len(dst)
	dst = appendBody(append(dst, layouts[m.Op].letter, 0, 0), m)
	binary.BigEndian.PutUint16(dst[start+1:], uint16(len(dst)-start-HeaderSize))
	return dst
}

func appendBody(dst []byte, m *wire.Message) []byte {
	l := layouts[m.Op]
	if l.id {
		dst = binary.BigEndian.AppendUint64(dst, m.ID)
	}
	if l.times {
		dst = append(dst, byte(m.Wait), byte(m.Lease))
	}
	if l.token {
		dst = binary.BigEndian.AppendUint64(dst, m.Token)
	}

	switch {
	case l.slot:
		dst = append(dst, m.Slot)
	case l.code:
		dst = append(dst, byte(slices.Index(codes, string(m.Text))+1))
	case l.tail > 0:
		dst = append(dst, m.Key...)
	}
	return dst
}
