package cluster_test

import (
	"ticketing/client/demux"
	"ticketing/sim/internal/cluster"
	"ticketing/sim/internal/reference"
)

// newPair makes the client beside the specification.
func newPair(o demux.Options) (demux.Core, error) {
	client, err := demux.New(o)
	if err != nil {
		return nil, err
	}
	specification, err := reference.New(o)
	return reference.NewLockstep(client, specification), err
}

var cores = map[string]cluster.NewCore{
	"machine": func(o demux.Options) (demux.Core, error) { return demux.New(o) },
	"pair":    newPair,
}
