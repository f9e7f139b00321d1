package sim

import "sync"

// fingerprintSeeds is the number of worlds of each scenario that a fingerprint covers.
const fingerprintSeeds = 8

// Fingerprint identifies what this build does with its seeds, in all scenarios. A seed that fails in one build fails
// alike in every build with the same fingerprint. For another build it may mean another world.
//
// The first call takes a tenth of a second. Any goroutine may call it.
var Fingerprint = sync.OnceValue(func() Hash { return fingerprint(NewRunner()) })

func fingerprint(r *Runner) Hash {
	sum := Hash(0)
	for _, scenario := range Scenarios() {
		for seed := range uint64(fingerprintSeeds) {
			res, err := r.Run(seed, Config{Scenario: scenario, FastHistory: true})
			if err != nil {
				panic(err)
			}
			sum = (sum<<5|sum>>59)*0x9e3779b97f4a7c15 ^ res.Hash
		}
	}
	return sum
}
