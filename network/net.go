package network

import (
	"ticketing/model/fault"
	"ticketing/model/probe"
	"ticketing/model/state"
	"ticketing/sim/engine/choice"
	"ticketing/sim/engine/clock"
)

// Offsets of a connection's queue slots, which start at base + slotsPerConn*Conn.
const (
	slotDialer   = iota // the result of the dial, or the dialer's EventClosed
	slotWrote           // the dialer's EventWrote
	slotBytes           // slotBytes+Side delivers the bytes and the EOF that Side sent
	_                   // slotBytes+Acceptor
	slotAcceptor        // the arrival of the dial, or the acceptor's EventClosed
	slotsPerConn
)

// Net is a simulated network. Call Reset before use, and pass the same queue to all methods. A Net is not safe for
// concurrent use.
type Net struct {
	Faults Injector `state:"own"` // must be set before Reset; CopyFrom does not copy it

	opts       Options `state:"config"`
	base       int     `state:"config"` // first queue slot
	healed     bool
	listening  uint64   // bit set of listening hosts
	partitions []uint64 // for each sender, the bit set of hosts that it cannot reach
	conns      []conn

	// The remaining fields are neither copied nor encoded.
	event   Event         `state:"scratch"` // storage for the result of Take
	out     []byte        `state:"scratch"` // storage for event.Data
	probes  *probe.Counts `state:"own"`
	losses  []Loss        `state:"scratch"`
	current Conn          `state:"scratch"` // the connection to which faults are attributed
}

// Reset initializes the network with no connections, partitions or listeners. The network will use the queue slots
// [base, base+n.Slots()), which must be idle. Reset panics if an option is out of bounds.
func (n *Net) Reset(o Options, base int) {
	n.opts = o.withDefaults()
	n.base = base
	n.healed = false
	n.listening = 0
	n.losses = n.losses[:0]

	n.partitions = state.Resize(n.partitions, n.opts.Hosts)
	n.conns = state.Resize(n.conns, n.opts.Conns)
	clear(n.partitions)
	for i := range n.conns {
		n.conns[i].clear()
	}
}

// Slots returns the number of queue slots that n uses.
func (n *Net) Slots() int { return n.opts.Conns * slotsPerConn }

// SetProbes makes the network count probe hits in c. Passing nil disables counting. Reset and CopyFrom preserve this
// setting.
func (n *Net) SetProbes(c *probe.Counts) { n.probes = c }

// SetListening sets whether h accepts dials.
func (n *Net) SetListening(h Host, up bool) {
	n.listening &^= 1 << h
	if up {
		n.listening |= 1 << h
	}
}

// Partition starts or ends a one-way partition between two hosts. Traffic is held back, not dropped.
func (n *Net) Partition(q *clock.Queue, from, to Host, on bool) {
	if n.Partitioned(from, to) == on {
		return
	}
	n.partitions[from] ^= 1 << to
	for c := range n.conns {
		k := &n.conns[c]
		for _, s := range [2]Side{Dialer, Acceptor} {
			if !k.free() && k.host[s] == from && k.host[s.other()] == to {
				n.armFrom(q, Conn(c), s)
			}
		}
	}
}

// Partitioned reports whether there is a partition in the given direction.
func (n *Net) Partitioned(from, to Host) bool { return n.partitions[from]>>to&1 != 0 }

// buffer returns the limit on the bytes in flight in one direction.
func (n *Net) buffer() int {
	if n.healed { // if its replies did not fit in the buffer, an acceptor would keep resetting connections
		return max(n.opts.Buffer, 1<<20)
	}
	return n.opts.Buffer
}

// Resume re-enables faults after Heal.
func (n *Net) Resume() { n.healed = false }

// Heal disables all faults until the next call to Resume or Reset. It ends partitions and stalls, resumes blocked
// writes and enlarges small buffers. It does not repair black-holed connections, half-open connections or lost dials,
// which remain unresponsive until one side closes them.
func (n *Net) Heal(q *clock.Queue) {
	n.healed = true
	clear(n.partitions)

	now := q.Now()
	for i := range n.conns {
		c := Conn(i)
		k := &n.conns[i]
		if k.free() {
			continue
		}

		k.pipe[Dialer].endStalls(now, now+n.opts.DelayMax)
		k.pipe[Acceptor].endStalls(now, now+n.opts.DelayMax)
		n.armFrom(q, c, Dialer)
		n.armFrom(q, c, Acceptor)
		if q.Armed(n.slot(c, slotWrote)) {
			n.armLocal(q, c, slotWrote)
		}
		if q.Armed(n.slot(c, slotDialer)) && k.phase[Dialer] == closing {
			n.armLocal(q, c, slotDialer)
		}

		k.write.halted = false
		n.acceptHeld(q, nil, c) // no source is needed: disabled faults make no draws
	}
}

