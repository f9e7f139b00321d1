// Package coverage has the coverage probes that are derived from the events of a simulation, and says how soon a sweep
// must hit each probe.
//
// The client core, the network and the cluster count their own branches and faults. This package adds what none of
// them sees alone: which stage of a request each fault hits.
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
