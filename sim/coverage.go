package sim

import (
	"cmp"

	"ticketing/sim/internal/coverage"
)

// TakeProbes returns the hits of every coverage probe since the last call, by name, including the probes with none.
func (r *Runner) TakeProbes() map[string]uint64 { return r.allProbes.Take() }

// Covered returns the number of seeds of a sweep within which a coverage probe must be hit. If it is not, the
// simulations no longer test what the probe stands for. Covered returns 0 if another scenario covers the probe.
//
// It also returns 0 for every client but the core, with which the floors were measured. Another client lacks the core's
// probes and may never reach some stages of a request; the [Scorecard] says what it did not exercise. The same
// goes for a Spec that fixes sizes or faults.
func Covered(s Spec, probe string) (seeds uint64) {
	floor := coverage.FloorOf(probe)
	if s != (Spec{Scenario: cmp.Or(floor.Scenario, Mix), Checks: s.Checks}) {
		return 0
	}
	return floor.Seeds
}
