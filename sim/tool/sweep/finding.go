package sweep

import (
	"cmp"
	"maps"
	"slices"

	"ticketing/checker/invariant"
	"ticketing/model/fault"
	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/summary"
)

// A Finding is a failure with its own [sim.Result.ID]. Either seeds of the current build have hit it, or a [Store]
// has kept its replay file from an earlier build. A run counts under its first failure only.
type Finding struct {
	ID           string            `json:"id"`
	Runs         uint64            `json:"runs"`                    // number of failing runs on the current build
	Scenarios    map[string]uint64 `json:"scenarios,omitempty"`     // the failing runs by scenario
	FaultyServer bool              `json:"faulty_server,omitempty"` // the server misbehaved in every failing run
	Example      sim.Result        `json:"example"`                 // the simplest failing run, or that of ReplayFile
	Commit       string            `json:"commit,omitempty"`        // the commit at which Example ran, if known
	ReplayFile   string            `json:"replay_file,omitempty"`   // the path of its file, if there is one

	// Build is the build that has the failure, if the results have several. Otherwise it is 0.
	Build sim.Hash `json:"build,omitzero"`

	Violations []string `json:"violations,omitempty"` // the IDs of all violations in the runs, sorted
	Incomplete uint64   `json:"incomplete,omitempty"` // the runs whose checks a limit has cut short

	// If Runs is 0, Replay is the outcome of ReplayFile on the current build, and Note is its [Replayed.Why]. Otherwise
	// Note may say why a finding of an earlier build still counts.
	Replay ReplayState `json:"replay,omitempty"`
	Note   string      `json:"note,omitempty"`

	// Command is a shell command that reproduces the failure, or empty if there is none. Package report sets it.
	Command string `json:"command,omitempty"`
}

// Fails reports whether the current build has the failure.
func (f *Finding) Fails() bool { return f.Runs > 0 || f.Replay.Fails() }

// findingOf returns the finding whose only run is r.
func findingOf(r *sim.Result) Finding {
	// The server can misbehave in two ways, which the summary counts separately: it breaks an assumption as a self-test
	// of the checks, or it sends tampered or unsolicited replies, which are the Byzantine faults.
	faultyServer := r.Summary.FaultyServer > 0 || r.Summary.Faults[fault.Byzantine.String()] > 0

	f := Finding{
		Runs:         1,
		Scenarios:    map[string]uint64{r.Scenario: 1},
		FaultyServer: faultyServer,
		Violations:   slices.Sorted(slices.Values(r.Violations)),
	}
	if r.Incomplete {
		f.Incomplete = 1
	}
	f.setExample(r)
	return f
}

// setExample makes a copy of r the example of f, and gives f the ID of r.
func (f *Finding) setExample(r *sim.Result) {
	f.ID = r.ID()
	f.Example = *r
	f.Example.Evidence = slices.Clone(r.Evidence) // The runner may reuse the slice.
	f.Example.Summary = summary.Summary{}         // It would only bloat the log.

	// These fields are not encoded, and a stored sum must equal a fresh one.
	f.Example.Failure = nil
	f.Example.FailFast = false
	f.Example.Injected = fault.Set{}
	f.Example.Score = invariant.Score{}
}

func (f *Finding) addViolations(ids []string) {
	f.Violations = slices.Compact(slices.Sorted(slices.Values(slices.Concat(f.Violations, ids))))
}

// betterExample reports whether the example of f is better than that of g: it needs no faulty server, fails earlier, or
// has the lower seed.
func (f *Finding) betterExample(g *Finding) bool {
	return cmp.Or(
		trueFirst(!f.FaultyServer, !g.FaultyServer),
		cmp.Compare(f.Example.Step, g.Example.Step),
		cmp.Compare(f.Example.Seed, g.Example.Seed)) < 0
}

// addFindings merges findings into s by ID.
func (s *Sum) addFindings(findings ...Finding) {
	for _, f := range findings {
		i, found := slices.BinarySearchFunc(s.Findings, f, func(a, b Finding) int { return cmp.Compare(a.ID, b.ID) })
		if !found {
			f.Scenarios = maps.Clone(f.Scenarios)
			s.Findings = slices.Insert(s.Findings, i, f)
			continue
		}

		// The finding with the better example stays, with the fields that go with that, and gets the other's counts.
		kept := &s.Findings[i]
		if f.betterExample(kept) {
			f.Scenarios = maps.Clone(f.Scenarios)
			f, *kept = *kept, f
		}
		kept.Runs += f.Runs
		kept.Incomplete += f.Incomplete
		kept.addViolations(f.Violations)
		kept.Scenarios = summary.AddCounts(kept.Scenarios, f.Scenarios)
	}
}

// NumFindings returns the number of findings, not counting those with the verdict [sim.Unknown].
func (s *Sum) NumFindings() (n int) {
	for _, f := range s.Findings {
		if f.Example.Verdict != sim.Unknown {
			n++
		}
	}
	return n
}

// Ranked returns findings in the order in which to read them. The first is the most frequent violation that needs no
// faulty server. Findings that no longer reproduce come last.
//
// A violation of client-determinism comes after the other violations, even if it is more frequent. A bug that leaves
// state behind spoils many later runs, which all count as nondeterminism, and only the run that fails by itself shows
// the bug.
func Ranked(findings []Finding) []Finding {
	isDeterminism := func(f Finding) bool { return f.Example.Property == adapter.PropertyDeterminism }
	return slices.SortedStableFunc(slices.Values(findings), func(a, b Finding) int {
		return cmp.Or(
			trueFirst(a.Fails(), b.Fails()),
			trueFirst(a.Replay == Unreadable, b.Replay == Unreadable),
			a.Example.Verdict.Compare(b.Example.Verdict),
			trueFirst(!isDeterminism(a), !isDeterminism(b)),
			trueFirst(a.Runs > 0, b.Runs > 0),
			trueFirst(!a.FaultyServer, !b.FaultyServer),
			cmp.Compare(b.Runs, a.Runs))
	})
}

// trueFirst is a comparison function that sorts true before false.
func trueFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	}
	return 1
}
