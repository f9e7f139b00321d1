package network

import (
	"ticketing/model/probe"
	"ticketing/sim/choice"
	"ticketing/sim/clock"
	"ticketing/sim/state"
)

// The queue slots of a connection, from base + slotsPerConn * its number on.
const (
	slotDialer   = iota // the answer to its dial, or its EventClosed
	slotWrote           // its EventWrote
	slotBytes           // + Side: what that side wrote, and its end
	_                   // (the second of these)
	slotAcceptor        // the dial, or its EventClosed
	slotsPerConn
)

// Net is the network between the hosts of a world. The zero Net has no hosts; Reset gives it some.
type Net struct {
	o         Options
	base      int
	healed    bool
	listening uint64   // a bit for each host
	blocked   []uint64 // by sending host: a bit for each receiving one
	conns     []conn
	left      Budgets

	// What is no part of the state.
	event     Event // of the last Take
	out       []byte
	probes    *probe.Counts
	incidents []Incident
	at        Conn // the connection that is being handled
}

// Reset makes n a network without faults on which nothing has happened: no host listens. It uses the Slots queue slots
// from base on, which are idle. It panics if an option is out of bounds.
func (n *Net) Reset(o Options, base int) {
	n.o, n.base, n.healed, n.listening = o.withDefaults(), base, false, 0
	n.left, n.incidents = o.Budgets, n.incidents[:0]
	n.blocked, n.conns = state.Resize(n.blocked, n.o.Hosts), state.Resize(n.conns, n.o.Conns)
	clear(n.blocked)
	for i := range n.conns {
		n.conns[i].clear()
	}
}

// Slots is how many queue slots n uses.
func (n *Net) Slots() int { return n.o.Conns * slotsPerConn }

// SetProbes makes n count its coverage probes in c. Nil turns counting off. Reset and CopyFrom keep the setting.
func (n *Net) SetProbes(c *probe.Counts) { n.probes = c }

// SetListening says whether dials to h are accepted.
func (n *Net) SetListening(h Host, up bool) {
	n.listening &^= 1 << h
	if up {
		n.listening |= 1 << h
	}
}

// Partition holds back everything from one host to another, or lets it go on. Nothing is lost by it.
func (n *Net) Partition(q *clock.Queue, from, to Host, on bool) {
	if n.Partitioned(from, to) == on {
		return
	}
	n.blocked[from] ^= 1 << to
	for c := range n.conns {
		k := &n.conns[c]
		for _, s := range [2]Side{Dialer, Acceptor} {
			if !k.free() && k.host[s] == from && k.host[s.other()] == to {
				n.armFrom(q, Conn(c), s)
			}
		}
	}
}

// Partitioned reports whether everything from one host to another is held back.
func (n *Net) Partitioned(from, to Host) bool { return n.blocked[from]>>to&1 != 0 }

// healedBuffer is the least buffer of a healed network.
const healedBuffer = 1 << 16

// Heal ends the faults for good: partitions and stalls are over, halted writes go on, and buffers have room. A
// connection that is dead already without an end (a black hole, a half-open one, a dial that is never answered) stays
// so until a side closes it.
func (n *Net) Heal(q *clock.Queue) {
	n.healed = true
	n.o.Faults = Faults{}
	// With a buffer smaller than its replies, an acceptor would reset its connections for ever.
	n.o.Buffer = max(n.o.Buffer, healedBuffer)
	clear(n.blocked)
	now := q.Now()
	for i := range n.conns {
		c, k := Conn(i), &n.conns[i]
		if k.free() {
			continue
		}
		k.pipe[Dialer].endStalls(now, now+n.o.DelayMax)
		k.pipe[Acceptor].endStalls(now, now+n.o.DelayMax)
		n.armFrom(q, c, Dialer)
		n.armFrom(q, c, Acceptor)
		if slot := n.slot(c, slotWrote); q.Armed(slot) {
			q.Set(slot, now, now+n.o.WroteMax)
		}
		if slot := n.slot(c, slotDialer); q.Armed(slot) && k.phase[Dialer] == closing {
			q.Set(slot, now, now+n.o.WroteMax)
		}
		k.write.halted = false
		n.acceptHeld(q, nil, c) // without faults there is no choice
	}
}

