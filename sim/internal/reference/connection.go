package reference

import (
	"slices"

	"ticketing/client/demux"
)

// conn is a connection from its dial until its InputClosed.
type conn struct {
	gen    demux.Generation
	state  connState
	addr   int
	hinted bool // dialled by a hint
	proven bool // a reply matched

	greeted bool       // H was written
	writing bool       // a write is not answered yet
	orphans bool       // it holds releases of orphans
	until   demux.Time // when the dial, or the write, has taken too long
	probe   demux.Time // when the probation ends without a reply; 0: no acquire was written yet

	data []byte // of the last write
	read []byte // the head of a frame whose rest has not arrived
}

// connState says how far a connection got.
type connState uint8

const (
	dialling connState = iota
	open
	closing // it only answers its write and reports its end
)

// addConn adds a connection to the table. It takes over the buffers of one that is gone.
func (c *Core) addConn() *conn {
	if len(c.conns) == cap(c.conns) {
		c.conns = append(c.conns, conn{})
	} else {
		c.conns = c.conns[:len(c.conns)+1]
	}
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

// current is the connection that is dialling or open, or nil. There is at most one (generations).
func (c *Core) current() *conn {
	for i := range c.conns {
		if n := &c.conns[i]; n.state != closing {
			return n
		}
	}
	return nil
}

// closeConn closes a connection. Only the first reason counts.
func (c *Core) closeConn(rule string, n *conn, reason demux.Reason) {
	if n.state != closing {
		c.emit(rule, demux.Effect{Kind: demux.EffectClose, Gen: n.gen, Reason: reason})
		c.ended(n, reason)
	}
}

// giveUpConn closes the connection that carries a request which is given up. Close has a rule of its own (shut-down).
func (c *Core) giveUpConn(cause demux.Cause) {
	switch cause {
	case demux.CauseCancelled:
		c.closeConn("cancel", c.current(), demux.ReasonCancel)
	case demux.CauseDeadline:
		c.closeConn("deadline", c.current(), demux.ReasonDeadline)
	}
}

// ended handles the end of a connection by either side. Callers keep their grants (close-proves-nothing).
func (c *Core) ended(n *conn, reason demux.Reason) {
	n.state = closing
	n.read = n.read[:0] // rest-dropped
	c.delayDial(n, reason)
	c.endSent(n)
	for i := range c.orphans {
		if l := &c.orphans[i]; l.on(n) {
			l.backToQueue() // lane-end
		}
	}
	c.expireOrphans()
}

// endSent ends what was sent on a connection that ended: only a release is sent again (no-resend). What is being
// written waits for the answer to its write.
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

// closed takes the last event of a connection. A write without an answer counts as accepted: nothing shows that it was
// not.
func (c *Core) closed(n *conn) {
	if n.state != closing {
		c.ended(n, demux.ReasonLost)
	}
	c.wrote(n, len(n.data), false)
	gone := *n
	rest := slices.DeleteFunc(c.conns, func(m conn) bool { return m.gen == gone.gen })
	c.conns = append(rest, gone)[:len(rest)]
}
