package scenario

import (
	"cmp"

	"ticketing/model/fault"
	"ticketing/sim/spec"
)

// Mixed returns the scenario that [spec.Mix] selects for a seed. Consecutive seeds spread evenly over the scenarios.
func Mixed(seed uint64) string {
	const goldenRatio = 0x9e3779b97f4a7c15 // 2^64 divided by the golden ratio
	n := seed * goldenRatio >> 58          // Fibonacci hashing into 0..63
	for i := range All {
		if n < All[i].weight {
			return All[i].Name
		}
		n -= All[i].weight
	}
	panic("scenario: the mix weights do not add up to 64")
}

// ForSeed returns s with [spec.Mix] replaced by the scenario that the seed selects.
func ForSeed(s spec.Spec, seed uint64) spec.Spec {
	if cmp.Or(s.Scenario, spec.Mix) == spec.Mix {
		s.Scenario = Mixed(seed)
	}
	return s
}

// Declares reports whether the named scenario breaks the given assumption on purpose. Detecting that violation is then
// the expected result of a run, not a failure.
func Declares(name, assumption string) bool {
	s, ok := Find(name)
	return ok && s.Breaks != fault.None && s.Breaks.Row().Breaks == assumption
}
