package network

import (
	"ticketing/model/fault"
	"ticketing/sim/engine/choice"
	"ticketing/sim/engine/clock"
)

// Dial starts connecting one host to another. It returns false if all connections are in use. The dialer later receives
// EventOpened or EventClosed. The dial may also go unanswered, in which case the dialer must call Close.
func (n *Net) Dial(q *clock.Queue, src choice.Source, from, to Host) (Conn, bool) {
	return n.DialAfter(q, src, from, to, 0)
}

// NextConn returns the connection that the next dial will use. It reports false if all are in use.
func (n *Net) NextConn() (Conn, bool) {
	for i := range n.conns {
		if n.conns[i].free() {
			return Conn(i), true
		}
	}
	return 0, false
}

// DialAfter is like Dial, but the dial leaves the dialer only after the given delay, even if Heal is called. With a
// delay of [clock.Never], the dial never gets a response.
func (n *Net) DialAfter(q *clock.Queue, src choice.Source, from, to Host, delay clock.Time) (Conn, bool) {
	c, ok := n.NextConn()
	if !ok {
		return 0, false
	}

	n.current = c
	k := &n.conns[c]
	k.host = [2]Host{from, to}
	k.phase[Dialer] = dialing
	if delay != clock.Never && n.fault(src, fault.DialHole, 1) == 0 {
		k.phase[Acceptor] = dialing
		k.leavesAt = q.Now() + delay
		n.armRemote(q, c, Dialer, slotAcceptor, n.delay(k.leavesAt, src))
	}
	return c, true
}

// acceptDial accepts or refuses a dial that has reached its destination.
func (n *Net) acceptDial(q *clock.Queue, src choice.Source, c Conn) *Event {
	k := &n.conns[c]
	refused := n.listening>>k.host[Acceptor]&1 == 0
	if refused {
		n.probes.Hit(probeRefused)
	} else {
		refused = n.fault(src, fault.Refuse, 1) > 0
	}

	k.phase[Acceptor] = open
	k.dialResult = resultOpened
	if refused {
		k.phase[Acceptor] = gone
		k.dialResult = resultRefused
	}
	n.armRemote(q, c, Acceptor, slotDialer, n.normalWindow(q.Now()))
	if refused {
		return n.newEvent(EventNone, c, Acceptor)
	}
	return n.newEvent(EventAccepted, c, Acceptor)
}

// completeDial delivers the result of a dial to the dialer.
func (n *Net) completeDial(q *clock.Queue, c Conn) *Event {
	k := &n.conns[c]
	refused := k.dialResult == resultRefused
	k.dialResult = resultNone
	if refused {
		e := n.closed(q, c, Dialer)
		e.Failed = true
		return e
	}

	k.phase[Dialer] = open
	n.armBytes(q, c, Acceptor)
	return n.newEvent(EventOpened, c, Dialer)
}

// openedLate delivers EventOpened to a dialer that has already called Close.
func (n *Net) openedLate(q *clock.Queue, src choice.Source, c Conn) *Event {
	n.conns[c].dialResult = resultNone
	n.armBytes(q, c, Acceptor)
	n.armLocal(q, c, slotDialer)
	n.linger(q, src, c, slotDialer)
	return n.newEvent(EventOpened, c, Dialer)
}

// Close closes side s of c. The closing side receives EventWrote for any pending write, followed by EventClosed. Unless
// a fault intervenes, the peer receives the bytes in flight, followed by EventClosed. Close does nothing if s is
// already closed or has not yet accepted the connection.
func (n *Net) Close(q *clock.Queue, src choice.Source, c Conn, s Side) {
	k := &n.conns[c]
	if !k.exists(s) || k.phase[s] == closing {
		return
	}
	n.current = c

	// Abort any dial in progress, unless fault.LateOpen makes it succeed after the close.
	late := s == Dialer && k.phase[s] == dialing && n.fault(src, fault.LateOpen, 1) > 0
	if !late || k.dialResult != resultOpened {
		n.cancelDial(q, c, s)
	}
	if late {
		k.dialResult = resultOpened
	}
	k.phase[s] = closing

	// Notify the peer.
	p := &k.pipe[s]
	if k.phase[s.other()] != gone && !p.eof {
		if n.fault(src, fault.CloseReset, 1) > 0 {
			k.reset = true
			n.lose(c, s)
		}
		n.end(q, c, s)
		if p.hasBytes() && n.fault(src, fault.LeftOver, 1) > 0 {
			p.chunks[0].at = n.stalledWindow(q.Now())
		}
		n.armBytes(q, c, s)
	}

	// Schedule the closing side's next event.
	switch {
	case s == Acceptor:
		n.armLocal(q, c, slotAcceptor)
	case k.write.pending:
		n.endWrite(q, c)
		n.linger(q, src, c, slotWrote)
	case late:
		n.arm(q, c, slotDialer, n.stalledWindow(q.Now()))
	default:
		n.armLocal(q, c, slotDialer)
		n.linger(q, src, c, slotDialer)
	}
}

// linger may inject fault.Linger, which delays a closing dialer's next event.
func (n *Net) linger(q *clock.Queue, src choice.Source, c Conn, slot int) {
	if n.fault(src, fault.Linger, 1) > 0 {
		n.arm(q, c, slot, n.stalledWindow(q.Now()))
	}
}

