package worker

import (
	"math/bits"
	"sync"

	"ticketing/sim"
)

// fingerprint runs the first seeds of every scenario on r, for up to 1,000 steps each, and hashes their traces.
func fingerprint(r *sim.Runner, seeds uint64) sim.Hash {
	var sum uint64
	for name := range sim.Scenarios {
		for seed := range seeds {
			res, err := r.Run(seed, sim.Config{Spec: sim.Spec{Scenario: name}, StepsMax: 1000})
			if err != nil {
				panic(err)
			}
			sum = bits.RotateLeft64(sum, 5)*0x9e3779b97f4a7c15 ^ uint64(res.Hash)
		}
	}
	return sim.Hash(sum)
}

// coreFingerprint is a constant of the executable that takes a tenth of a second to compute.
var coreFingerprint struct {
	sync.Once
	hash sim.Hash
}

// Fingerprint returns a hash of how the simulator and this module's core behave, whatever the client of r. It tells
// builds apart: in a build with another fingerprint, a seed may name a different simulation.
//
// The hash covers the given number of seeds of each scenario. That number must be positive, and the same in every call.
// If the adapter names a worker command, a worker process computes the hash, and it is 0 if that process fails.
func (r *Runner) Fingerprint(seeds uint64) sim.Hash {
	coreFingerprint.Do(func() {
		if r.Adapter.Worker == nil {
			coreFingerprint.hash = fingerprint(sim.NewRunner(nil), seeds)
			return
		}

		// The core may have a bug that crashes or hangs, so it runs in a worker process even if the client of r is
		// Sandboxed and r has none. If that process fails, the caller goes on to its runs, whose results say what is
		// wrong with the client.
		p := process{argv: r.Adapter.Worker}
		defer p.stop()
		end, _ := p.do(job{Fingerprint: seeds}, nil)
		coreFingerprint.hash = end.Fingerprint
	})
	return coreFingerprint.hash
}
