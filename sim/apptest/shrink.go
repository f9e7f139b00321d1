package apptest

import (
	"iter"
	"math/rand/v2"
	"slices"
)

// attemptsMax bounds the runs that shrink one failure, so that it costs about as much as the default seeds.
const attemptsMax = 200

// shrink returns the failing run with the fewest faults that it finds, starting with r. The error may differ from r's.
func (s subject) shrink(r result) result {
	attempts := 0
	for improved := true; improved; {
		improved = false
		for faults := range fewer(r.injected) {
			if attempts++; attempts > attemptsMax {
				return r
			}
			candidate := s.run(faults)
			if candidate.isStuck {
				return r
			}
			if candidate.failure != "" {
				r, improved = candidate, true
				break
			}
		}
	}
	return r
}

// fewer yields lists that are shorter than faults, the most promising first.
func fewer(faults []fault) iter.Seq[[]fault] {
	return func(yield func([]fault) bool) {
		if len(faults) == 0 || !yield(nil) || len(faults) == 1 {
			return
		}
		for i := range slices.Backward(faults) {
			if !yield(faults[i : i+1]) {
				return
			}
		}
		for i := range slices.Backward(faults) {
			if len(faults) > 2 && !yield(slices.Delete(slices.Clone(faults), i, i+1)) {
				return
			}
		}

		// Often the other faults only shifted the timing, so one fault is enough at another step or of another length.
		r := rand.New(rand.NewPCG(faults[0].details, 0))
		for i := 0; ; i++ {
			f := faults[i%len(faults)]
			f.step = r.IntN(f.step + 1)
			if r.IntN(2) == 0 {
				f.details, f.only = r.Uint64(), point{}
			}
			if !yield([]fault{f}) {
				return
			}
		}
	}
}
