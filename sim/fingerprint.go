package sim

import (
	"math/bits"
	"sync"
)

// fingerprintSeeds is the number of seeds per scenario that a fingerprint covers.
const fingerprintSeeds = 8

// goldenRatio is 2^64 divided by the golden ratio, the usual multiplier for hashing.
const goldenRatio = 0x9e3779b97f4a7c15

// Fingerprint identifies this build by hashing the traces of a few seeds of every scenario. In a build with another
// fingerprint, a seed may name a different simulation.
//
// It is safe for concurrent use. The first call takes about a tenth of a second.
func Fingerprint() Hash { return cachedFingerprint() }

var cachedFingerprint = sync.OnceValue(func() Hash { return fingerprint(NewRunner(nil)) })

func fingerprint(r *Runner) Hash {
	var sum uint64
	for _, scenario := range Scenarios() {
		for seed := range uint64(fingerprintSeeds) {
			res, err := r.Run(seed, Config{Scenario: scenario})
			if err != nil {
				panic(err)
			}
			sum = bits.RotateLeft64(sum, 5)*goldenRatio ^ uint64(res.Hash)
		}
	}
	return Hash(sum)
}
