package demux

import (
	"fmt"
	"slices"

	"ticketing/client/wire"
)

// peerBytes generates one read from the peer: correct replies, forged replies and garbage.
func (d *randomLoop) peerBytes(l *link) []byte {
	if !l.challenged && d.choose(16) != 1 {
		l.challenged = true
		return encode("challenge nonce")
	}
	if l.checking && d.choose(8) != 1 {
		l.checking = false
		return encode("not-found leader check")
	}

	var out []byte
	for range 1 + d.choose(3) {
		out = append(out, d.peerFrame(l)...)
	}
	if d.choose(8) == 1 {
		out = out[:d.choose(len(out)+1)]
	}
	return out
}

func (d *randomLoop) peerFrame(l *link) []byte {
	switch d.choose(32) {
	case 1:
		return encode(fmt.Sprintf("moved n%d:1", 1+d.choose(4)))
	case 2, 3:
		return encode(fmt.Sprintf("notice n%d:1", 1+d.choose(4)))
	case 4:
		return encode("error " + []string{"no_leader", "not_active", "auth_failed", "x"}[d.choose(4)])
	case 5:
		return encode([]string{"granted k0, token 0", "moved", "moved " + filler(wire.MaxFrame)}[d.choose(3)])
	case 6, 7:
		owner := d.m.owner(d.m.ownerCounter + 1 - uint64(d.choose(9)))
		return encode(fmt.Sprintf("granted %s, token %d, owner %d", d.key(), 1+d.choose(12), owner))
	case 8:
		return encode(fmt.Sprintf("released %s, token %d", d.key(), 1+d.choose(12)))
	case 9:
		// One byte of a correct reply is corrupted.
		frame := d.reply(l)
		frame[d.choose(len(frame))] = byte(d.choose(256))
		return frame
	}
	return d.reply(l)
}

// reply answers a randomly chosen request that the peer has read. It may answer the same one again later.
func (d *randomLoop) reply(l *link) []byte {
	if len(l.received) == 0 {
		return encode("keep-alive")
	}
	i := d.choose(len(l.received))
	msg := l.received[i]
	if d.choose(3) != 1 {
		l.received = slices.Delete(l.received, i, i+1)
	}

	if msg.Op == wire.OpAcquire {
		d.token++
		msg.Token = d.token
		msg.Op = []wire.Op{wire.OpGranted, wire.OpGranted, wire.OpTimedOut, wire.OpBusy}[d.choose(4)]
	} else {
		msg.Op = []wire.Op{wire.OpReleased, wire.OpReleased, wire.OpNotFound}[d.choose(3)]
	}
	return wire.Append(nil, &msg)
}
