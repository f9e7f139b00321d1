package reference

import (
	"ticketing/client/demux"
)

// firstOwner returns the owner of the first acquire. Later owners count up from it, modulo 2^64 (rule owners).
func (c *Core) firstOwner() uint64 { return c.opts.OwnerBase + c.opts.First + 1 }

func (c *Core) newOwner() uint64 {
	owner := c.firstOwner() + c.issued
	c.issued++
	return owner
}

// hasIssued reports whether newOwner has returned owner.
func (c *Core) hasIssued(owner uint64) bool { return owner-c.firstOwner() < c.issued }

// AcquireOf implements [demux.Core].
func (c *Core) AcquireOf(owner uint64) demux.OpID {
	for i := range c.acquires {
		if a := &c.acquires[i]; a.owner == owner {
			return a.op
		}
	}
	return 0
}

// AcquireOf implements [demux.Core]. After a divergence it also resolves owners that only the reference model knows.
func (l *Lockstep) AcquireOf(owner uint64) demux.OpID {
	if op := l.client.AcquireOf(owner); op != 0 {
		return op
	}
	return l.model.AcquireOf(owner)
}
