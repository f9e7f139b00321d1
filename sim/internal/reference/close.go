package reference

import "ticketing/client/demux"

// close starts the shutdown and gives up every request. Requests that are being written are settled when their write
// completes (rule shut-down).
func (c *Core) close(op demux.OpID) {
	c.inputRule = "shut-down"
	if c.closing {
		return
	}

	c.closing = true
	c.closeOp = op
	c.closeEnd = after(c.now, demux.Time(c.opts.CloseGrace))

	for i := range c.acquires {
		c.giveUpAcquire(&c.acquires[i], demux.CauseClosed)
	}
	for i := range c.releases {
		c.giveUpRelease(&c.releases[i], demux.CauseClosed)
	}
	c.closeLast()
}

// closeLast closes the current connection, unless it still has releases of orphans to write.
func (c *Core) closeLast() {
	if n := c.current(); n != nil && !(n.writingLane || n.phase == ready && c.orphanQueued()) {
		c.closeConn("shut-down", n, demux.ReasonShut)
	}
}

// settleClose advances the shutdown, and completes the call of Close once no connection is left.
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
