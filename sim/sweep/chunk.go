package sweep

import (
	"cmp"
	"maps"
	"slices"

	"ticketing/checker/invariant"
	"ticketing/model/fault"
	"ticketing/sim"
	"ticketing/sim/choice"
	"ticketing/sim/internal/coverage"
	"ticketing/sim/internal/scenario"
	"ticketing/sim/summary"
)

// chunkSeeds is the default number of seeds in a full chunk. A full chunk starts at a multiple of its size.
const chunkSeeds = 4096

// A Chunk is the result of consecutive seeds of one Spec on one build. It has fewer than [Options.ChunkSeeds] seeds if
// the sweep was interrupted or its range covers only a part of the chunk.
type Chunk struct {
	Build sim.Hash `json:"build"` // see [Session.Build]
	sim.Spec
	First uint64 `json:"first"` // lowest seed
	Sum
}

// A Sum aggregates the results of runs. The zero value is the empty sum.
type Sum struct {
	Seeds      uint64                 `json:"seeds"`    // number of runs
	Verdicts   map[sim.Verdict]uint64 `json:"verdicts"` // runs by verdict; expected and known failures pass
	Steps      int64                  `json:"steps"`
	Operations int64                  `json:"operations"`
	Hash       sim.Hash               `json:"hash"`     // digest of all traces, independent of their order
	Summary    summary.Summary        `json:"summary"`  // what the runs tested
	Probes     map[string]uint64      `json:"probes"`   // hits by coverage probe
	Findings   []Finding              `json:"findings"` // sorted by signature

	// Violations has all violations by their ID, whether or not they are known or the first of their run.
	Violations map[string]Occurrences `json:"violations,omitempty"`
}

// A Finding groups the failing runs that have the same signature.
type Finding struct {
	Signature  string            `json:"signature"`             // see [sim.Result.Signature]
	Runs       uint64            `json:"runs"`                  // number of failing runs
	Scenarios  map[string]uint64 `json:"scenarios"`             // failing runs by scenario
	Example    sim.Result        `json:"example"`               // the earliest failure; the lowest seed breaks ties
	ReplayFile string            `json:"replay_file,omitempty"` // path of the recorded example, if there is one

	Commit  string            `json:"commit,omitempty"`  // the commit at which Example ran, if known
	Reason  string            `json:"reason,omitempty"`  // why Example breaks its invariant, if it breaks one
	Broken  map[string]uint64 `json:"broken"`            // the runs that broke each invariant, first or later
	Related []Finding         `json:"related,omitempty"` // other symptoms of the same bug; see [Group]

	Violations []string `json:"violations,omitempty"` // the IDs of all violations in the runs, sorted
	Incomplete uint64   `json:"incomplete,omitempty"` // the runs that are [sim.Result.Incomplete]

	// Only [Results.Findings] sets the next three fields.
	State    State     `json:"state,omitempty"`
	Evidence *Evidence `json:"evidence,omitempty"` // nil unless State is Unverified, Unseen or Fixed
	Stale    bool      `json:"-"`                  // Example ran on an earlier build, so its seed is no longer valid

	// Command is a shell command that reproduces the failure in any clone of the repository. Package report sets it.
	Command string `json:"command,omitempty"`
}

// Add adds other to s. Addition is commutative and associative, so chunks can be merged in any order.
func (s *Sum) Add(other *Sum) {
	s.Seeds += other.Seeds
	s.Steps += other.Steps
	s.Operations += other.Operations
	s.Summary.Add(&other.Summary)
	s.Hash += other.Hash
	s.Verdicts = summary.AddCounts(s.Verdicts, other.Verdicts)
	s.Probes = summary.AddCounts(s.Probes, other.Probes)
	s.addFindings(other.Findings...)
	for id, o := range other.Violations {
		s.addViolation(id, o)
	}
}

