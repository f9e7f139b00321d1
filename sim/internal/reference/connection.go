package reference

import (
	"slices"

	"ticketing/client/demux"
	"ticketing/client/wire"
)

// A conn is a connection, from its dial until its InputClosed.
type conn struct {
	gen    demux.Generation
	state  connState
	addr   int
	hinted bool // the address came from a leader hint
	proven bool // a leader check was answered

	phase    phase
	checkEnd demux.Time            // when the dial, handshake or leader check times out; otherwise Never
	digest   [wire.DigestSize]byte `state:"scratch"` // the answer to the challenge

	writing     bool       // a write is in flight
	writingLane bool       // the write in flight has releases of orphans
	writeEnd    demux.Time // when the write in flight times out

	data []byte `state:"neutral: only its length matters"` // the bytes of the last write
	read []byte // the received part of an incomplete frame
}

// A connState is a phase of a connection.
type connState uint8

const (
	dialing connState = iota
	open
	closing // only InputWrote and InputClosed are still expected
)

// addConn adds a connection to the table, reusing the buffers of a removed one.
func (c *Core) addConn() *conn {
	c.conns = slices.Grow(c.conns, 1)[:len(c.conns)+1]
	n := &c.conns[len(c.conns)-1]
	*n = conn{data: n.data[:0], read: n.read[:0]}
	return n
}

func (c *Core) conn(gen demux.Generation) *conn {
	for i := range c.conns {
		if c.conns[i].gen == gen {
			return &c.conns[i]
		}
	}
	return nil
}

// current returns the connection that is dialing or open, or nil. There is at most one (rule generations).
func (c *Core) current() *conn {
	for i := range c.conns {
		if n := &c.conns[i]; n.state != closing {
			return n
		}
	}
	return nil
}

// closeConn closes a connection, unless it is closing already.
func (c *Core) closeConn(rule string, n *conn, reason demux.Reason) {
	if n.state != closing {
		c.emit(rule, demux.Effect{Kind: demux.EffectClose, Gen: n.gen, Reason: reason})
		c.ended(n, reason)
	}
}

// giveUpConn closes a connection because a request that was handed to it is given up. During shutdown, closeLast does
// that instead.
func (c *Core) giveUpConn(rule string, gen demux.Generation, cause demux.Cause) {
	switch cause {
	case demux.CauseCancelled:
		c.closeConn(rule, c.conn(gen), demux.ReasonCancel)
	case demux.CauseDeadline:
		c.closeConn(rule, c.conn(gen), demux.ReasonDeadline)
	}
}

// ended handles the end of a connection, whichever side caused it. Callers keep their grants (rule
// close-proves-nothing).
func (c *Core) ended(n *conn, reason demux.Reason) {
	n.state = closing
	n.read = n.read[:0] // rule rest-dropped
	c.delayDial(n, reason)
	c.endSent(n)

	for i := range c.orphans {
		if o := &c.orphans[i]; o.on(n) {
			o.enqueue() // rule lane-end
		}
	}
	c.expireOrphans()
}

// endSent handles the unanswered requests of a connection that has ended. Releases are retried, acquires never (rule
// no-resend). Requests that are still being written wait for their write to complete.
func (c *Core) endSent(n *conn) {
	for i := range c.releases {
		if r := &c.releases[i]; r.stage == sent && r.gen == n.gen {
			c.sendAgain(r)
		}
	}
	for i := range c.acquires {
		if a := &c.acquires[i]; a.stage == sent && a.gen == n.gen {
			c.endAcquire("ends-sent", a, demux.Effect{Outcome: demux.Indeterminate})
		}
	}
}

// closed handles the last event of a connection. A write that is still in flight counts as fully accepted, because
// nothing proves otherwise.
func (c *Core) closed(n *conn) {
	if n.state != closing {
		c.ended(n, demux.ReasonLost)
	}
	c.wrote(n, len(n.data), false)

	// Move the connection just past the end of the table, where addConn finds its buffers.
	gone := *n
	rest := slices.DeleteFunc(c.conns, func(m conn) bool { return m.gen == gone.gen })
	c.conns = append(rest, gone)[:len(rest)]
}
