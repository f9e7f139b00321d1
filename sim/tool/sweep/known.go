package sweep

import (
	"fmt"
	"io"
	"maps"
	"os"
	"slices"

	"ticketing/sim"
	"ticketing/sim/spec"
)

const knownBytesMax = 64 << 10

// LoadKnown reads a list of known violations from the named file; see [spec.ParseKnown] for the format. The file must
// not exceed 64 KiB. Errors include the file name.
func LoadKnown(name string) (spec.Known, error) {
	f, err := os.Open(name)
	if err != nil {
		return "", err
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, knownBytesMax+1))
	if err != nil {
		return "", err
	}
	if len(text) > knownBytesMax {
		return "", fmt.Errorf("%s: more than %d bytes", name, knownBytesMax)
	}

	k, err := spec.ParseKnown(string(text))
	if err != nil {
		return "", fmt.Errorf("%s: %w", name, err)
	}
	return k, nil
}

// Occurrences summarizes the runs in which a violation occurred; see [sim.Result.Violations].
type Occurrences struct {
	Runs      uint64 `json:"runs"`
	FirstSeed uint64 `json:"first_seed"` // the lowest seed
}

func (s *Sum) addViolation(id string, o Occurrences) {
	if s.Violations == nil {
		s.Violations = map[string]Occurrences{}
	}
	if old, ok := s.Violations[id]; ok {
		o = Occurrences{Runs: old.Runs + o.Runs, FirstSeed: min(old.FirstSeed, o.FirstSeed)}
	}
	s.Violations[id] = o
}

// ViolationIDs returns the sorted IDs of all violations in s, including known ones.
func (s *Sum) ViolationIDs() []string { return slices.Sorted(maps.Keys(s.Violations)) }

// Percentage returns the percentage of seeds in which the given violation occurred, rounded up to a tenth of a percent.
// The sum must include at least one seed.
func (s *Sum) Percentage(id string) spec.Percentage {
	return spec.Percentage((1000*s.Violations[id].Runs + s.Seeds - 1) / s.Seeds)
}

// TooFrequent reports whether a known violation occurs much more often than expected, which suggests a new bug with the
// same ID. The violation must occur in at least ten runs, and at more than three times the rate listed in c.Known.
//
// If c merges several directories, TooFrequent also checks each one separately, because the average can hide a high
// rate in one directory. It checks the total across all builds too, since the builds may come from the same source
// code.
func (c *Chunk) TooFrequent(id string) bool {
	known, stated := c.Known.Percentage(id)
	exceeds := func(s Sum) bool { return s.Violations[id].Runs >= 10 && s.Percentage(id) > 3*known }
	return stated && (exceeds(c.Sum) || slices.ContainsFunc(c.otherSums, exceeds))
}

// NewViolations returns the sorted IDs of violations that are either missing from c.Known or too frequent.
func (c *Chunk) NewViolations() []string {
	accepted := func(id string) bool { return c.Known.Accepts(id) && !c.TooFrequent(id) }
	return slices.DeleteFunc(c.ViolationIDs(), accepted)
}

// UnseenKnown returns the entries in c.Known that matched no violation.
func (c *Chunk) UnseenKnown() []string {
	_, unused := c.Known.Split(c.ViolationIDs())
	return unused.Entries()
}

// acceptedBy reports whether k accepts every violation in every run of f.
func (f *Finding) acceptedBy(k spec.Known) bool {
	// Never accept a failure detected outside the simulation, such as a worker crash or a mismatch between two runs. We
	// can recognize such a failure because its ID is missing from f.Violations.
	isNew := func(id string) bool { return !k.Accepts(id) }
	return slices.Contains(f.Violations, f.Example.ID()) && !slices.ContainsFunc(f.Violations, isNew)
}

// SetKnown overrides the list of known violations. [Results.Totals] and [Results.Findings] do not treat known
// violations as failures.
//
// By default, each sweep's own list is combined with the latest sweep's list, so new entries apply retroactively. When
// several directories are merged, an entry applies retroactively only if the latest sweep in every directory lists it.
func (r *Results) SetKnown(k spec.Known) { r.known = &k }

// accepted returns the effective list of known violations for a sweep that ran with sweepKnown. See [Results.SetKnown]
// for details.
func (r *Results) accepted(sweepKnown spec.Known) spec.Known {
	if r.known != nil {
		return *r.known
	}
	return sweepKnown.Union(r.current.Known)
}

// commonKnown returns the entries that are in both a and b.
func commonKnown(a, b spec.Known) spec.Known {
	notInB := func(entry string) bool { return !slices.Contains(b.Entries(), entry) }
	return spec.KnownOf(slices.DeleteFunc(a.Entries(), notInB)...)
}

// withoutAccepted returns a copy of t without the findings that are now listed as known violations. It reclassifies
// their runs as Pass, or as Unknown if checking was cut short by a limit.
func (r *Results) withoutAccepted(t Total) *Total {
	t.Known = r.accepted(t.Known)
	t.Verdicts = maps.Clone(t.Verdicts)
	isAccepted := func(f Finding) bool { return f.acceptedBy(t.Known) }
	for _, f := range t.Findings {
		if isAccepted(f) {
			t.moveRuns(sim.Violation, sim.Unknown, f.Incomplete)
			t.moveRuns(sim.Violation, sim.Pass, f.Runs-f.Incomplete)
		}
	}
	t.Findings = slices.DeleteFunc(slices.Clone(t.Findings), isAccepted)
	return &t
}

// ignoreKnown returns s with its list of known violations cleared, for use in comparing Specs. The list does not affect
// what happens in a run, so Specs that differ only in this list describe the same runs.
func ignoreKnown(s sim.Spec) sim.Spec {
	s.Known = ""
	return s
}
