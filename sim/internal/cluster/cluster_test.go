package cluster_test

import (
	"ticketing/sim/adapter/core"
	"ticketing/sim/internal/cluster"
)

// cores says for each way to run the core whether it has the reference model beside it.
var cores = map[string]bool{"machine": false, "lockstep": true}

func newCluster(reference bool) *cluster.Cluster {
	c := cluster.New(core.Default)
	c.SetChecks(0, reference)
	return c
}
