package network

import (
	"fmt"

	"ticketing/model/fault"
	"ticketing/sim/engine/choice"
	"ticketing/sim/engine/clock"
)

// Write sends a copy of data from side s of c.
//
// A dialer may have one write pending at a time. The write waits for buffer space and completes with EventWrote. An
// acceptor's write has no completion event and resets the connection if the buffer is full. Write panics if s is not
// yet open, has received EventClosed, or has a write pending.
func (n *Net) Write(q *clock.Queue, src choice.Source, c Conn, s Side, data []byte) {
	k := &n.conns[c]
	n.current = c
	if !k.canReceive(s) || s == Dialer && k.write.pending {
		panic(fmt.Sprintf("network: connection %d is not open or has a write pending", c))
	}

	switch {
	case s == Dialer:
		n.writeDialer(q, src, c, data)
	case k.phase[s] == closing || len(data) == 0:
		return
	case k.pipe[s].size()+len(data) > n.buffer() && !k.losesAll(s):
		n.Faults.Inject(fault.Overflow, c)
		n.reset(q, c, resetKeepsNone)
		return
	default:
		n.accept(q, src, c, s, data)
	}

	if k.phase[s] == open && k.canReset() {
		if variant := n.fault(src, fault.Reset, resetVariants); variant > 0 {
			n.reset(q, c, variant)
		}
	}
}

// Reserve reserves up to size bytes of buffer space for the dialer's next write on c and returns the number reserved.
// Use it to simulate send(2), which reports its byte count immediately. The dialer must be open and have no pending
// write.
//
// The dialer may call Reserve repeatedly until a call returns less than size. It must then Write exactly the number of
// bytes reserved, even zero, before the next event. The resulting EventWrote means that c is writable again. If the
// event has Failed set, c was reset instead.
//
// Reservations are not part of the encoded state.
func (n *Net) Reserve(src choice.Source, c Conn, size int) int {
	n.current = c
	w := &n.conns[c].write
	accepted := min(n.drawWriteSize(src, w, size), n.freeSpace(c)-w.promised)
	w.reserved = true
	w.promised += accepted
	w.short = accepted < size
	return accepted
}

func (n *Net) writeReserved(q *clock.Queue, src choice.Source, c Conn, data []byte) {
	w := &n.conns[c].write
	w.n = len(data)
	n.accept(q, src, c, Dialer, data)
	if w.failed { // a real socket never fails in just one direction
		n.reset(q, c, resetKeepsDialer)
		return
	}
	n.acceptHeld(q, src, c)
}

func (n *Net) writeDialer(q *clock.Queue, src choice.Source, c Conn, data []byte) {
	k := &n.conns[c]
	w := &k.write
	w.pending = true
	if k.phase[Dialer] == closing {
		w.failed = true
		q.Clear(n.slot(c, slotDialer)) // EventClosed must follow EventWrote
		n.armLocal(q, c, slotWrote)
		return
	}
	if w.reserved {
		n.writeReserved(q, src, c, data)
		return
	}

	size := n.drawWriteSize(src, w, len(data))
	if w.halted {
		size = min(size, n.freeSpace(c))
		w.n = size
		w.held = append(w.held[:0], data[size:]...)
		n.accept(q, src, c, Dialer, data[:size])
		return
	}

	w.held = append(w.held[:0], data[:size]...)
	n.acceptHeld(q, src, c)
	if len(w.held) > 0 {
		n.probes.Hit(probeWait)
	}
}

// drawWriteSize randomly chooses how many bytes of a write the transport accepts, up to size. It sets w.failed if the
// write should then fail, or w.halted if the write should block.
func (n *Net) drawWriteSize(src choice.Source, w *write, size int) int {
	if variant := n.fault(src, fault.WriteError, n.numCuts(size+1)); variant > 0 {
		w.failed = true
		return n.cutAt(variant, size+1)
	}
	if variant := n.fault(src, fault.ShortWrite, n.numCuts(size)); variant > 0 {
		return n.cutAt(variant, size)
	}
	if variant := n.fault(src, fault.ZeroWindow, n.numCuts(size)); variant > 0 {
		w.halted = true
		return n.cutAt(variant, size)
	}
	return size
}

