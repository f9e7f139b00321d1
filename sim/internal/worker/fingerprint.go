package worker

import (
	"math/bits"
	"sync"

	"ticketing/sim"
)

// fingerprintSeeds is the number of seeds per scenario that a fingerprint covers.
const fingerprintSeeds = 8

// fingerprint hashes the start of the traces of a few seeds of every scenario. In a build with another fingerprint, a
// seed may name a different simulation.
func fingerprint(r *sim.Runner) sim.Hash {
	var sum uint64
	for name := range sim.Scenarios {
		for seed := range uint64(fingerprintSeeds) {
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

// Fingerprint returns a hash of how the simulator and this module's core behave, whatever the client of r. If the
// adapter names a worker command, a worker process computes it, and it is 0 if that process fails.
func (r *Runner) Fingerprint() sim.Hash {
	coreFingerprint.Do(func() {
		if r.Adapter.Worker == nil {
			coreFingerprint.hash = fingerprint(sim.NewRunner(nil))
			return
		}
		p := process{argv: r.Adapter.Worker}
		defer p.stop()
		x, _ := p.do(job{Fingerprint: true}, nil) // The runs that follow report what is wrong.
		coreFingerprint.hash = x.Fingerprint
	})
	return coreFingerprint.hash
}
