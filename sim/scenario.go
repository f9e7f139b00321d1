package sim

import (
	"ticketing/sim/internal/scenario"
)

// Mix is the default scenario. It lets each seed select one of the others, so that a single sweep covers them all.
const Mix = "mix"

// Scenarios returns the names of all scenarios, starting with [Mix].
func Scenarios() []string {
	names := []string{Mix}
	for _, s := range scenario.All {
		names = append(names, s.Name)
	}
	return names
}

// DescribeScenario returns one line on a scenario or on a scope of package explore, or "" for an unknown name.
func DescribeScenario(name string) string {
	switch s, ok := scenario.Find(name); {
	case name == Mix:
		return "The default: each seed selects one of the other scenarios."
	case !ok:
		return ""
	case s.Breaks != "":
		return s.About + " The server cheats (" + s.Breaks + "), for the checker to catch."
	default:
		return s.About
	}
}

// Declares reports whether the named scenario breaks the given assumption on purpose. Detecting that violation is then
// the expected result of a run, not a failure.
func Declares(name, assumption string) bool {
	s, ok := scenario.Find(name)
	return ok && s.Breaks != "" && s.Breaks == assumption
}

// mix gives each scenario's share of the seeds, out of 64.
var mix = [...]struct {
	scenario string
	share    uint64
}{
	{"swarm", 23},
	{"calm", 1},
	{"first-call", 1},
	{"leader-storm", 4},
	{"lease-edge", 4},
	{"capacity", 6},
	{"cancel-storm", 4},
	{"clocks", 3},
	{"half-open", 4},
	{"byzantine", 4},

	// In these scenarios the server breaks an assumption. A few seeds suffice to show that the checks detect it.
	{"token-from-backup", 1},
	{"lease-ends-early", 1},
	{"lease-never-ends", 1},
	{"grant-by-old-leader", 1},
	{"grants-lost", 1},
	{"grant-after-denial", 1},
	{"denial-too-early", 1},
	{"held-grant-not-found", 1},
	{"denial-by-old-leader", 1},
	{"unfinished-line", 1},
}

// Mixed returns the scenario that [Mix] selects for a seed. Consecutive seeds spread evenly over the scenarios.
func Mixed(seed uint64) string {
	n := seed * goldenRatio >> 58 // Fibonacci hashing into 0..63
	for _, s := range mix {
		if n < s.share {
			return s.scenario
		}
		n -= s.share
	}
	panic("sim: the shares of the mix do not add up to 64")
}