// CopyFrom makes n a deep copy of src, reusing existing memory. It does not copy probe counters, and it discards any
// pending [Loss] records in n.
func (n *Net) CopyFrom(src *Net) {
	n.losses = n.losses[:0]
	n.opts = src.opts
	n.base = src.base
	n.healed = src.healed
	n.listening = src.listening
	n.partitions = append(n.partitions[:0], src.partitions...)
	n.conns = state.Resize(n.conns, len(src.conns))
	for i := range n.conns {
		n.conns[i].copyFrom(&src.conns[i])
	}
}

// AppendState appends the canonical encoding of the network, with times relative to now. The encoding omits the event
// queue and the arguments to Reset. All else being equal, networks with the same encoding behave identically.
func (n *Net) AppendState(now clock.Time, dst []byte) []byte {
	e := state.Encoder{Dst: dst}
	e.Bool(n.healed)
	e.Uint(n.listening)
	e.Uint(n.partitions...)
	for i := range n.conns {
		n.conns[i].encode(&e, now)
	}
	return e.Dst
}

func (n *Net) slot(c Conn, i int) int { return n.base + int(c)*slotsPerConn + i }

// normalWindow returns the arrival window of something sent now.
func (n *Net) normalWindow(now clock.Time) window {
	return window{earliest: now + n.opts.DelayMin, latest: now + n.opts.DelayMax}
}

// stalledWindow is like normalWindow, but for a stalled delivery.
func (n *Net) stalledWindow(now clock.Time) window {
	return window{earliest: now + n.opts.StallMin, latest: now + n.opts.StallMax}
}

// delay returns the arrival window of something sent now, possibly injecting fault.Stall.
func (n *Net) delay(now clock.Time, src choice.Source) window {
	if n.fault(src, fault.Stall, 1) > 0 {
		return n.stalledWindow(now)
	}
	return n.normalWindow(now)
}

// armFrom reschedules everything in flight from s.
func (n *Net) armFrom(q *clock.Queue, c Conn, s Side) {
	k := &n.conns[c]
	if s == Dialer && k.phase[Acceptor] == dialing {
		n.armRemote(q, c, s, slotAcceptor, n.normalWindow(max(q.Now(), k.leavesAt)))
	}
	if s == Acceptor && k.dialResult != resultNone && k.phase[Dialer] == dialing {
		n.armRemote(q, c, s, slotDialer, n.normalWindow(q.Now()))
	}
	n.armBytes(q, c, s)
}

// armBytes schedules the delivery of the next bytes from s, or of its EOF.
func (n *Net) armBytes(q *clock.Queue, c Conn, s Side) {
	k := &n.conns[c]
	p := &k.pipe[s]
	switch {
	case k.canReceive(s.other()) && p.hasBytes():
		n.armRemote(q, c, s, slotBytes+int(s), p.chunks[0].at)
	case k.canReceive(s.other()) && p.eof && p.blackHole:
		// This is the peer's keep-alive timeout, which a partition does not delay.
		n.arm(q, c, slotBytes+int(s), p.eofAt)
	case k.canReceive(s.other()) && p.eof:
		n.armRemote(q, c, s, slotBytes+int(s), p.eofAt)
	default:
		q.Clear(n.slot(c, slotBytes+int(s)))
	}
}

// armRemote schedules an event that travels from s to its peer, unless a partition holds it back.
func (n *Net) armRemote(q *clock.Queue, c Conn, s Side, slot int, at window) {
	k := &n.conns[c]
	if n.Partitioned(k.host[s], k.host[s.other()]) {
		n.probes.Hit(probePartitioned)
		q.Clear(n.slot(c, slot))
		return
	}
	n.arm(q, c, slot, at)
}

// armLocal schedules a local event, such as a write completion, that does not cross the network.
func (n *Net) armLocal(q *clock.Queue, c Conn, slot int) {
	q.Set(n.slot(c, slot), q.Now(), q.Now()+n.opts.WroteMax)
}

// arm schedules the given slot of connection c.
func (n *Net) arm(q *clock.Queue, c Conn, slot int, at window) {
	q.Set(n.slot(c, slot), at.earliest, at.latest)
}
