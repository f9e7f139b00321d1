package network

import (
	"fmt"

	"ticketing/sim/choice"
	"ticketing/sim/clock"
)

// Take handles a queue slot that is due and returns its event. The event is valid until the next call.
func (n *Net) Take(q *clock.Queue, src choice.Source, slot int) *Event {
	c, i := n.connOf(slot)
	k := &n.conns[c]
	n.at = c
	switch {
	case i == slotDialer && k.phase[Dialer] == dialing:
		return n.answered(q, c)
	case i == slotDialer && k.opensLate():
		return n.openedLate(q, src, c)
	case i == slotDialer && k.phase[Dialer] == closing:
		return n.closed(q, c, Dialer)
	case i == slotWrote && k.write.pending:
		return n.wrote(q, src, c)
	case i == slotBytes+int(Dialer) && k.canReceive(Acceptor):
		return n.arrive(q, src, c, Dialer)
	case i == slotBytes+int(Acceptor) && k.canReceive(Dialer):
		return n.arrive(q, src, c, Acceptor)
	case i == slotAcceptor && k.phase[Acceptor] == dialing:
		return n.dialed(q, src, c)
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

// newEvent clears the event that Take returns. There is one place for it, so that none is allocated or copied.
func (n *Net) newEvent(kind EventKind, c Conn, s Side) *Event {
	n.event = Event{}
	n.event.Kind, n.event.Conn, n.event.Side = kind, c, s
	return &n.event
}

// HostOf is the host that gets the event of a queue slot, or NoHost: the network itself answers a dial.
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

// arrive delivers what s wrote.
func (n *Net) arrive(q *clock.Queue, src choice.Source, c Conn, s Side) *Event {
	k := &n.conns[c]
	p := &k.pipe[s]
	if !p.hasBytes() {
		return n.arriveEnd(q, c, s)
	}
	if k.canReset() {
		if way := n.fault(src, FaultReset, resetWays); way > 0 {
			n.reset(q, c, way)
			return n.newEvent(EventNone, c, s)
		}
	}
	if s == Dialer && k.phase[Acceptor] == open && n.fault(src, FaultHalfOpen, 1) > 0 {
		k.pipe[Acceptor].hole = true
		e := n.closed(q, c, Acceptor)
		n.acceptHeld(q, src, c)
		return e
	}
	n.out = p.take(n.out[:0], n.piece(q.Now(), src, p), n.soon(q.Now()))
	n.armBytes(q, c, s)
	n.countReceived(k, s.other())
	e := n.newEvent(EventReceived, c, s.other())
	e.Data = n.out
	if s == Dialer {
		n.acceptHeld(q, src, c)
	}
	return e
}

// piece decides how many of the bytes on their way arrive together.
func (n *Net) piece(now clock.Time, src choice.Source, p *pipe) int {
	chunks := p.live()
	size := chunks[0].size
	if chunks[0].trickle {
		return 1
	}
	if way := n.fault(src, FaultSplit, n.cuts(size-1)); way > 0 {
		return 1 + n.cutAt(way, size-1)
	}
	due := 0
	for _, c := range chunks[1:] {
		if c.at.earliest > now || c.trickle {
			break
		}
		due++
	}
	for _, c := range chunks[1 : 1+n.fault(src, FaultJoin, due)] {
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

// arriveEnd delivers the end of what s wrote. A dialer gets the EventWrote of its write before.
func (n *Net) arriveEnd(q *clock.Queue, c Conn, s Side) *Event {
	k := &n.conns[c]
	if s == Dialer || !k.write.pending {
		return n.closed(q, c, s.other())
	}
	k.pipe[s].ended, k.pipe[s].hole = false, true
	k.phase[Dialer] = closing
	n.endWrite(q, c)
	return n.newEvent(EventNone, c, s)
}
