package sweep

import (
	"cmp"
	"maps"
	"slices"

	"ticketing/sim"
	"ticketing/sim/choice"
)

// ChunkSeeds is the number of seeds of a whole chunk. The first seed of a chunk is a multiple of it.
const ChunkSeeds = 4096

// Chunk is the result of consecutive seeds that belong to one chunk. It encodes to one line of JSON.
// A sweep that was stopped, or whose range cuts a chunk, leaves chunks with fewer seeds.
type Chunk struct {
	Build    sim.Hash `json:"build"` // sim.Fingerprint
	Scenario string   `json:"scenario"`
	First    uint64   `json:"first"` // seed. The others follow it
	Sum
}

// Sum is the result of a number of worlds of one scenario on one build. Sums add up to the same in any order.
type Sum struct {
	Seeds      uint64                 `json:"seeds"`
	Verdicts   map[sim.Verdict]uint64 `json:"verdicts"` // worlds by verdict. Expected failures count as passed
	Steps      int64                  `json:"steps"`
	Operations int64                  `json:"operations"`
	Hash       sim.Hash               `json:"hash"`     // of all events of all worlds
	Probes     map[string]uint64      `json:"counters"` // how often each thing happened
	Findings   []Finding              `json:"findings"` // sorted by kind
}

// Finding is one kind of failure.
type Finding struct {
	Signature  string            `json:"kind"`           // what the failures have in common
	Runs       uint64            `json:"worlds"`         // that fail like this
	Scenarios  map[string]uint64 `json:"scenarios"`      // these worlds by scenario
	Example    sim.Result        `json:"example"`        // the one with the fewest steps, of those the lowest seed
	ReplayFile string            `json:"case,omitempty"` // file that records it

	// Only Results.Findings sets these.
	State    State     `json:"state,omitempty"`
	Evidence *Evidence `json:"evidence,omitempty"` // of a failure that the last night does not show
	Stale    bool      `json:"-"`                  // the example is of an earlier build. In this one its seed may mean another world

	// Command repeats the failure wherever there is a clone of the repository. Only NewReport sets it.
	Command string `json:"command,omitempty"`
}

func (s *Sum) Add(o *Sum) {
	s.Seeds += o.Seeds
	s.Steps += o.Steps
	s.Operations += o.Operations
	s.Hash += o.Hash
	s.Verdicts = addCounts(s.Verdicts, o.Verdicts)
	s.Probes = addCounts(s.Probes, o.Probes)
	for _, f := range o.Findings {
		s.addFinding(f)
	}
}

func addCounts[K comparable](to, from map[K]uint64) map[K]uint64 {
	if to == nil {
		to = make(map[K]uint64, len(from))
	}
	for k, n := range from {
		to[k] += n
	}
	return to
}

func (s *Sum) addFinding(f Finding) {
	compare := func(a Finding, kind string) int { return cmp.Compare(a.Signature, kind) }
	i, known := slices.BinarySearchFunc(s.Findings, f.Signature, compare)
	if !known {
		f.Scenarios = maps.Clone(f.Scenarios)
		s.Findings = slices.Insert(s.Findings, i, f)
		return
	}
	have := &s.Findings[i]
	have.Runs += f.Runs
	have.Scenarios = addCounts(have.Scenarios, f.Scenarios)
	if cmp.Or(cmp.Compare(f.Example.Steps, have.Example.Steps), cmp.Compare(f.Example.Seed, have.Example.Seed)) < 0 {
		have.Example, have.ReplayFile = f.Example, f.ReplayFile
	}
}

func (s *Sum) addWorld(r *sim.Result) {
	s.Seeds++
	s.Steps += r.Steps
	s.Operations += r.Ops
	s.Hash += mix(r.Seed, r.Hash)
	if s.Verdicts == nil {
		s.Verdicts = map[sim.Verdict]uint64{}
	}
	if !Fails(r) {
		s.Verdicts[sim.Pass]++
		return
	}
	s.Verdicts[r.Verdict]++
	f := Finding{Signature: r.Signature(), Runs: 1, Scenarios: map[string]uint64{r.Scenario: 1}, Example: *r}
	f.Example.Evidence = slices.Clone(r.Evidence) // the runner uses its own facts again
	s.addFinding(f)
}

// Kinds is the number of kinds of failures. Worlds that are merely undecided are none.
func (s *Sum) Signatures() int {
	n := 0
	for i := range s.Findings {
		if s.Findings[i].Example.Verdict != sim.Unknown {
			n++
		}
	}
	return n
}

// NotCovered returns the counters that are 0 although the scenario has shown them in fewer seeds: its worlds no
// longer test what they are there to test.
func (c *Chunk) NotCovered() (names []string) {
	for name, n := range c.Probes {
		if seeds := sim.Covered(c.Scenario, name); n == 0 && seeds > 0 && c.Seeds >= seeds {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// Fails reports whether a result is a failure. A scenario may violate an assumption on purpose: that is none.
func Fails(r *sim.Result) bool {
	return r.Verdict != sim.Pass && !(r.Verdict == sim.Assumption && sim.Declares(r.Scenario, r.Property))
}

// mix makes one number of a seed and the hash of its events. The sums of two sweeps are equal only if each world is.
func mix(seed uint64, hash sim.Hash) sim.Hash {
	return sim.Hash(choice.Mix(choice.Mix(seed+0x9e3779b97f4a7c15) ^ uint64(hash)))
}

// Failed is the number of worlds that did not pass.
func (s *Sum) Failed() uint64 { return s.Seeds - s.Verdicts[sim.Pass] }
