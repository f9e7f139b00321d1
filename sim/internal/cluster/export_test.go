package cluster

import "ticketing/sim/engine/clock"

// DisableChecks hides all further events from the invariant checker.
func (c *Cluster) DisableChecks() { clear(c.env.log.wanted[:]) }

// QuiescentBy returns the time at which the run becomes overdue.
func (c *Cluster) QuiescentBy() clock.Time { return c.env.quiescentBy }
