package network

import (
	"ticketing/model/state"
	"ticketing/sim/engine/clock"
)

// conn is the state of one connection. Its arrays are indexed by Side.
type conn struct {
	host       [2]Host
	phase      [2]phase
	dialResult dialResult
	leavesAt   clock.Time `state:"unexplored: no scope delays a dial"` // when the dial leaves the dialer
	reset      bool       `state:"unexplored: the core does not distinguish a reset from the end of the stream"`
	pipe       [2]pipe    // pipe[s] carries what side s writes
	write      write
}

// phase is the state of one side of a connection.
type phase uint8

const (
	gone    phase = iota // never existed, received EventClosed, or crashed
	dialing              // the dialer is awaiting the result, or the dial has not yet reached the acceptor
	open                 // received EventOpened or EventAccepted
	closing              // closed, but has not yet received EventClosed
)

// dialResult is a dial response on its way back to the dialer.
type dialResult uint8

const (
	resultNone dialResult = iota
	resultOpened
	resultRefused
)

// write tracks the dialer's current write until EventWrote is delivered.
type write struct {
	pending bool
	failed  bool
	halted  bool   // fault.ZeroWindow has suspended the write
	n       int    // bytes accepted
	held    []byte // bytes not yet accepted

	// reserved is true if Reserve has drawn the faults for the current or next write.
	reserved bool `state:"unexplored: only drivers call Reserve"`
	promised int  `state:"unexplored: only drivers call Reserve"` // total bytes reserved
	short    bool `state:"unexplored: only drivers call Reserve"` // Reserve returned fewer bytes than requested
}

func (k *conn) free() bool { return k.phase == [2]phase{} }

// canReceive reports whether bytes can be delivered to s.
func (k *conn) canReceive(s Side) bool {
	return k.phase[s] == open || k.phase[s] == closing && !(s == Dialer && k.opensLate())
}

// opensLate reports whether the dialer has closed but will still receive EventOpened.
func (k *conn) opensLate() bool { return k.phase[Dialer] == closing && k.dialResult == resultOpened }

// exists reports whether the host on side s knows about the connection. An acceptor first learns of it through
// EventAccepted.
func (k *conn) exists(s Side) bool {
	return k.phase[s] == open || k.phase[s] == closing || s == Dialer && k.phase[s] == dialing
}

// losesAll reports whether everything s sends from now on will be lost.
func (k *conn) losesAll(s Side) bool {
	p := &k.pipe[s]
	return p.blackHole || p.eof || k.phase[s.other()] == gone
}

// canReset reports whether a reset would be observable: bytes are in flight and neither side has sent an EOF.
func (k *conn) canReset() bool {
	return !k.pipe[Dialer].eof && !k.pipe[Acceptor].eof &&
		(k.pipe[Dialer].hasBytes() || k.pipe[Acceptor].hasBytes())
}

func (w *write) clear() { *w = write{held: w.held[:0]} }

func (k *conn) clear() {
	k.host = [2]Host{}
	k.phase = [2]phase{}
	k.dialResult = resultNone
	k.leavesAt = 0
	k.reset = false
	k.pipe[Dialer].clear()
	k.pipe[Acceptor].clear()
	k.write.clear()
}

func (k *conn) copyFrom(src *conn) {
	if src.free() {
		k.clear()
		return
	}

	k.host = src.host
	k.phase = src.phase
	k.dialResult = src.dialResult
	k.leavesAt = src.leavesAt
	k.reset = src.reset
	k.pipe[Dialer].copyFrom(&src.pipe[Dialer])
	k.pipe[Acceptor].copyFrom(&src.pipe[Acceptor])

	held := append(k.write.held[:0], src.write.held...)
	k.write = src.write
	k.write.held = held
}

func (k *conn) encode(e *state.Encoder, now clock.Time) {
	e.Uint(uint64(k.phase[Dialer]) | uint64(k.phase[Acceptor])<<2 | uint64(k.dialResult)<<4)
	if k.free() {
		return
	}

	e.Uint(uint64(k.host[Dialer]), uint64(k.host[Acceptor]))
	k.pipe[Dialer].encode(e, now)
	k.pipe[Acceptor].encode(e, now)

	w := &k.write
	e.Bool(w.pending, w.failed, w.halted)
	if w.pending {
		e.Uint(uint64(w.n))
		e.Bytes(w.held)
	}
}
