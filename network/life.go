package network

import (
	"ticketing/sim/choice"
	"ticketing/sim/clock"
)

// Dial begins a connection. It reports false if there is none left. The dialer gets EventOpened or EventClosed, or
// nothing: then Close ends the dial.
func (n *Net) Dial(q *clock.Queue, src choice.Source, from, to Host) (Conn, bool) {
	for i := range n.conns {
		k := &n.conns[i]
		if !k.free() {
			continue
		}
		c := Conn(i)
		n.at = c
		k.host = [2]Host{from, to}
		k.phase[Dialer] = dialing
		if n.fault(src, FaultDialHole, 1) == 0 {
			k.phase[Acceptor] = dialing
			n.armCrossing(q, c, Dialer, slotAcceptor, n.delay(q.Now(), src))
		}
		return c, true
	}
	return 0, false
}

// dialed handles a dial that has reached its host.
func (n *Net) dialed(q *clock.Queue, src choice.Source, c Conn) *Event {
	k := &n.conns[c]
	refused := n.listening>>k.host[Acceptor]&1 == 0
	if refused {
		n.probes.Hit(probeRefused)
	} else {
		refused = n.fault(src, FaultRefuse, 1) > 0
	}
	k.phase[Acceptor], k.answer = open, answerOpened
	if refused {
		k.phase[Acceptor], k.answer = gone, answerRefused
	}
	n.armCrossing(q, c, Acceptor, slotDialer, n.soon(q.Now()))
	if refused {
		return n.newEvent(EventNone, c, Acceptor)
	}
	return n.newEvent(EventAccepted, c, Acceptor)
}

// answered handles an answer that has reached the dialer.
func (n *Net) answered(q *clock.Queue, c Conn) *Event {
	k := &n.conns[c]
	refused := k.answer == answerRefused
	k.answer = answerNone
	if refused {
		e := n.closed(q, c, Dialer)
		e.Failed = true
		return e
	}
	k.phase[Dialer] = open
	n.armBytes(q, c, Acceptor)
	return n.newEvent(EventOpened, c, Dialer)
}

// openedLate handles the EventOpened of a dialer that has closed.
func (n *Net) openedLate(q *clock.Queue, src choice.Source, c Conn) *Event {
	n.conns[c].answer = answerNone
	n.armBytes(q, c, Acceptor)
	n.armOwn(q, c, slotDialer)
	n.linger(q, src, c, slotDialer)
	return n.newEvent(EventOpened, c, Dialer)
}

// Close ends the connection for s, which gets its EventClosed soon, after the EventWrote of its write. The other side
// sees the end after the bytes that were accepted before, unless a fault prevents it. Close does nothing for a side
// that has ended already, or that does not have the connection yet.
func (n *Net) Close(q *clock.Queue, src choice.Source, c Conn, s Side) {
	k := &n.conns[c]
	if !k.exists(s) || k.phase[s] == closing {
		return
	}
	n.at = c
	late := s == Dialer && k.phase[s] == dialing && n.fault(src, FaultLateOpen, 1) > 0
	if !late || k.answer != answerOpened {
		n.cancelDial(q, c, s)
	}
	if late {
		k.answer = answerOpened
	}
	k.phase[s] = closing
	p := &k.pipe[s]
	if k.phase[s.other()] != gone && !p.ended {
		if n.fault(src, FaultCloseReset, 1) > 0 {
			n.lose(c, s)
		}
		n.end(q, c, s)
		if p.hasBytes() && n.fault(src, FaultLeftOver, 1) > 0 {
			p.headChunk().at = n.stalled(q.Now())
		}
		n.armBytes(q, c, s)
	}
	switch {
	case s == Acceptor:
		n.armOwn(q, c, slotAcceptor)
	case k.write.pending:
		n.endWrite(q, c)
		n.linger(q, src, c, slotWrote)
	case late:
		at := n.stalled(q.Now())
		q.Set(n.slot(c, slotDialer), at.earliest, at.latest)
	default:
		n.armOwn(q, c, slotDialer)
		n.linger(q, src, c, slotDialer)
	}
}

// linger lets an event that the dialer gets after its close come far later, if that fault happens.
func (n *Net) linger(q *clock.Queue, src choice.Source, c Conn, slot int) {
	if n.fault(src, FaultLinger, 1) > 0 {
		at := n.stalled(q.Now())
		q.Set(n.slot(c, slot), at.earliest, at.latest)
	}
}

// cancelDial ends a dial of s that has no answer yet.
func (n *Net) cancelDial(q *clock.Queue, c Conn, s Side) {
	k := &n.conns[c]
	if s == Acceptor || k.phase[Dialer] != dialing {
		return
	}
	k.answer = answerNone
	q.Clear(n.slot(c, slotDialer))
	n.lose(c, Acceptor) // a dialer without an EventOpened gets no bytes
	k.pipe[Acceptor].hole = true
	if k.phase[Acceptor] == dialing {
		k.phase[Acceptor] = gone
		q.Clear(n.slot(c, slotAcceptor))
	}
}

