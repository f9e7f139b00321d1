package sweep

import (
	"maps"
	"slices"

	"ticketing/sim/spec"
)

// Occurrences summarizes the runs in which a violation occurred; see [sim.Result.Violations].
type Occurrences struct {
	Runs      uint64 `json:"runs"`
	FirstSeed uint64 `json:"first_seed"` // the lowest seed
	// After lists the known entries that match earlier violations in FirstSeed's run. Pass them to --known, or the run
	// fails before it reaches this violation.
	After spec.Known `json:"after,omitempty"`
	// Accepted reports whether the sweep's known list covers the violation at this frequency.
	Accepted bool `json:"accepted,omitempty"`
}

func (s *Sum) addViolation(id string, o Occurrences) {
	if s.Violations == nil {
		s.Violations = map[string]Occurrences{}
	}
	if old, ok := s.Violations[id]; ok {
		o.Runs += old.Runs
		if old.FirstSeed < o.FirstSeed {
			o.FirstSeed, o.After = old.FirstSeed, old.After
		}
		// A violation that is too frequent in one shard stays unaccepted, even if it is rare in the others.
		o.Accepted = o.Accepted && old.Accepted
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

// applyKnown decides which of t's violations its known list accepts.
func (t *Total) applyKnown() {
	for id, o := range t.Violations {
		expected, stated := t.Known.Percentage(id)
		tooFrequent := stated && o.Runs >= 10 && t.Percentage(id) > 3*expected
		o.Accepted = t.Known.Accepts(id) && !tooFrequent
		t.Violations[id] = o
	}
}

// TooFrequent reports whether a known violation occurred much more often than expected, which suggests a new bug with
// the same ID. The violation must occur in at least ten runs, and at more than three times the rate listed in t.Known.
func (t *Total) TooFrequent(id string) bool {
	o, occurred := t.Violations[id]
	return occurred && !o.Accepted && t.Known.Accepts(id)
}

// NewViolations returns the sorted IDs of violations that are either missing from the known list or too frequent.
func (s *Sum) NewViolations() []string {
	return slices.DeleteFunc(s.ViolationIDs(), func(id string) bool { return s.Violations[id].Accepted })
}

// UnseenKnown returns the entries in t.Known that matched no failure.
func (t *Total) UnseenKnown() []string {
	ids := t.ViolationIDs()
	// A run that crashed has no list of violations, so match the entries against the findings' IDs too.
	for _, f := range t.Findings {
		ids = append(ids, f.ID)
	}
	_, unused := t.Known.Split(ids)
	return unused.Entries()
}
