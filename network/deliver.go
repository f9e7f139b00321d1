package network

import (
	"fmt"

	"ticketing/model/fault"
	"ticketing/sim/engine/choice"
	"ticketing/sim/engine/clock"
)

// Take processes a slot that the caller has just taken from q and returns the resulting event. The event is never nil
// and is valid until the next call to Take. Take panics if the network did not schedule the slot.
func (n *Net) Take(q *clock.Queue, src choice.Source, slot int) *Event {
	c, i := n.connOf(slot)
	k := &n.conns[c]
	n.current = c

	switch {
	case i == slotDialer && k.phase[Dialer] == dialing:
		return n.completeDial(q, c)
	case i == slotDialer && k.opensLate():
		return n.openedLate(q, src, c)
	case i == slotDialer && k.phase[Dialer] == closing:
		return n.closed(q, c, Dialer)
	case i == slotWrote && k.write.pending:
		return n.wrote(q, src, c)
	case i == slotBytes+int(Dialer) && k.canReceive(Acceptor):
		return n.deliver(q, src, c, Dialer)
	case i == slotBytes+int(Acceptor) && k.canReceive(Dialer):
		return n.deliver(q, src, c, Acceptor)
	case i == slotAcceptor && k.phase[Acceptor] == dialing:
		return n.acceptDial(q, src, c)
	case i == slotAcceptor && k.phase[Acceptor] == closing:
		e := n.closed(q, c, Acceptor)
		n.acceptHeld(q, src, c)
		return e
	}
	panic(fmt.Sprintf("network: slot %d of connection %d has no pending event", i, c))
}

func (n *Net) connOf(slot int) (Conn, int) {
	return Conn((slot - n.base) / slotsPerConn), (slot - n.base) % slotsPerConn
}

// newEvent initializes the event that Take returns. Reusing one Event avoids an allocation per step.
func (n *Net) newEvent(kind EventKind, c Conn, s Side) *Event {
	n.event = Event{Kind: kind, Conn: c, Side: s}
	return &n.event
}

// HostOf returns the host that must be running to handle the event in the given queue slot. It returns NoHost for an
// incoming dial, because a TCP handshake completes even while the listening process is paused.
func (n *Net) HostOf(slot int) Host {
	c, i := n.connOf(slot)
	k := &n.conns[c]
	switch i {
	case slotDialer, slotWrote, slotBytes + int(Acceptor):
		return k.host[Dialer]
	case slotAcceptor:
		if k.phase[Acceptor] == dialing {
			return NoHost
		}
	}
	return k.host[Acceptor]
}

// deliver delivers the next bytes or the EOF sent by side s to its peer.
func (n *Net) deliver(q *clock.Queue, src choice.Source, c Conn, s Side) *Event {
	k := &n.conns[c]
	p := &k.pipe[s]
	if !p.hasBytes() {
		return n.deliverEOF(q, c, s)
	}

	if k.canReset() {
		if variant := n.fault(src, fault.Reset, resetVariants); variant > 0 {
			n.reset(q, c, variant)
			return n.newEvent(EventNone, c, s)
		}
	}
	if s == Dialer && k.phase[Acceptor] == open && n.fault(src, fault.HalfOpen, 1) > 0 {
		k.pipe[Acceptor].blackHole = true
		e := n.closed(q, c, Acceptor)
		n.acceptHeld(q, src, c)
		return e
	}

	n.out = p.take(n.out[:0], n.drawReadSize(q.Now(), src, p), n.normalWindow(q.Now()))
	n.armBytes(q, c, s)
	n.countReceived(k, s.other())
	e := n.newEvent(EventReceived, c, s.other())
	e.Offset = p.delivered - uint64(len(n.out))
	e.Data = n.out
	e.Last = p.eof && !p.hasBytes()
	if s == Dialer {
		n.acceptHeld(q, src, c)
	}
	return e
}

// drawReadSize randomly chooses how many in-flight bytes the next read returns.
func (n *Net) drawReadSize(now clock.Time, src choice.Source, p *pipe) int {
	chunks := p.chunks
	size := chunks[0].size
	if chunks[0].trickle {
		return 1
	}
	if variant := n.fault(src, fault.Split, n.numCuts(size-1)); variant > 0 {
		return 1 + n.cutAt(variant, size-1)
	}

	due := 0
	for _, c := range chunks[1:] {
		if c.at.earliest > now || c.trickle {
			break
		}
		due++
	}
	for _, c := range chunks[1 : 1+n.fault(src, fault.Join, due)] {
		size += c.size
	}
	return size
}

func (n *Net) countReceived(k *conn, s Side) {
	if s == Dialer && k.write.pending {
		n.probes.Hit(probeEarlyReply)
	}
	if s == Acceptor && k.phase[Dialer] == gone {
		n.probes.Hit(probeStale)
	}
	if k.phase[s] == closing {
		n.probes.Hit(probeLateReceived)
	}
}

// deliverEOF delivers an EOF from side s to its peer. If the peer is a dialer with a pending write, we complete the
// write first so that EventWrote precedes EventClosed.
func (n *Net) deliverEOF(q *clock.Queue, c Conn, s Side) *Event {
	k := &n.conns[c]
	if s == Dialer || !k.write.pending {
		return n.closed(q, c, s.other())
	}

	k.pipe[s].eof = false
	k.pipe[s].blackHole = true
	k.phase[Dialer] = closing
	n.endWrite(q, c)
	return n.newEvent(EventNone, c, s)
}
