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

// LoadKnown reads a file of up to 64 KiB in the format of [spec.ParseKnown]. Its errors include the name.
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

// Occurrences says which runs showed one of [sim.Result.Violations].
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

// ViolationIDs returns the sorted IDs of all violations that the runs of s have shown, known or not.
func (s *Sum) ViolationIDs() []string { return slices.Sorted(maps.Keys(s.Violations)) }

// Share returns the share of the seeds that showed the violation with the given ID, rounded up to a tenth of a
// percent. s must not be empty.
func (s *Sum) Share(id string) spec.Share {
	return spec.Share((1000*s.Violations[id].Runs + s.Seeds - 1) / s.Seeds)
}

// TooFrequent reports whether a known violation has over three times its known share of the seeds, and occurs in at
// least ten runs. A new bug probably has the same ID then. For merged directories it is enough that this holds in one
// of them, so that the others cannot turn a sweep that has failed into a report that passes. It is also enough
// that it holds for all builds together, because they may be compilations of one source.
func (c *Chunk) TooFrequent(id string) bool {
	known, stated := c.Known.Share(id)
	exceeds := func(s Sum) bool { return s.Violations[id].Runs >= 10 && s.Share(id) > 3*known }
	return stated && (exceeds(c.Sum) || slices.ContainsFunc(c.otherSums, exceeds))
}

// NewViolations returns the sorted IDs of the violations in c that are not known, or too frequent.
func (c *Chunk) NewViolations() []string {
	accepted := func(id string) bool { return c.Known.Accepts(id) && !c.TooFrequent(id) }
	return slices.DeleteFunc(c.ViolationIDs(), accepted)
}

// UnseenKnown returns the entries of c.Known that no run of c needed.
func (c *Chunk) UnseenKnown() []string {
	_, unused := c.Known.Split(c.ViolationIDs())
	return unused.Entries()
}

// acceptedBy reports whether k accepts every violation in every run of f.
func (f *Finding) acceptedBy(k spec.Known) bool {
	// f.Violations has only what the checks within a run have found. A crash of the worker process, or a difference
	// between two runs, is detected from outside and is not among them. Such a finding is never accepted, even if k
	// accepts everything that its runs have listed.
	isNew := func(id string) bool { return !k.Accepts(id) }
	return slices.Contains(f.Violations, f.Example.ID()) && !slices.ContainsFunc(f.Violations, isNew)
}

// SetKnown makes [Results.Totals] and [Results.Findings] accept exactly the violations in k. By default they accept
// what a sweep accepted when it ran. They also accept the entries that the latest sweep has, so a violation that has
// been added to the list no longer fails the earlier sweeps. With several directories, the latest sweep of each must
// have the entry.
func (r *Results) SetKnown(k spec.Known) { r.known = &k }

// accepted returns the violations that r accepts in the results of a sweep that ran with the list ofSweep. See
// [Results.SetKnown] for the rule.
func (r *Results) accepted(ofSweep spec.Known) spec.Known {
	if r.known != nil {
		return *r.known
	}
	return ofSweep.Union(r.current.Known)
}

// commonKnown returns the entries that are in both a and b.
func commonKnown(a, b spec.Known) spec.Known {
	notInB := func(entry string) bool { return !slices.Contains(b.Entries(), entry) }
	return spec.KnownOf(slices.DeleteFunc(a.Entries(), notInB)...)
}

// withoutAccepted returns a copy of t without the findings that have been accepted since they were found. Their runs
// count as Pass or, if they were not checked to the end, as Unknown.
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

// ignoreKnown returns s without its known violations. They change no trace, so editing the list does not make old
// seeds new.
func ignoreKnown(s sim.Spec) sim.Spec {
	s.Known = ""
	return s
}
