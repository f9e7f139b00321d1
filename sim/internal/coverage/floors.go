package coverage

import (
	"cmp"

	"ticketing/model/fault"
	"ticketing/sim/internal/scenario"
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
	case fault.Guest, fault.Contexts, fault.Preemptible, fault.TLS: // nor is it a guest
		return 0
	}
	f := cmp.Or(rare[probe], common)
	if s != (spec.Spec{Scenario: f.scenario, Checks: s.Checks, Known: s.Known}) {
		return 0
	}
	return f.seeds
}

// RejectionsFloor returns how many histories Porcupine must reject in a sweep of s that has so many runs with a faulty
// server. If it rejects fewer, then it or the lock model accepts too much, or the faults no longer reach the callers.
//
// It rejects about three in ten, so a floor of one in ten leaves room for other clients, and the first forty runs for
// chance. The floor is 0 for a scenario whose fault hardly shows in a history, and for a Spec that fixes sizes or
// faults: with one caller, for example, no two grants can overlap.
func RejectionsFloor(s spec.Spec, faultyRuns uint64) uint64 {
	const share, spared = 10, 40
	measured := spec.Spec{Scenario: s.Scenario, Client: s.Client, Driver: s.Driver, Checks: s.Checks, Known: s.Known}
	if s != measured || !s.Checks.Has(spec.CheckLinearizability) {
		return 0
	}
	if one, ok := scenario.Find(s.Scenario); ok && !one.Breaks.Row().Shows {
		return 0
	}
	return (max(faultyRuns, spared) - spared) / share
}

// common is the floor of every probe that is not in rare. Each was hit in at least 80 of 30,000 runs.
var common = floor{spec.Mix, 10_000}

// rare has the floors of the probes that the default mix seldom hits. Within its floor, each is hit in at least 30 runs
// on average, so a sweep does not miss it by chance.
var rare = map[string]floor{
	"moved/self":             {"byzantine", 10_000},
	"overlap.shared-token":   {"byzantine", 10_000},
	"shut-down/late-release": {spec.Mix, 30_000},
	"server.overloaded":      {"capacity", 10_000},
}