// CopyFrom makes n equal to src, except for its probes. It reuses the memory of n.
func (n *Net) CopyFrom(src *Net) {
	n.o, n.base, n.healed, n.listening, n.left = src.o, src.base, src.healed, src.listening, src.left
	n.blocked, n.conns = append(n.blocked[:0], src.blocked...), state.Resize(n.conns, len(src.conns))
	for i := range n.conns {
		n.conns[i].copyFrom(&src.conns[i])
	}
}

// AppendState appends the canonical encoding of n: two Nets with equal options, base and encodings behave alike, if the
// encodings of their queues are equal too.
func (n *Net) AppendState(now clock.Time, dst []byte) []byte {
	e := state.Encoder{Dst: dst}
	e.Bool(n.healed)
	if n.o.Budgets != (Budgets{}) {
		e.Dst = append(e.Dst, n.left[:]...)
	}
	e.Uint(n.listening)
	e.Uint(n.blocked...)
	for i := range n.conns {
		n.conns[i].append(&e, now)
	}
	return e.Dst
}

func (n *Net) slot(c Conn, i int) int { return n.base + int(c)*slotsPerConn + i }

// soon is when something that is sent now arrives.
func (n *Net) soon(now clock.Time) window { return window{now + n.o.DelayMin, now + n.o.DelayMax} }

// stalled is soon for what stalls.
func (n *Net) stalled(now clock.Time) window { return window{now + n.o.StallMin, now + n.o.StallMax} }

// delay is soon, or stalled if that fault happens.
func (n *Net) delay(now clock.Time, src choice.Source) window {
	if n.fault(src, FaultStall, 1) > 0 {
		return n.stalled(now)
	}
	return n.soon(now)
}

// armFrom arms again what is on its way from s.
func (n *Net) armFrom(q *clock.Queue, c Conn, s Side) {
	k := &n.conns[c]
	if s == Dialer && k.phase[Acceptor] == dialing {
		n.armCrossing(q, c, s, slotAcceptor, n.soon(q.Now()))
	}
	if s == Acceptor && k.answer != answerNone && k.phase[Dialer] == dialing {
		n.armCrossing(q, c, s, slotDialer, n.soon(q.Now()))
	}
	n.armBytes(q, c, s)
}

// armBytes arms the next bytes from s, or its end.
func (n *Net) armBytes(q *clock.Queue, c Conn, s Side) {
	k := &n.conns[c]
	p := &k.pipe[s]
	switch {
	case k.canReceive(s.other()) && p.hasBytes():
		n.armCrossing(q, c, s, slotBytes+int(s), p.headChunk().at)
	case k.canReceive(s.other()) && p.ended && p.hole:
		// The other side stops waiting by itself, whether there is a partition or not.
		q.Set(n.slot(c, slotBytes+int(s)), p.endAt.earliest, p.endAt.latest)
	case k.canReceive(s.other()) && p.ended:
		n.armCrossing(q, c, s, slotBytes+int(s), p.endAt)
	default:
		q.Clear(n.slot(c, slotBytes+int(s)))
	}
}

// armCrossing arms what crosses the network from s, unless a partition blocks it.
func (n *Net) armCrossing(q *clock.Queue, c Conn, s Side, slot int, at window) {
	k := &n.conns[c]
	if n.Partitioned(k.host[s], k.host[s.other()]) {
		n.probes.Hit(probeBlocked)
		q.Clear(n.slot(c, slot))
		return
	}
	q.Set(n.slot(c, slot), at.earliest, at.latest)
}

// armOwn arms an event that a side gets from its own host.
func (n *Net) armOwn(q *clock.Queue, c Conn, slot int) {
	q.Set(n.slot(c, slot), q.Now(), q.Now()+n.o.WroteMax)
}
