package sweep

import (
	"fmt"
	"slices"

	"ticketing/sim"
	"ticketing/sim/tool/session"
)

// This file follows a failure from the moment a sweep sees it until its seed is counted; see [Sum.Unconfirmed].

// Failures returns s.Findings, followed by the unconfirmed failures that have another ID.
func (s *Sum) Failures() []Finding {
	failures := slices.Clone(s.Findings)
	for _, f := range s.Unconfirmed {
		if !hasID(s.Findings, f.ID) {
			failures = append(failures, f)
		}
	}
	return failures
}

// addUnconfirmed adds the example of each finding to s.Unconfirmed, unless a lower seed is there with the same ID. It
// ignores limits, which say nothing about the client.
func (s *Sum) addUnconfirmed(findings ...Finding) {
	for _, f := range findings {
		f.Runs, f.Scenarios = 1, map[string]uint64{f.Example.Scenario: 1}
		switch i, found := slices.BinarySearchFunc(s.Unconfirmed, f, compareIDs); {
		case f.IsLimit():
		case !found:
			s.Unconfirmed = slices.Insert(s.Unconfirmed, i, f)
		case f.Example.Seed < s.Unconfirmed[i].Example.Seed:
			s.Unconfirmed[i] = f
		}
	}
}

// dropCounted removes the unconfirmed failures whose seeds t now covers.
func (t *Total) dropCounted() {
	t.Unconfirmed = slices.DeleteFunc(t.Unconfirmed, func(f Finding) bool { return f.Example.Seed < t.First+t.Seeds })
}

// throughUnconfirmed returns the seeds from t.First up to and including its last unconfirmed failure.
func (t *Total) throughUnconfirmed() Range {
	seeds := Range{From: t.First, To: t.First}
	for _, f := range t.Unconfirmed {
		seeds.To = max(seeds.To, f.Example.Seed+1)
	}
	return seeds
}

// settle concludes what is still unconfirmed when the sweep finishes. If it has stopped early, the failures with a new
// ID stay, because no finding stands for them.
func (r *Result) settle() {
	r.Unconfirmed = slices.DeleteFunc(r.Unconfirmed, func(f Finding) bool { return hasID(r.Findings, f.ID) })
	if r.UnconfirmedCrash != "" && r.Stopped == nil && r.NumFindings() == 0 {
		r.Stopped = fmt.Errorf("%w before the sweep was stopped, and no seed has failed since (%s)",
			session.ErrWorker, r.UnconfirmedCrash)
	}
	r.UnconfirmedCrash = ""
}

// withEarlierFailure returns the result to count for a run. If the seed has failed before, it fails at least as
// severely now.
func (b batch) withEarlierFailure(res sim.Result) sim.Result {
	for _, f := range b.Unconfirmed {
		if f.Example.Seed == res.Seed && session.IsWorse(&f.Example, &res) {
			return session.Unrepeatable(f.Example, res)
		}
	}
	return res
}
