package reference

import (
	"bytes"

	"ticketing/client/demux"
)

// AcquireOf implements [demux.Core].
func (c *Core) AcquireOf(owner []byte) demux.OpID {
	for i := range c.acquires {
		if a := &c.acquires[i]; bytes.Equal(c.ownerOf(a), owner) {
			return a.op
		}
	}
	return 0
}

// AcquireOf implements [demux.Core]. After a divergence it also resolves owners that only the reference model knows.
func (l *Lockstep) AcquireOf(owner []byte) demux.OpID {
	if op := l.client.AcquireOf(owner); op != 0 {
		return op
	}
	return l.model.AcquireOf(owner)
}
