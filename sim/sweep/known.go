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

// ViolationIDs returns the keys of s.Violations, sorted.
func (s *Sum) ViolationIDs() []string { return slices.Sorted(maps.Keys(s.Violations)) }

// Share returns the share of the seeds that showed the violation with the given ID, rounded up. s must not be empty.
func (s *Sum) Share(id string) spec.Share {
	return spec.Share((1000*s.Violations[id].Runs + s.Seeds - 1) / s.Seeds)
}

// TooFrequent reports whether a known violation has over three times its known share of the seeds, and at least ten.
// A new bug probably has the same ID then. For merged directories it is enough that this holds in one of them, so
// that the others cannot turn a sweep that has failed into a report that passes.
func (c *Chunk) TooFrequent(id string) bool {
	known, stated := c.Known.Share(id)
	exceeds := func(s Sum) bool { return s.Violations[id].Runs >= 10 && s.Share(id) > 3*known }
	return stated && (exceeds(c.Sum) || slices.ContainsFunc(c.parts, exceeds))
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
	// A crash of the worker process, or a difference between runs, is not among the violations of a run.
	listed := slices.ContainsFunc(f.Violations, spec.KnownOf(f.ID).Accepts)
	return listed && acceptsAll(k, f.Violations)
}

func acceptsAll(k spec.Known, ids []string) bool {
	return !slices.ContainsFunc(ids, func(id string) bool { return !k.Accepts(id) })
}

// SetKnown makes [Results.Totals] and [Results.Findings] accept exactly the violations in k. By default they accept
// what a sweep accepted when it ran, and what the latest sweeps of all directories did.
func (r *Results) SetKnown(k spec.Known) { r.known = &k }

// accepted returns the violations that r accepts in the results of a sweep, which had accepted own.
func (r *Results) accepted(own spec.Known) spec.Known {
	if r.known != nil {
		return *r.known
	}
	return spec.KnownOf(append(own.Entries(), r.current.Known.Entries()...)...)
}

// commonKnown returns the entries that are in both a and b.
func commonKnown(a, b spec.Known) spec.Known {
	notInB := func(entry string) bool { return !slices.Contains(b.Entries(), entry) }
	return spec.KnownOf(slices.DeleteFunc(a.Entries(), notInB)...)
}

// withKnown returns a copy of t without the findings that have been accepted since they were found. Their runs pass or,
// if they were not checked to the end, are unknown.
func (r *Results) withKnown(t Total) *Total {
	t.Known = r.accepted(t.Known)
	t.Verdicts = maps.Clone(t.Verdicts)
	t.Findings = slices.DeleteFunc(slices.Clone(t.Findings), func(f Finding) bool {
		if !f.acceptedBy(t.Known) {
			return false
		}
		t.moveRuns(sim.Violation, sim.Unknown, f.Incomplete)
		t.moveRuns(sim.Violation, sim.Pass, f.Runs-f.Incomplete)
		return true
	})
	return &t
}

// ignoreKnown returns s without its known violations. They change no trace, so editing the list does not make old
// seeds new.
func ignoreKnown(s sim.Spec) sim.Spec {
	s.Known = ""
	return s
}