// addFindings merges findings into s by signature.
func (s *Sum) addFindings(findings ...Finding) {
	for _, f := range findings {
		i, found := slices.BinarySearchFunc(s.Findings, f, func(a, b Finding) int {
			return cmp.Compare(a.Signature, b.Signature)
		})
		if !found {
			f.Scenarios = maps.Clone(f.Scenarios)
			f.Broken = summary.AddCounts(nil, f.Broken)
			s.Findings = slices.Insert(s.Findings, i, f)
			continue
		}

		old := &s.Findings[i]
		old.Runs += f.Runs
		old.Incomplete += f.Incomplete
		old.Violations = slices.Compact(slices.Sorted(slices.Values(slices.Concat(old.Violations, f.Violations))))
		old.Broken = summary.AddCounts(old.Broken, f.Broken)
		old.Scenarios = summary.AddCounts(old.Scenarios, f.Scenarios)
		if cmp.Or(cmp.Compare(f.Example.Step, old.Example.Step), cmp.Compare(f.Example.Seed, old.Example.Seed)) < 0 {
			old.Example = f.Example
			old.Commit = f.Commit
			old.Reason = f.Reason
			old.ReplayFile = f.ReplayFile
		}
	}
}

func (s *Sum) addResult(r *sim.Result) {
	s.Seeds++
	s.Steps += r.Steps
	s.Operations += r.Ops
	s.Summary.Add(&r.Summary)
	// Mixing in the seed changes the sum even if two seeds merely swap their traces.
	s.Hash += sim.Hash(choice.Mix(choice.Mix(r.Seed+0x9e3779b97f4a7c15) ^ uint64(r.Hash)))

	for _, id := range r.Violations {
		s.addViolation(id, Occurrences{Runs: 1, FirstSeed: r.Seed})
	}
	if s.Verdicts == nil {
		s.Verdicts = map[sim.Verdict]uint64{}
	}
	if !Fails(r) {
		s.Verdicts[sim.Pass]++
		return
	}
	s.Verdicts[r.Verdict]++

	f := Finding{Signature: r.Signature(), Runs: 1, Scenarios: map[string]uint64{r.Scenario: 1}, Example: *r}
	f.setClues(r)
	f.Violations = slices.Sorted(slices.Values(r.Violations))
	if r.Incomplete {
		f.Incomplete = 1
	}
	f.Example.Evidence = slices.Clone(r.Evidence) // The runner may reuse the slice.
	f.Example.Summary = summary.Summary{}         // It would only bloat the log.

	// These fields are not encoded, and a stored sum must equal a fresh one.
	f.Example.Failure = nil
	f.Example.FailFast = false
	f.Example.Injected = fault.Set{}
	f.Example.Score = invariant.Score{}
	s.addFindings(f)
}

// Failed returns the number of runs that did not pass.
func (s *Sum) Failed() uint64 { return s.Seeds - s.Verdicts[sim.Pass] }

// numSignatures returns the number of findings after [Group], not counting those with the verdict [sim.Unknown].
func (s *Sum) numSignatures() (n int) {
	for _, f := range Group(s.Findings) {
		if f.Example.Verdict != sim.Unknown {
			n++
		}
	}
	return n
}

// NotCovered returns the sorted names of the coverage probes that had no hit, although the scenario is expected to
// reach them within c.Seeds seeds. Such a probe means that the scenario no longer tests what it should.
func (c *Chunk) NotCovered() (names []string) {
	for name, hits := range c.Probes {
		if seeds := coverage.Floor(c.Spec, name); hits == 0 && seeds > 0 && c.Seeds >= seeds {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// Fails reports whether r counts as a failure. Every verdict but [sim.Pass] does, except for the violation of an
// assumption that the scenario breaks on purpose.
func Fails(r *sim.Result) bool {
	expected := r.Verdict == sim.Assumption && scenario.Declares(r.Scenario, r.Property)
	return r.Verdict != sim.Pass && !expected
}
