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

// A Chunk holds the results for a range of consecutive seeds, all run with the same Spec on the same build. [Run] and
// [Total] also use a Chunk to hold the sum of several chunks. In that case, the seeds need not be consecutive.
type Chunk struct {
	Build sim.Hash `json:"build"` // see [Session.Build]
	sim.Spec
	First uint64 `json:"first"` // lowest seed
	Sum

	// Repeats is the number of duplicate runs in Sum: the number of runs minus the number of distinct seeds. Duplicates
	// occur only in a [Total], when the merged sweeps partially overlap or have different results for the same seed.
	Repeats uint64 `json:"repeats,omitempty"`

	// OneOfBuilds is set in a [Total] if the merged directories contain results from more than one build of the client.
	OneOfBuilds bool `json:"-"`

	// otherSums holds one sum per directory and one sum across all builds. [ReadResults] sets it so that
	// [Chunk.TooFrequent] can check the violation rates in each sum.
	otherSums []Sum
}

// Label returns the Spec's label, followed by the build if the results span several builds.
func (c *Chunk) Label() string {
	if c.OneOfBuilds {
		return fmt.Sprintf("%s on build %v", c.Spec.Label(), c.Build)
	}
	return c.Spec.Label()
}

// A Sum aggregates the results of runs. The zero value is the empty sum.
type Sum struct {
	Seeds      uint64                 `json:"seeds"`     // number of runs
	Verdicts   map[sim.Verdict]uint64 `json:"verdicts"`  // runs by verdict; expected and known failures pass
	Scenarios  map[string]uint64      `json:"scenarios"` // runs by scenario
	Steps      int64                  `json:"steps"`
	Operations int64                  `json:"operations"`
	Hash       sim.Hash               `json:"hash"`              // digest of all traces, independent of their order
	Summary    summary.Summary        `json:"summary"`           // what the runs tested
	Probes     map[string]uint64      `json:"probes,omitzero"`   // hits by coverage probe
	Findings   []Finding              `json:"findings,omitzero"` // sorted by ID

	// Violations counts every violation by ID, including known violations and those that follow a run's first failure.
	Violations map[string]Occurrences `json:"violations,omitempty"`
}

// Add adds other to s. Addition is commutative and associative, so chunks can be merged in any order.
func (s *Sum) Add(other *Sum) {
	s.Seeds += other.Seeds
	s.Steps += other.Steps
	s.Operations += other.Operations
	s.Summary.Add(&other.Summary)
	s.Hash += other.Hash
	s.Verdicts = summary.AddCounts(s.Verdicts, other.Verdicts)
	s.Scenarios = summary.AddCounts(s.Scenarios, other.Scenarios)
	s.Probes = summary.AddCounts(s.Probes, other.Probes)
	s.addFindings(other.Findings...)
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

	for _, id := range r.Violations {
		s.addViolation(id, Occurrences{Runs: 1, FirstSeed: r.Seed})
	}
	s.Scenarios = summary.AddCounts(s.Scenarios, map[string]uint64{r.Scenario: 1})

	verdict := sim.Pass
	if r.Fails() {
		verdict = r.Verdict
		s.addFindings(findingOf(r))
	}
	s.Verdicts = summary.AddCounts(s.Verdicts, map[sim.Verdict]uint64{verdict: 1})
}

// hasFailuresOf reports whether s already contains every finding and violation in the other sum. It compares only IDs,
// not run counts. Total.merge uses it to skip sums that add nothing new.
func (s *Sum) hasFailuresOf(other *Sum) bool {
	for _, f := range other.Findings {
		if !slices.ContainsFunc(s.Findings, func(g Finding) bool { return g.ID == f.ID }) {
			return false
		}
	}
	for id := range other.Violations {
		if _, ok := s.Violations[id]; !ok {
			return false
		}
	}
	return true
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

// A Shortfall is a reason why a sweep does not pass even if all its runs do.
type Shortfall struct {
	Verdict sim.Verdict // Unknown if evidence is missing; InternalError if the simulator failed a self-test
	Reason  string      // one line
}

// Shortfalls reports what the sweep should have tested but did not, such as a check that was never exercised although
// c.Checks or an argument selects it. A sweep passes only if it has no shortfalls, no failed runs and no
// [Chunk.NewViolations].
//
// Shortfalls returns nil if any run failed, because the failure may explain the missing coverage. Known violations do
// not count as failures for this purpose.
func (c *Chunk) Shortfalls(named ...spec.Checks) (all []Shortfall) {
	switch {
	case c.Seeds == 0:
		return []Shortfall{{sim.Unknown, "nothing ran"}}
	case c.Failed() > 0:
		return nil
	}

	for _, name := range c.NotCovered() {
		reason := fmt.Sprintf("probe %s was never hit in the sweep of %s", name, c.Label())
		all = append(all, Shortfall{sim.InternalError, reason})
	}
	if err := c.checkRejections(); err != nil {
		all = append(all, Shortfall{sim.InternalError, err.Error()})
	}
	if names := c.unevaluated(named); names != nil {
		reason := fmt.Sprintf("%s: no seed exercised the checks for %s", c.Label(), strings.Join(names, ", "))
		all = append(all, Shortfall{sim.Unknown, reason})
	}
	return all
}

// shortSweepSeeds is the number of seeds a sweep must run before it is expected to exercise all the default checks. A
// shorter sweep can miss some of them by chance.
const shortSweepSeeds = 100

// unevaluated returns the names of required checks that no run in c exercised.
func (c *Chunk) unevaluated(named []spec.Checks) (names []string) {
	evaluated := c.Summary.Evaluated()
	if c.Checks != 0 || c.Seeds-c.Repeats >= shortSweepSeeds {
		names = c.Checks.Outside(evaluated)
	}
	for _, checks := range named {
		names = append(names, checks.Outside(evaluated)...)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// NotInjected returns the faults and fault groups that are enabled in c.Faults but were never injected. This can happen
// if other settings rule them out or the sweep is too short. NotInjected returns nil if any run crashed or hung,
// because there is no record of which faults that run injected.
func (c *Chunk) NotInjected() (names []string) {
	if c.Summary.Runs() < c.Seeds {
		return nil
	}
	given, _ := spec.ParseRates(c.Faults) // The Spec is valid.
	injected := func(f fault.Fault) bool { return c.Probes[f.String()] > 0 }
	for g := range fault.Groups {
		if given.ByGroup[g] != 0 && c.Summary.Faults[g.String()] == 0 {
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
func (c *Chunk) NotCovered() (names []string) {
	if c.Failed() > 0 {
		return nil
	}
	distinctSeeds := c.Seeds - c.Repeats
	for name, hits := range c.Probes {
		seedsNeeded := coverage.Floor(c.Spec, name) // 0 if the scenario need not reach the probe
		expected := seedsNeeded > 0 && distinctSeeds >= seedsNeeded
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
func (c *Chunk) checkRejections() error {
	s := &c.Summary
	floor := coverage.RejectionsFloor(c.Spec, s.FaultyServer)
	if s.Rejected >= floor {
		return nil
	}
	return fmt.Errorf("self-test: Porcupine rejected %d of the %d histories of %s with a faulty server, "+
		"but should reject at least %d; the lock model or package checker may be too permissive",
		s.Rejected, s.FaultyServer, c.Label(), floor)
}
