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

// A Chunk is the result of consecutive seeds of one Spec on one build. The type also serves for a sum of such chunks,
// as [Run] returns it and a [Total] holds it. The seeds of such a sum need not be consecutive.
type Chunk struct {
	Build sim.Hash `json:"build"` // see [Session.Build]
	sim.Spec
	First uint64 `json:"first"` // lowest seed
	Sum

	// Repeats is the number of runs in the Sum that repeat a seed. It is 0 unless this is a [Total] of sweeps that
	// overlap in part, or that disagree about a seed.
	Repeats uint64 `json:"repeats,omitempty"`

	// OneOfBuilds says that this is a [Total] of merged directories, and that others have another build of its client.
	OneOfBuilds bool `json:"-"`

	// If [ReadResults] made this chunk, these are the sums of each directory and of all builds; see TooFrequent.
	otherSums []Sum
}

// Label returns the label of the Spec, followed by the build if there are others.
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

	// Violations has all violations by their ID, whether or not they are known or the first of their run.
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
	// Mixing in the seed changes the sum even if two seeds merely swap their traces. Mix maps 0 to 0, so the seed
	// is first offset by the increment of SplitMix64.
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

// hasFailuresOf reports whether s has every finding and every violation of other, in any number of runs. If s also
// has all seeds of other, then other tells nothing new, and a Total can leave it out.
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

// moveRuns changes the verdict under which some runs of s are counted. It leaves no verdict with a count of 0, so s
// equals the sum that would have had the new verdict from the start.
func (s *Sum) moveRuns(from, to sim.Verdict, runs uint64) {
	s.Verdicts[from] -= runs
	s.Verdicts[to] += runs
	maps.DeleteFunc(s.Verdicts, func(_ sim.Verdict, runs uint64) bool { return runs == 0 })
}

// Failed returns the number of runs that did not pass.
func (s *Sum) Failed() uint64 { return s.Seeds - s.Verdicts[sim.Pass] }

// A Shortfall is a reason why a sweep does not pass even if all its runs do.
type Shortfall struct {
	Verdict sim.Verdict // Unknown if evidence is missing, or InternalError if a test of the simulator itself failed
	Reason  string      // one line
}

// Shortfalls returns what c should have tested but did not. A sweep passes only if it has no shortfalls, no failed runs
// and no [Chunk.NewViolations]. Each of the named checks needs evidence, in addition to those that c.Checks names.
//
// It returns nothing if a run failed, because the failure may be why something went untested. A known violation grants
// no such exemption.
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
		reason := fmt.Sprintf("%s: no seed had anything to check for %s", c.Label(), strings.Join(names, ", "))
		all = append(all, Shortfall{sim.Unknown, reason})
	}
	return all
}

// shortSweepSeeds is the length below which a sweep with the default checks may lack evidence by chance.
const shortSweepSeeds = 100

// unevaluated returns the names of the checks for which c needs evidence and has none.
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

// NotInjected returns the faults and groups that c.Faults turns on but no run injected. Other settings may have ruled
// them out, or the sweep may have been too short. It returns nothing if a run crashed or hung, because that run's
// counts are lost.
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

// NotCovered returns the sorted names of the coverage probes that had no hit, although the scenario is expected to
// reach them within c.Seeds seeds. Such a probe means that the scenario no longer tests what it should.
//
// It returns nothing if a run failed, because that may be why a probe was missed.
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

// checkRejections is a self-test of Porcupine, the linearizability checker, and of its model of a lock. Some scenarios
// make the server break the protocol, for example by losing a committed grant. The history, which is the calls and
// returns that the callers saw, should then be rejected. Not every such fault shows in the history, so no single run
// can fail for that. Instead, checkRejections returns an error if too few of these histories were rejected.
func (c *Chunk) checkRejections() error {
	s := &c.Summary
	floor := coverage.RejectionsFloor(c.Spec, s.FaultyServer)
	if s.Rejected >= floor {
		return nil
	}
	return fmt.Errorf("self-test: Porcupine rejected %d of the %d histories of %s with a faulty server, "+
		"and must reject at least %d; the lock model or package checker may accept too much",
		s.Rejected, s.FaultyServer, c.Label(), floor)
}