// lose destroys the bytes that s has on their way.
func (n *Net) lose(c Conn, s Side) {
	p := &n.conns[c].pipe[s]
	n.lost(c, s, p.size())
	p.drop()
}

func (n *Net) lost(c Conn, s Side, size int) {
	if size > 0 {
		n.incidents = append(n.incidents, Incident{Conn: c, Lost: size, From: s})
	}
}

// InFlight is how many bytes of s can still arrive, with those that its write holds.
func (n *Net) InFlight(c Conn, s Side) int {
	k := &n.conns[c]
	if s == Acceptor {
		return k.pipe[s].size()
	}
	return k.pipe[s].size() + len(k.write.held)
}

// end ends what s writes.
func (n *Net) end(q *clock.Queue, c Conn, s Side) {
	p := &n.conns[c].pipe[s]
	p.ended, p.endAt = true, n.soon(q.Now())
	if p.hole {
		n.endSilently(q, c, s)
	}
}

// endSilently ends s so that the other side does not see it. A dialer waits for ever. An acceptor gives up after a
// time, or its connection would never be free again.
func (n *Net) endSilently(q *clock.Queue, c Conn, s Side) {
	p := &n.conns[c].pipe[s]
	p.hole, p.ended = true, false
	if s == Dialer {
		p.ended, p.endAt = true, window{q.Now() + n.o.KeepAlive, q.Now() + 2*n.o.KeepAlive}
	}
}

// closed makes s gone, and the connection free if it was the last side.
func (n *Net) closed(q *clock.Queue, c Conn, s Side) *Event {
	n.remove(q, c, s)
	return n.newEvent(EventClosed, c, s)
}

func (n *Net) remove(q *clock.Queue, c Conn, s Side) {
	k := &n.conns[c]
	k.phase[s] = gone
	n.lose(c, s.other())
	k.pipe[s.other()].clear()
	q.Clear(n.slot(c, slotBytes+int(s.other())))
	if s == Dialer {
		k.answer = answerNone
		k.write.clear()
		q.Clear(n.slot(c, slotDialer))
		q.Clear(n.slot(c, slotWrote))
	} else {
		q.Clear(n.slot(c, slotAcceptor))
	}
	if k.free() {
		k.clear()
	}
}

// Cut resets the connection now. The bytes on their way are lost, or those of one direction survive.
func (n *Net) Cut(q *clock.Queue, src choice.Source, c Conn) {
	if !n.conns[c].free() {
		n.probes.Hit(probeCut)
		n.reset(q, c, 1+src.Choose(choice.Label{Stream: choice.Network, Name: "net.cut-loss"}, resetWays))
	}
}

// The ways of a reset: way 1 loses all bytes on their way, and these keep those of one side.
const (
	resetKeepsDialer   = 2 + int(Dialer)
	resetKeepsAcceptor = 2 + int(Acceptor)
	resetWays          = 3
)

func (n *Net) reset(q *clock.Queue, c Conn, way int) {
	k := &n.conns[c]
	if k.phase[Dialer] == dialing && !k.canReceive(Acceptor) {
		k.phase[Acceptor], k.answer = gone, answerRefused
		q.Clear(n.slot(c, slotAcceptor))
		n.armCrossing(q, c, Acceptor, slotDialer, n.soon(q.Now()))
		return
	}
	for s, keep := range [2]int{resetKeepsDialer, resetKeepsAcceptor} {
		if k.phase[Side(s).other()] == gone {
			continue
		}
		if way != keep {
			n.lose(c, Side(s))
		}
		k.pipe[s].hole = false
		n.end(q, c, Side(s))
		n.armBytes(q, c, Side(s))
	}
	n.endWrite(q, c)
}

// Crash ends every connection of h without an event for it, and stops its listening. The other sides see a reset after
// the bytes that h had on their way, or, by faults, no such bytes, or nothing at all. A dial on its way to h goes on.
func (n *Net) Crash(q *clock.Queue, src choice.Source, h Host) {
	n.SetListening(h, false)
	for i := range n.conns {
		for _, s := range [2]Side{Dialer, Acceptor} {
			k := &n.conns[i]
			if k.host[s] == h && k.exists(s) {
				n.crash(q, src, Conn(i), s)
			}
		}
	}
}

func (n *Net) crash(q *clock.Queue, src choice.Source, c Conn, s Side) {
	k := &n.conns[c]
	p := &k.pipe[s]
	n.probes.Hit(probeCrash)
	n.at = c
	n.cancelDial(q, c, s)
	if k.phase[s.other()] != gone {
		if p.hasBytes() && n.fault(src, FaultCrashLoss, 1) > 0 {
			n.lose(c, s)
		}
		switch {
		case p.ended:
		case n.fault(src, FaultCrashUnnoticed, 1) > 0:
			n.endSilently(q, c, s)
		default:
			n.end(q, c, s)
		}
		n.armBytes(q, c, s)
	}
	n.remove(q, c, s)
	n.acceptHeld(q, src, c)
}
