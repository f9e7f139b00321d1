package apptest

import (
	"math/rand/v2"
	"slices"
)

// attemptsMax bounds the runs that shrink one failure, so that it costs little more than the default seeds.
const attemptsMax = 300

// A shrinker looks for a failing run with fewer faults. Its error may differ from the original one.
type shrinker struct {
	subject
	best         result
	attemptsLeft int
}

// shrink returns the failing run with the fewest faults that it finds, starting with r.
func (s subject) shrink(r result) result {
	sh := shrinker{s, r, attemptsMax}
	sh.try(nil)
	for _, f := range slices.Backward(r.injected[max(0, len(r.injected)-attemptsMax/10):]) {
		sh.try([]fault{f}) // Most bugs need one fault.
	}
	sh.delete()

	random := rand.New(rand.NewPCG(s.seed, 1))
	for sh.attemptsLeft > 0 && len(sh.best.injected) > 1 {
		if sh.try(move(random, sh.best.injected)) {
			sh.delete()
		}
	}
	return sh.best
}

// try runs the program with faults, if they are fewer than the best run's, and reports whether it fails.
func (sh *shrinker) try(faults []fault) bool {
	if sh.attemptsLeft == 0 || len(faults) >= len(sh.best.injected) {
		return false
	}
	sh.attemptsLeft--
	r := sh.run(faults)
	if r.isStuck { // Each further one would take seconds, and stay in memory.
		sh.attemptsLeft = 0
	}
	if r.isStuck || r.failure == "" {
		return false
	}
	sh.best = r
	return true
}

// delete removes ever smaller groups of consecutive faults, the latest first.
func (sh *shrinker) delete() {
	for size := len(sh.best.injected) / 2; size > 0; size /= 2 {
		for end := len(sh.best.injected); end >= size; end = min(end-size, len(sh.best.injected)) {
			sh.try(slices.Delete(slices.Clone(sh.best.injected), end-size, end))
		}
	}
}

// move returns a few consecutive faults, moved to an earlier step. Many faults cannot be deleted only because they
// shift the timing of those that matter, which are just as harmful elsewhere.
func move(random *rand.Rand, faults []fault) []fault {
	size := 1 + random.IntN(min(3, len(faults)-1))
	end := len(faults) - random.IntN(1+random.IntN(len(faults)-size+1)) // The last faults are the likeliest to matter.
	moved := slices.Clone(faults[end-size : end])

	shift := random.IntN(moved[0].step + 1)
	for i := range moved {
		moved[i].step -= shift
		if random.IntN(4) == 0 {
			moved[i].details, moved[i].only = random.Uint64(), point{}
		}
	}
	return moved
}
