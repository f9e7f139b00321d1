package sweep

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"ticketing/model/fault"
	"ticketing/sim"
	"ticketing/sim/engine/choice"
	"ticketing/sim/internal/coverage"
	"ticketing/sim/spec"
	"ticketing/sim/summary"
)

// A Total holds the results of consecutive seeds, all run with the same Spec, code and list of known violations.
type Total struct {
	Code
	sim.Spec
	Known spec.Known `json:"known,omitempty"`
	First uint64     `json:"first"` // the starting seed
	Sum
}

// Code identifies the code under test. A seed gives the same run only with the same code.
type Code struct {
	Build     sim.Hash `json:"build"`            // see [session.Session.Build]
	Commit    string   `json:"commit,omitempty"` // the commit that the code was built from, if known
	GoVersion string   `json:"go,omitempty"`     // the Go release that compiled a guest
}

// Version returns a phrase such as "build 0123456789abcdef, commit 0123456789, go1.27.1", omitting unknown facts.
func (c Code) Version() string {
	text := fmt.Sprint("build ", c.Build)
	if c.Commit != "" {
		text += ", commit " + c.Commit
	}
	return strings.TrimSuffix(text+", "+c.GoVersion, ", ")
}

// A Sum aggregates the results of runs. The zero value is the empty sum.
type Sum struct {
	Seeds      uint64                 `json:"seeds"`     // number of runs
	Verdicts   map[sim.Verdict]uint64 `json:"verdicts"`  // runs by verdict; expected and known failures pass
	Scenarios  map[string]uint64      `json:"scenarios"` // runs by scenario
	Steps      int64                  `json:"steps"`
	Operations int64                  `json:"operations"`
	Crashes    uint64                 `json:"crashes,omitempty"`    // batches that ended in a crash or hang
	Hash       sim.Hash               `json:"hash"`                 // digest of all traces, independent of their order
	Summary    summary.Summary        `json:"summary"`              // what the runs tested
	Probes     map[string]uint64      `json:"probes,omitzero"`      // hits by coverage probe
	ProbeRuns  summary.Examples       `json:"probe_runs,omitempty"` // the shortest run that hit each probe

	// Findings holds the failures of the counted seeds, sorted by ID.
	Findings []Finding `json:"findings,omitzero"`

	// Unconfirmed holds the failures that a stopped sweep saw in seeds that it has not counted. It has one run for each
	// ID, and is sorted by ID. When the seed is counted, its result replaces the entry, and is a failure too.
	Unconfirmed []Finding `json:"unconfirmed,omitempty"`
	// UnconfirmedCrash describes a crash of a worker process for which a stopped sweep has found no seed.
	UnconfirmedCrash string `json:"unconfirmed_crash,omitempty"`

	// Violations counts every violation by ID, including known violations and those that follow a run's first failure.
	Violations map[string]Occurrences `json:"violations,omitempty"`
}

// Add adds other to s. Addition is commutative and associative, so shards can be merged in any order.
func (s *Sum) Add(other *Sum) {
	s.Seeds += other.Seeds
	s.Steps += other.Steps
	s.Operations += other.Operations
	s.Summary.Add(&other.Summary)
	s.Crashes += other.Crashes
	s.Hash += other.Hash
	s.Verdicts = summary.AddCounts(s.Verdicts, other.Verdicts)
	s.Scenarios = summary.AddCounts(s.Scenarios, other.Scenarios)
	s.Probes = summary.AddCounts(s.Probes, other.Probes)
	for name, e := range other.ProbeRuns {
		s.ProbeRuns.Add(name, e)
	}
	s.addFindings(other.Findings...)
	s.addUnconfirmed(other.Unconfirmed...)
	s.UnconfirmedCrash = max(s.UnconfirmedCrash, other.UnconfirmedCrash)
	for id, o := range other.Violations {
		s.addViolation(id, o)
	}
}

// addResult adds one run to s.
func (s *Sum) addResult(r *sim.Result) {
	s.Seeds++
	s.Steps += r.Steps
	s.Operations += r.Ops
	s.Summary.Add(&r.Summary)
	// Mix the seed into each run's hash. Otherwise the sum would stay the same if two seeds swapped traces. Mix(0) is
	// 0, so add a constant (the SplitMix64 increment) to make seed 0 affect the hash too.
	s.Hash += sim.Hash(choice.Mix(choice.Mix(r.Seed+0x9e3779b97f4a7c15) ^ uint64(r.Hash)))

	for i, id := range r.Violations {
		earlier, _ := r.Known.Split(r.Violations[:i])
		s.addViolation(id, Occurrences{Runs: 1, FirstSeed: r.Seed, After: earlier})
	}
	s.Scenarios = summary.AddCounts(s.Scenarios, map[string]uint64{r.Scenario: 1})

	verdict := sim.Pass
	if r.Fails() {
		verdict = r.Verdict
		s.addFindings(findingOf(r))
	}
	s.Verdicts = summary.AddCounts(s.Verdicts, map[sim.Verdict]uint64{verdict: 1})
}

