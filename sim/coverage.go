package sim

import (
	"cmp"

	"ticketing/sim/internal/coverage"
)

// TakeProbes returns the hits of every coverage probe since the last call, by name, including the probes with none.
func (r *Runner) TakeProbes() map[string]uint64 { return r.allProbes.Take() }

// Covered returns the number of seeds of a scenario within which a coverage probe must be hit. If it is not, the
// simulations no longer test what the probe stands for. Covered returns 0 if another scenario covers the probe.
func Covered(scenario, probe string) (seeds uint64) {
	floor := coverage.FloorOf(probe)
	if cmp.Or(floor.Scenario, Mix) != scenario {
		return 0
	}
	return floor.Seeds
}