// numCuts returns the number of offsets in [0, total) at which a fault may cut a read or write.
func (n *Net) numCuts(total int) int {
	if n.opts.Cuts > 0 {
		return min(n.opts.Cuts, total)
	}
	return total
}

// cutAt maps a variant in [1, numCuts(total)] to its offset. See Options.Cuts.
func (n *Net) cutAt(variant, total int) int {
	if n.opts.Cuts == 0 || total <= n.opts.Cuts || n.opts.Cuts == 1 {
		return variant - 1
	}
	return (variant - 1) * (total - 1) / (n.opts.Cuts - 1)
}

// freeSpace returns the number of unused bytes in the dialer's send buffer.
func (n *Net) freeSpace(c Conn) int {
	k := &n.conns[c]
	if k.losesAll(Dialer) {
		return n.buffer()
	}
	return max(0, n.buffer()-k.pipe[Dialer].size()) // Resume may have made the buffer smaller
}

// acceptHeld moves bytes from the pending write into the send buffer until the buffer is full. If no bytes remain,
// acceptHeld schedules EventWrote.
func (n *Net) acceptHeld(q *clock.Queue, src choice.Source, c Conn) {
	w := &n.conns[c].write
	if !w.pending || w.halted || q.Armed(n.slot(c, slotWrote)) {
		return
	}

	for space := n.freeSpace(c); space > 0 && len(w.held) > 0; space = n.freeSpace(c) {
		size := min(space, len(w.held))
		n.accept(q, src, c, Dialer, w.held[:size])
		w.n += size
		w.held = w.held[:copy(w.held, w.held[size:])]
	}
	if len(w.held) > 0 || w.reserved && n.freeSpace(c) == 0 {
		return
	}

	switch {
	case n.fault(src, fault.StallWrote, 1) > 0:
		n.arm(q, c, slotWrote, n.stalledWindow(q.Now()))
	case w.reserved && !w.short: // a healthy socket stays writable
		n.arm(q, c, slotWrote, window{earliest: q.Now(), latest: q.Now()})
	default:
		n.armLocal(q, c, slotWrote)
	}
}

// endWrite schedules the completion of a pending write, which fails if some of its bytes were not accepted.
func (n *Net) endWrite(q *clock.Queue, c Conn) {
	w := &n.conns[c].write
	if !w.pending {
		return
	}
	w.failed = w.failed || len(w.held) > 0
	w.halted = false
	w.held = w.held[:0]
	n.armLocal(q, c, slotWrote)
}

// wrote completes the pending write. If the dialer is closing, it schedules EventClosed next.
func (n *Net) wrote(q *clock.Queue, src choice.Source, c Conn) *Event {
	k := &n.conns[c]
	e := n.newEvent(EventWrote, c, Dialer)
	e.N = k.write.n
	e.Failed = k.write.failed
	k.write.clear()
	if k.phase[Dialer] == closing {
		n.armLocal(q, c, slotDialer)
		n.linger(q, src, c, slotDialer)
		if n.fault(src, fault.Unanswered, 1) > 0 {
			e.Kind = EventNone
		}
	}
	return e
}

// accept puts data from s in flight.
func (n *Net) accept(q *clock.Queue, src choice.Source, c Conn, s Side, data []byte) {
	k := &n.conns[c]
	if len(data) == 0 {
		return
	}
	if !k.pipe[Dialer].eof && !k.pipe[Acceptor].eof {
		// Bit 0 of the variant selects this direction, and bit 1 the reverse.
		variant := n.fault(src, fault.BlackHole, 3)
		k.pipe[s].blackHole = k.pipe[s].blackHole || variant&1 != 0
		k.pipe[s.other()].blackHole = k.pipe[s.other()].blackHole || variant&2 != 0
	}
	if k.losesAll(s) {
		n.reportLoss(c, s, len(data))
		return
	}

	at := n.delay(q.Now(), src)
	p := &k.pipe[s]
	trickle := n.fault(src, fault.Trickle, 1) > 0
	p.push(data, chunk{size: len(data), trickle: trickle, at: at}, n.opts.Chunks)
	if len(p.chunks) == 1 {
		n.armBytes(q, c, s)
	}
}
