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

// Share returns the percentage of seeds in which the given violation occurred, rounded up to a tenth of a percent. s
// must not be empty.
func (s *Sum) Percentage(id string) spec.Percentage {
	return spec.Percentage((1000*s.Violations[id].Runs + s.Seeds - 1) / s.Seeds)
}

// TooFrequent reports whether a known violation occurred in at least ten runs and at more than three times its listed
// rate, which suggests a new bug with the same ID.
//
// For merged results, TooFrequent also checks each directory separately, so that merging cannot dilute a failed sweep
// into a passing report. It checks all builds combined as well, because they may come from the same source.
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
	// Require the finding's own ID to be in f.Violations, which lists only violations detected inside a run. Findings
	// detected from outside, such as a worker process crash or a mismatch between two runs, are never accepted.
	isNew := func(id string) bool { return !k.Accepts(id) }
	return slices.Contains(f.Violations, f.Example.ID()) && !slices.ContainsFunc(f.Violations, isNew)
}

// SetKnown makes [Results.Totals] and [Results.Findings] accept exactly the violations in k.
//
// By default, they accept violations that were known either when a sweep ran or in the latest sweep, so additions to
// the list apply retroactively. When directories are merged, an addition applies only if every directory's latest sweep
// lists it.
func (r *Results) SetKnown(k spec.Known) { r.known = &k }

// accepted returns the violations to accept for a sweep whose own known list was sweepKnown. See [Results.SetKnown] for
// details.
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

// withoutAccepted returns a copy of t without the findings that have since been accepted as known. Their runs are
// reclassified as Pass, or as Unknown if checking was cut short.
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

// ignoreKnown returns s with Known cleared. The list does not affect traces, so a seed still counts as already run
// after the list is edited.
func ignoreKnown(s sim.Spec) sim.Spec {
	s.Known = ""
	return s
}
