package cluster

import "ticketing/sim/engine/clock"

// DisableChecks hides all further events from the invariant checker.
func (c *Cluster) DisableChecks() { c.env.DisableChecks() }

// QuiescentBy returns the time at which the run becomes overdue.
func (c *Cluster) QuiescentBy() clock.Time { return c.env.QuiescentBy() }
