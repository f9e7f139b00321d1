// Package coverage derives coverage probes from simulation events and defines the minimum coverage required of a sweep.
//
// The client core, network and cluster count their own branches and faults. This package tracks something none of them
// can see alone: which stage a request is in when a fault occurs.
package coverage

import (
	"ticketing/model/probe"
	"ticketing/sim/internal/cluster"
)

// Attach makes c count all coverage probes in counts. Call it once, before the first run.
func Attach(c *cluster.Cluster, counts *probe.Counts) {
	c.SetProbes(counts)
	c.Listen(&faultListener{counts: counts})
}