// cancelDial aborts the dial if s is a dialer still waiting for the result.
func (n *Net) cancelDial(q *clock.Queue, c Conn, s Side) {
	k := &n.conns[c]
	if s == Acceptor || k.phase[Dialer] != dialing {
		return
	}
	k.dialResult = resultNone
	q.Clear(n.slot(c, slotDialer))
	n.lose(c, Acceptor) // a dialer that never opens must not receive bytes
	k.pipe[Acceptor].blackHole = true
	if k.phase[Acceptor] == dialing {
		k.phase[Acceptor] = gone
		q.Clear(n.slot(c, slotAcceptor))
	}
}

// lose drops the bytes in flight from s.
func (n *Net) lose(c Conn, s Side) {
	p := &n.conns[c].pipe[s]
	n.reportLoss(c, s, p.size())
	p.drop()
}

func (n *Net) reportLoss(c Conn, s Side, size int) {
	if size > 0 {
		n.losses = append(n.losses, Loss{Conn: c, From: s, Size: size})
	}
}

// InFlight returns how many bytes from s may still arrive, including those that a pending write has yet to send.
func (n *Net) InFlight(c Conn, s Side) int {
	k := &n.conns[c]
	if s == Acceptor {
		return k.pipe[s].size()
	}
	return k.pipe[s].size() + len(k.write.held)
}

// end sends an EOF from s.
func (n *Net) end(q *clock.Queue, c Conn, s Side) {
	p := &n.conns[c].pipe[s]
	p.eof = true
	p.eofAt = n.normalWindow(q.Now())
	if p.blackHole {
		n.endSilently(q, c, s)
	}
}

// endSilently ends the stream from side s without notifying the peer. If the peer is the dialer, it never finds out. If
// the peer is the acceptor, its keep-alive eventually times out, freeing the connection for reuse.
func (n *Net) endSilently(q *clock.Queue, c Conn, s Side) {
	p := &n.conns[c].pipe[s]
	p.blackHole = true
	p.eof = false
	if s == Dialer {
		p.eof = true
		p.eofAt = window{earliest: q.Now() + n.opts.KeepAlive, latest: q.Now() + 2*n.opts.KeepAlive}
	}
}

// closed removes side s and returns its EventClosed.
func (n *Net) closed(q *clock.Queue, c Conn, s Side) *Event {
	e := n.newEvent(EventClosed, c, s)
	e.Failed = n.conns[c].reset
	n.remove(q, c, s)
	return e
}

// remove discards side s and its pending events, and frees the connection if the peer is gone too.
func (n *Net) remove(q *clock.Queue, c Conn, s Side) {
	k := &n.conns[c]
	k.phase[s] = gone
	n.lose(c, s.other())
	k.pipe[s.other()].clear()
	q.Clear(n.slot(c, slotBytes+int(s.other())))
	if s == Dialer {
		k.dialResult = resultNone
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

// Cut resets c if it is in use. A random draw decides whether in-flight bytes are lost in one direction or both.
func (n *Net) Cut(q *clock.Queue, src choice.Source, c Conn) {
	if !n.conns[c].free() {
		n.probes.Hit(probeCut)
		n.reset(q, c, 1+src.Choose(choice.Label{Stream: choice.Network, Name: "net.cut-loss"}, resetVariants))
	}
}

// Reset variants, which determine whose in-flight bytes are still delivered.
const (
	resetKeepsNone     = 1
	resetKeepsDialer   = 2 + int(Dialer)
	resetKeepsAcceptor = 2 + int(Acceptor)
	resetVariants      = 3
)

func (n *Net) reset(q *clock.Queue, c Conn, variant int) {
	k := &n.conns[c]
	if k.phase[Dialer] == dialing && !k.canReceive(Acceptor) {
		k.phase[Acceptor] = gone
		k.dialResult = resultRefused
		q.Clear(n.slot(c, slotAcceptor))
		n.armRemote(q, c, Acceptor, slotDialer, n.normalWindow(q.Now()))
		return
	}

	k.reset = true
	for s, keep := range [2]int{resetKeepsDialer, resetKeepsAcceptor} {
		if k.phase[Side(s).other()] == gone {
			continue
		}
		if variant != keep {
			n.lose(c, Side(s))
		}
		k.pipe[s].blackHole = false
		n.end(q, c, Side(s))
		n.armBytes(q, c, Side(s))
	}
	n.endWrite(q, c)
}

// Crash simulates a crash of host h. The host stops listening and loses all its connections without receiving any
// events. Each peer normally receives the bytes in flight and then EventClosed, but a fault may drop the bytes or hide
// the crash from the peer. Dials that have not yet reached the host stay in flight.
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
	n.current = c
	n.cancelDial(q, c, s)

	if k.phase[s.other()] != gone {
		if p.hasBytes() && n.fault(src, fault.CrashLoss, 1) > 0 {
			k.reset = true
			n.lose(c, s)
		}
		switch {
		case p.eof:
		case n.fault(src, fault.SilentCrash, 1) > 0:
			n.endSilently(q, c, s)
		default:
			n.end(q, c, s)
		}
		n.armBytes(q, c, s)
	}
	n.remove(q, c, s)
	n.acceptHeld(q, src, c)
}
