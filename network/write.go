package network

import (
	"fmt"

	"ticketing/sim/choice"
	"ticketing/sim/clock"
)

// Write hands data to the transport, which copies it.
//
// A dialer has one write at a time. Its bytes wait if there is no room, and EventWrote ends it. The write of an
// acceptor has no answer, and one for which there is no room resets the connection. Write panics if the connection is
// not open for s, or if s has a write already.
func (n *Net) Write(q *clock.Queue, src choice.Source, c Conn, s Side, data []byte) {
	k := &n.conns[c]
	n.at = c
	if !k.canReceive(s) || s == Dialer && k.write.pending {
		panic(fmt.Sprintf("network: write on connection %d by a side that may not", c))
	}
	switch {
	case s == Dialer:
		n.writeDialer(q, src, c, data)
	case k.phase[s] == closing || len(data) == 0:
		return
	case k.pipe[s].size()+len(data) > n.o.Buffer && !k.losesAll(s):
		n.probes.Hit(probeOverflow)
		n.reset(q, c, 1)
		return
	default:
		n.accept(q, src, c, s, data)
	}
	if k.phase[s] == open && k.canReset() {
		if way := n.fault(src, FaultReset, resetWays); way > 0 {
			n.reset(q, c, way)
		}
	}
}

func (n *Net) writeDialer(q *clock.Queue, src choice.Source, c Conn, data []byte) {
	k := &n.conns[c]
	w := &k.write
	w.pending = true
	if k.phase[Dialer] == closing {
		w.failed = true
		q.Clear(n.slot(c, slotDialer)) // the EventClosed comes after the EventWrote
		n.armOwn(q, c, slotWrote)
		return
	}
	size := n.sizeOfWrite(src, w, len(data))
	if w.halted {
		size = min(size, n.room(c))
		w.n, w.held = size, append(w.held[:0], data[size:]...)
		n.accept(q, src, c, Dialer, data[:size])
		return
	}
	w.held = append(w.held[:0], data[:size]...)
	n.acceptHeld(q, src, c)
	if len(w.held) > 0 {
		n.probes.Hit(probeWait)
	}
}

// sizeOfWrite decides after how many of size bytes a write ends, and how.
func (n *Net) sizeOfWrite(src choice.Source, w *write, size int) int {
	if way := n.fault(src, FaultWriteError, n.cuts(size+1)); way > 0 {
		w.failed = true
		return n.cutAt(way, size+1)
	}
	if way := n.fault(src, FaultShortWrite, n.cuts(size)); way > 0 {
		return n.cutAt(way, size)
	}
	if way := n.fault(src, FaultZeroWindow, n.cuts(size)); way > 0 {
		w.halted = true
		return n.cutAt(way, size)
	}
	return size
}

// cuts is how many of the numbers 0..total-1 are offered as places for a cut, and cutAt is the number for way 1 to
// cuts. They are spread evenly, the first and the last included.
func (n *Net) cuts(total int) int {
	if n.o.Cuts > 0 {
		return min(n.o.Cuts, total)
	}
	return total
}

func (n *Net) cutAt(way, total int) int {
	if n.o.Cuts == 0 || total <= n.o.Cuts || n.o.Cuts == 1 {
		return way - 1
	}
	return (way - 1) * (total - 1) / (n.o.Cuts - 1)
}

// room is how many bytes of the dialer can be accepted.
func (n *Net) room(c Conn) int {
	k := &n.conns[c]
	if k.losesAll(Dialer) {
		return n.o.Buffer
	}
	return n.o.Buffer - k.pipe[Dialer].size()
}

// acceptHeld accepts the bytes that the write holds, as far as there is room, and arms its EventWrote after the last.
func (n *Net) acceptHeld(q *clock.Queue, src choice.Source, c Conn) {
	w := &n.conns[c].write
	if !w.pending || w.halted || q.Armed(n.slot(c, slotWrote)) {
		return
	}
	for room := n.room(c); room > 0 && len(w.held) > 0; room = n.room(c) {
		size := min(room, len(w.held))
		n.accept(q, src, c, Dialer, w.held[:size])
		w.n += size
		w.held = w.held[:copy(w.held, w.held[size:])]
	}
	if len(w.held) > 0 {
		return
	}
	at := window{q.Now(), q.Now() + n.o.WroteMax}
	if n.fault(src, FaultStallWrote, 1) > 0 {
		at = n.stalled(q.Now())
	}
	q.Set(n.slot(c, slotWrote), at.earliest, at.latest)
}

// endWrite ends the write soon, with the bytes that were accepted by now.
func (n *Net) endWrite(q *clock.Queue, c Conn) {
	w := &n.conns[c].write
	if !w.pending {
		return
	}
	w.failed = w.failed || len(w.held) > 0
	w.halted, w.held = false, w.held[:0]
	n.armOwn(q, c, slotWrote)
}

// wrote ends the write. If the dialer is closing, its EventClosed comes next.
func (n *Net) wrote(q *clock.Queue, src choice.Source, c Conn) *Event {
	k := &n.conns[c]
	e := n.newEvent(EventWrote, c, Dialer)
	e.N, e.Failed = k.write.n, k.write.failed
	k.write.clear()
	if k.phase[Dialer] == closing {
		n.armOwn(q, c, slotDialer)
		n.linger(q, src, c, slotDialer)
		if n.fault(src, FaultUnanswered, 1) > 0 {
			e.Kind = EventNone
		}
	}
	return e
}

// accept puts bytes of s on their way.
func (n *Net) accept(q *clock.Queue, src choice.Source, c Conn, s Side, data []byte) {
	k := &n.conns[c]
	if len(data) == 0 {
		return
	}
	if !k.pipe[Dialer].ended && !k.pipe[Acceptor].ended {
		way := n.fault(src, FaultBlackHole, 3)
		k.pipe[s].hole = k.pipe[s].hole || way&1 != 0
		k.pipe[s.other()].hole = k.pipe[s.other()].hole || way&2 != 0
	}
	if k.losesAll(s) {
		n.lost(c, s, len(data))
		return
	}
	at := n.delay(q.Now(), src)
	p := &k.pipe[s]
	p.push(data, chunk{len(data), n.fault(src, FaultTrickle, 1) > 0, at}, n.o.Chunks)
	if len(p.live()) == 1 {
		n.armBytes(q, c, s)
	}
}
