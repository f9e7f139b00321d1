package sweep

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

// Build returns a fingerprint of the simulator and the session's client. A seed is valid only for one fingerprint.
// Computing it runs only the core, so it is cheap for any client. If the client comes from [Isolate], that happens in a
// worker process, and the share of the simulator is 0 if the process fails.
func (s *Session) Build() sim.Hash {
	coreFingerprint.Do(func() {
		if s.adapter.Worker == nil {
			coreFingerprint.hash = fingerprint(sim.NewRunner(nil))
			return
		}
		p := process{argv: s.adapter.Worker}
		defer p.stop()
		x, _ := p.do(job{Fingerprint: true}, nil) // The runs that follow report what is wrong.
		coreFingerprint.hash = x.Fingerprint
	})
	return coreFingerprint.hash ^ sim.Hash(s.adapter.Build)
}
