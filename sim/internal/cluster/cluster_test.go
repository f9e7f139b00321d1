package cluster_test

import (
	"ticketing/client/demux"
	"ticketing/sim/internal/cluster"
	"ticketing/sim/internal/reference"
)

// newLockstep returns the core in lockstep with the reference model.
func newLockstep(o demux.Options) (demux.Core, error) {
	client, err := demux.New(o)
	if err != nil {
		return nil, err
	}
	model, err := reference.New(o)
	return reference.NewLockstep(client, model), err
}

var cores = map[string]cluster.NewCore{
	"machine":  func(o demux.Options) (demux.Core, error) { return demux.New(o) },
	"lockstep": newLockstep,
}
