package scenario

import (
	"cmp"
	"slices"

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

// ForSeed returns s with [spec.Mix] replaced by the scenario that the seed selects. If that is a faulty-server scenario
// whose fault s turns off, ForSeed selects "swarm" instead.
func ForSeed(s spec.Spec, seed uint64) spec.Spec {
	if cmp.Or(s.Scenario, spec.Mix) != spec.Mix {
		return s
	}
	selected, _ := Find(Mixed(seed))
	if rates, _ := spec.ParseRates(s.Faults); selected.isTurnedOff(rates) {
		return With(s, "swarm")
	}
	return With(s, selected.Name)
}

// With returns s with the named scenario, which must exist. It drops the faults that s enables for other faulty-server
// scenarios: they would not affect the run, but [CheckFaults] would reject them.
func With(s spec.Spec, name string) spec.Spec {
	s.Scenario = name
	if s.Faults == "" {
		return s
	}
	selected, _ := Find(name)
	rates, _ := spec.ParseRates(s.Faults) // An invalid list enables nothing.
	for f := range fault.All {
		if f.Row().Breaks != "" && f != selected.Breaks && rates.ByFault[f] != 0 {
			delete(rates.ByFault, f)
			s.Faults = rates.String()
		}
	}
	return s
}

// isTurnedOff reports whether s is a faulty-server scenario whose fault the given rates turn off.
func (s *Scenario) isTurnedOff(rates spec.Rates) bool {
	r, named := rates.ByFault[s.Breaks]
	return s.Breaks != fault.None && r == 0 && (named || rates.OthersOff)
}

// Alternatives returns the scenarios in which the shrinker may look for a failure that the named scenario found: all of
// the mix except the faulty-server scenarios. It returns nil for a scope or an outage, whose runs have another purpose.
func Alternatives(name string) (names []string) {
	if !slices.ContainsFunc(All[:], func(s Scenario) bool { return s.Name == name }) {
		return nil
	}
	for _, s := range &All {
		if s.Breaks == fault.None {
			names = append(names, s.Name)
		}
	}
	return names
}

// Declares reports whether the named scenario breaks the given assumption on purpose. Detecting that violation is then
// the expected result of a run, not a failure.
func Declares(name, assumption string) bool {
	s, ok := Find(name)
	return ok && s.Breaks != fault.None && s.Breaks.Row().Breaks == assumption
}
