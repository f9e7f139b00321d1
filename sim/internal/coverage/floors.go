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

// Floor returns how many seeds should be enough for a sweep of s to hit the given coverage probe. If a sweep of that
// length misses the probe, the simulator has stopped exercising some behavior.
//
// Floor returns 0, meaning no requirement, if a different scenario is responsible for the probe. The floors were
// measured with the core and default settings, so Floor also returns 0 if s overrides the client or its runs.
// Other clients cannot hit every probe; the scorecard shows their coverage instead.
func Floor(s spec.Spec, probe string) (seeds uint64) {
	switch fault.Named(probe).Row().Needs {
	case fault.Process, fault.WallClock, fault.Wire04: // the core supports none of these
		return 0
	case fault.Guest, fault.Contexts, fault.Preemptible, fault.PublicAPI, fault.TLS: // the core does not run as a guest
		return 0
	}
	f := cmp.Or(rare[probe], common)
	if s != (spec.Spec{Scenario: f.scenario, Checks: s.Checks}) {
		return 0
	}
	return f.seeds
}

// RejectionsFloor returns the minimum number of histories Porcupine must reject, given the number of runs with a
// deliberately faulty server. If it rejects fewer, either the linearizability check is too permissive or callers can no
// longer observe the server's faults.
//
// Porcupine typically rejects about 30% of the histories from these runs. We require only 10%, because the rate depends
// on the client. We also ignore the first 40 runs so that a small sweep does not fail by chance.
//
// The result is 0 if callers can rarely observe the scenario's fault, or if s overrides sizes, faults or options.
// Overrides can hide the server's misbehavior: with a single caller, for example, grants never overlap.
func RejectionsFloor(s spec.Spec, faultyRuns uint64) uint64 {
	const oneIn, ignoredRuns = 10, 40
	measured := spec.Spec{Scenario: s.Scenario, Client: s.Client, Driver: s.Driver, Checks: s.Checks}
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

// rare holds the coverage requirements for probes that a default sweep seldom hits. Each seed count is large enough
// that at least 30 runs are expected to hit the probe, so a sweep will not miss it by chance.
var rare = map[string]floor{
	"moved/self":             {"byzantine", 10_000},
	"overlap.shared-token":   {"byzantine", 10_000},
	"shut-down/late-release": {spec.Mix, 30_000},
	"server.overloaded":      {"capacity", 10_000},
}
