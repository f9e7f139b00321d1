package worker

import (
	"math/bits"
	"sync"

	"ticketing/sim"
)

// fingerprint hashes the start of the traces of the first seeds of every scenario. In a build with another fingerprint, a
// seed may name a different simulation.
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

// Fingerprint returns a hash of how the simulator and this module's core behave, whatever the client of r, in the given
// number of seeds of each scenario. That number must be positive, and the same in every call. If the adapter names a
// worker command, a worker process computes the hash, and it is 0 if that process fails.
func (r *Runner) Fingerprint(seeds uint64) sim.Hash {
	coreFingerprint.Do(func() {
		if r.Adapter.Worker == nil {
			coreFingerprint.hash = fingerprint(sim.NewRunner(nil), seeds)
			return
		}
		p := process{argv: r.Adapter.Worker}
		defer p.stop()
		x, _ := p.do(job{Fingerprint: seeds}, nil) // The runs that follow report what is wrong.
		coreFingerprint.hash = x.Fingerprint
	})
	return coreFingerprint.hash
}
