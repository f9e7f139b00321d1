package reference

import "ticketing/client/demux"

// close settles what can be settled, and remembers to settle what is being written (shut-down).
func (c *Core) close(op demux.OpID) {
	c.inputRule = "shut-down"
	if c.closing {
		return
	}
	c.closing, c.closeOp, c.closeEnd = true, op, after(c.now, demux.Time(c.o.CloseGrace))
	for i := range c.acquires {
		c.giveUpAcquire(&c.acquires[i], demux.CauseClosed)
	}
	for i := range c.releases {
		c.giveUpRelease(&c.releases[i], demux.CauseClosed)
	}
	c.closeLast()
}

// closeLast closes the last connection, unless releases of orphans can still be written on it or are being written.
func (c *Core) closeLast() {
	if n := c.current(); n != nil && !(n.state == open && (n.orphans || c.orphanQueued())) {
		c.closeConn("shut-down", n, demux.ReasonShut)
	}
}

// settleClose completes the call of Close once nothing is left.
func (c *Core) settleClose() {
	if !c.closing {
		return
	}
	c.closeLast()
	if c.current() == nil {
		c.orphans = c.orphans[:0]
	}
	if c.closeOp != 0 && len(c.conns) == 0 {
		c.complete("shut-down", c.closeOp, demux.Effect{Outcome: demux.Closed})
		c.closeOp = 0
	}
}
