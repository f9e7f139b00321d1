package demux

import (
	"strconv"

	"ticketing/client/wire"
)

// peerBytes generates one read from the peer: correct replies, forged replies and garbage.
func (d *driver) peerBytes(l *link) []byte {
	var out []byte
	for range 1 + d.choose(3) {
		out = d.appendPeerFrame(l, out)
	}
	if d.choose(8) == 1 {
		out = out[:d.choose(len(out)+1)]
	}
	return out
}

func (d *driver) appendPeerFrame(l *link, out []byte) []byte {
	switch d.choose(32) {
	case 1:
		return wire.AppendMoved(out, "n"+strconv.Itoa(1+d.choose(4))+":1")
	case 2:
		return wire.AppendNotice(out, "n"+strconv.Itoa(1+d.choose(4))+":1")
	case 3:
		return wire.AppendError(out, []string{"no_leader", "not_active", "auth_failed", "x"}[d.choose(4)], "text")
	case 4:
		return append(out, []string{"garbage\n", "X\n", long(wire.MaxFrame)}[d.choose(3)]...)
	case 5:
		owner := []string{"me-", "me-0", "you-"}[d.choose(3)] + strconv.Itoa(1+d.choose(9))
		return wire.AppendGranted(out, d.key(), owner, uint64(1+d.choose(12)), 100)
	case 7:
		return append(out, d.noise()...)
	case 6:
		return wire.AppendReleased(out, d.key(), uint64(1+d.choose(12)))
	}
	return d.appendReply(l, out)
}

// noise returns a line of random bytes, sometimes beginning like a valid frame.
func (d *driver) noise() []byte {
	var out []byte
	for range d.choose(12) {
		out = append(out, byte(d.choose(256)))
	}
	switch d.choose(4) {
	case 1:
		out = append([]byte("A k0 me-1 "), out...)
	case 2:
		out = append([]byte("R k1 1"), out...)
	case 3:
		out = append([]byte("E "), out...)
	}
	return append(out, '\n')
}

// appendReply appends a reply to a randomly chosen request that the peer has read.
func (d *driver) appendReply(l *link, out []byte) []byte {
	if len(l.received) == 0 {
		return out
	}
	r := l.received[d.choose(len(l.received))]
	switch r.Op {
	case wire.OpAcquire:
		switch d.choose(4) {
		case 1:
			return wire.AppendTimedOut(out, r.Key, r.Owner)
		case 2:
			return wire.AppendBusy(out, r.Key, r.Owner)
		}
		d.token++
		return wire.AppendGranted(out, r.Key, r.Owner, d.token, r.Lease)
	case wire.OpRelease:
		if d.choose(3) == 1 {
			return wire.AppendNotFound(out, r.Key, r.Token)
		}
		return wire.AppendReleased(out, r.Key, r.Token)
	}
	return out
}
