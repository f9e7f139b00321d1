package coverage

import (
	"cmp"

	"ticketing/model/fault"
	"ticketing/sim/internal/scenario"
	"ticketing/sim/spec"
)

// A floor is a minimum coverage requirement: a probe must be hit within this many seeds of the given scenario.
type floor struct {
	scenario string
	seeds    uint64
}

// Floor returns how many seeds a sweep of s may take to hit a coverage probe. Missing the probe means the simulations
// no longer exercise the behavior it marks. Floor returns 0 if the probe is covered by a different scenario.
//
// The limits were measured with the core and default settings, so Floor also returns 0 if s uses another client or
// overrides sizes or faults. Other clients lack the core's probes and may never reach some request stages; the
// scorecard shows what they did not exercise.
func Floor(s spec.Spec, probe string) (seeds uint64) {
	switch fault.Named(probe).Row().Needs {
	case fault.Process, fault.WallClock, fault.Wire04: // the core supports none of these
		return 0
	case fault.Guest, fault.Contexts, fault.Preemptible, fault.TLS: // the core does not run as a guest
		return 0
	}
	f := cmp.Or(rare[probe], common)
	if s != (spec.Spec{Scenario: f.scenario, Checks: s.Checks, Known: s.Known}) {
		return 0
	}
	return f.seeds
}

// RejectionsFloor returns the minimum number of histories Porcupine must reject in a sweep of s, given the number of
// faulty-server runs. Fewer rejections mean that Porcupine or the lock model is too permissive, or that the faults are
// no longer visible to callers.
//
// Porcupine typically rejects about 30% of these histories. The floor is only 10% to allow for other clients, and it
// ignores the first 40 runs to allow for chance. It is 0 if the scenario's fault rarely shows up in a history, or if s
// overrides sizes or faults. With a single caller, for example, grants can never overlap.
func RejectionsFloor(s spec.Spec, faultyRuns uint64) uint64 {
	const oneIn, ignoredRuns = 10, 40
	measured := spec.Spec{Scenario: s.Scenario, Client: s.Client, Driver: s.Driver, Checks: s.Checks, Known: s.Known}
	if s != measured || !s.Checks.Has(spec.CheckLinearizability) {
		return 0
	}
	if one, ok := scenario.Find(s.Scenario); ok && !one.Breaks.Row().VisibleToCallers {
		return 0
	}
	return (max(faultyRuns, ignoredRuns) - ignoredRuns) / oneIn
}

// common is the floor for all probes not listed in rare. Each of these probes was hit in at least 80 of 30,000 runs.
var common = floor{spec.Mix, 10_000}

// rare holds the floors for probes the default mix seldom hits. Each floor allows enough seeds for at least 30 runs to
// hit the probe on average, so a sweep will not miss it by chance.
var rare = map[string]floor{
	"moved/self":             {"byzantine", 10_000},
	"overlap.shared-token":   {"byzantine", 10_000},
	"shut-down/late-release": {spec.Mix, 30_000},
	"server.overloaded":      {"capacity", 10_000},
}