// moveRuns reclassifies the given number of runs from one verdict to another. It deletes zero counts, so the result is
// the same as if the runs had been added with the new verdict.
func (s *Sum) moveRuns(from, to sim.Verdict, runs uint64) {
	s.Verdicts[from] -= runs
	s.Verdicts[to] += runs
	maps.DeleteFunc(s.Verdicts, func(_ sim.Verdict, runs uint64) bool { return runs == 0 })
}

// Failed returns the number of runs that did not pass.
func (s *Sum) Failed() uint64 { return s.Seeds - s.Verdicts[sim.Pass] }

// Unknown returns how many of the runs that did not pass reached a limit, and so say nothing about the client.
func (s *Sum) Unknown() uint64 { return s.Verdicts[sim.Unknown] }

// A Shortfall is a reason why a sweep does not pass even if all its runs do.
type Shortfall struct {
	Verdict sim.Verdict // Unknown if evidence is missing; InternalError if the simulator failed a self-test
	Reason  string      // one line
}

// Shortfalls reports what the sweep should have tested but did not, such as a check that was never exercised although
// t.Checks or an argument selects it. A sweep passes only if it has no shortfalls, no failed runs and no
// [Sum.NewViolations].
//
// Shortfalls returns nil if any run failed, because the failure may explain the missing coverage. Known violations do
// not count as failures for this purpose.
func (t *Total) Shortfalls(named ...spec.Checks) (all []Shortfall) {
	switch {
	case t.Failed() > 0, len(t.Unconfirmed) > 0:
		return nil
	case t.Seeds == 0:
		return []Shortfall{{sim.Unknown, "nothing ran"}}
	}

	for _, name := range t.NotCovered() {
		reason := fmt.Sprintf("probe %s was never hit in the sweep of %s", name, t.Label())
		all = append(all, Shortfall{sim.InternalError, reason})
	}
	if err := t.checkRejections(); err != nil {
		all = append(all, Shortfall{sim.InternalError, err.Error()})
	}
	if names := t.unevaluated(named); names != nil {
		reason := fmt.Sprintf("%s: no seed exercised the checks for %s", t.Label(), strings.Join(names, ", "))
		all = append(all, Shortfall{sim.Unknown, reason})
	}
	return all
}

// shortSweepSeeds is the number of seeds a sweep must run before it is expected to exercise all the default checks. A
// shorter sweep can miss some of them by chance.
const shortSweepSeeds = 100

// unevaluated returns the names of required checks that no run in t exercised.
func (t *Total) unevaluated(named []spec.Checks) (names []string) {
	evaluated := t.Summary.Evaluated()
	if t.Checks != 0 || t.Seeds >= shortSweepSeeds {
		names = t.Checks.Outside(evaluated)
	}
	for _, checks := range named {
		names = append(names, checks.Outside(evaluated)...)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// NotInjected returns the faults and fault groups that are enabled in t.Faults but were never injected. This can happen
// if other settings rule them out or the sweep is too short. NotInjected returns nil if any run crashed or hung,
// because there is no record of which faults that run injected.
func (t *Total) NotInjected() (names []string) {
	if t.Summary.Runs() < t.Seeds {
		return nil
	}
	given, _ := spec.ParseRates(t.Faults) // This cannot fail, because the sweep validated its Spec.
	injected := func(f fault.Fault) bool { return t.Probes[f.String()] > 0 }
	for g := range fault.Groups {
		if given.ByGroup[g] != 0 && t.Summary.Faults[g.String()] == 0 {
			names = append(names, g.String())
		}
	}
	for f := range fault.All {
		if given.ByFault[f] != 0 && !injected(f) && !slices.ContainsFunc(f.Variants(), injected) {
			names = append(names, f.String())
		}
	}
	return names
}

// NotCovered returns the sorted names of the coverage probes that the sweep missed. It considers only probes that a
// sweep of this length should hit. A missed probe means that the scenario no longer tests what it was designed to test.
//
// NotCovered returns nil if any run failed, because the failure may explain the missed probes.
func (t *Total) NotCovered() (names []string) {
	if t.Failed() > 0 {
		return nil
	}
	for name, hits := range t.Probes {
		seedsNeeded := coverage.Floor(t.Spec, name) // 0 if the scenario need not reach the probe
		expected := seedsNeeded > 0 && t.Seeds >= seedsNeeded
		if expected && hits == 0 {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// checkRejections verifies that the linearizability checker (Porcupine with the lock model) is able to detect bugs.
//
// In some runs, the simulated server deliberately breaks the protocol, for example by losing a committed grant.
// checkRejections returns an error if the checker rejected too few of the histories from those runs. Not every such
// history is rejected, because some server faults are never visible to callers.
func (t *Total) checkRejections() error {
	s := &t.Summary
	floor := coverage.RejectionsFloor(t.Spec, s.FaultyServer)
	if s.Rejected >= floor {
		return nil
	}
	return fmt.Errorf("self-test: Porcupine rejected %d of the %d histories of %s with a faulty server, "+
		"but should reject at least %d; the lock model or package checker may be too permissive",
		s.Rejected, s.FaultyServer, t.Label(), floor)
}
