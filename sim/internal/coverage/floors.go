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

// Floor returns the number of seeds within which a sweep of s must hit the given coverage probe. If a sweep of that
// length misses the probe, the simulator has stopped exercising some behavior.
//
// Floor returns 0, meaning no requirement, if a different scenario is responsible for the probe. It also returns 0 if s
// selects another client or overrides sizes or faults, because the numbers were measured with the core and default
// settings. Other clients cannot hit all of the probes, so their coverage is shown in the scorecard instead.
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

// RejectionsFloor returns the minimum number of histories Porcupine must reject in a sweep that included faultyRuns
// runs with a deliberately faulty server. Fewer rejections mean that Porcupine or the lock model is too permissive, or
// that the server's faults are no longer visible to callers.
//
// Porcupine typically rejects about 30% of such histories. We require only 10%, because the rate depends on the client.
// The first 40 runs are not counted, so that a small sweep does not fail by chance.
//
// The result is 0 if callers can rarely observe the scenario's fault. It is also 0 if s overrides sizes or faults,
// since that can hide the server's misbehavior: with a single caller, for example, grants never overlap.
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

// rare holds the coverage requirements for probes that a default sweep seldom hits. Each seed count is large enough
// that at least 30 runs are expected to hit the probe, so a sweep will not miss it by chance.
var rare = map[string]floor{
	"moved/self":             {"byzantine", 10_000},
	"overlap.shared-token":   {"byzantine", 10_000},
	"shut-down/late-release": {spec.Mix, 30_000},
	"server.overloaded":      {"capacity", 10_000},
}
