package coverage

import (
	"cmp"

	"ticketing/model/fault"
	"ticketing/sim/spec"
)

// A floor says within how many seeds of which scenario a probe must be hit.
type floor struct {
	scenario string
	seeds    uint64
}

// Floor returns the number of seeds of a sweep within which a coverage probe must be hit. If it is not, the simulations
// no longer test what the probe stands for. Floor returns 0 if another scenario covers the probe.
//
// It also returns 0 for every client but the core, with which the floors were measured. Another client lacks the core's
// probes and may never reach some stages of a request; the scorecard says what it did not exercise. The same goes for a
// Spec that fixes sizes or faults.
func Floor(s spec.Spec, probe string) (seeds uint64) {
	switch fault.Named(probe).Row().Needs {
	case fault.Process, fault.WallClock, fault.Wire04: // the core has none of these
		return 0
	}
	f := cmp.Or(rare[probe], common)
	if s != (spec.Spec{Scenario: f.scenario, Checks: s.Checks}) {
		return 0
	}
	return f.seeds
}

// common is the floor of every probe that is not in rare. Each was hit in at least 80 of 30,000 runs.
var common = floor{spec.Mix, 10_000}

// rare has the floors of the probes that the default mix seldom hits. Within its floor, each is hit in at least 30 runs
// on average, so a sweep does not miss it by chance.
var rare = map[string]floor{
	"moved/self":           {"byzantine", 10_000},
	"overlap.shared-token": {"byzantine", 10_000},
	"server.overloaded":    {"capacity", 10_000},
}
