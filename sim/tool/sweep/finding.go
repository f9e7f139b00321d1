package sweep

import (
	"cmp"
	"maps"
	"slices"

	"ticketing/checker/invariant"
	"ticketing/model/fault"
	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/spec"
	"ticketing/sim/summary"
	"ticketing/sim/tool/session"
)

// A Finding groups the failures that share a [sim.Result.ID]. It comes either from a sweep's seeds or from a replay
// file that the sweep ran first. A run with several failures counts only toward the finding for its first failure.
type Finding struct {
	ID           string            `json:"id"`
	Runs         uint64            `json:"runs"`                    // failing seeds; 0 if it comes from a file
	Scenarios    map[string]uint64 `json:"scenarios,omitempty"`     // the failing runs by scenario
	FaultyServer bool              `json:"faulty_server,omitempty"` // the server misbehaved in every failing run
	Example      sim.Result        `json:"example"`                 // the simplest failing run, or ReplayFile's run
	ReplayFile   string            `json:"replay_file,omitempty"`   // path to the replay file, if any
	ReplayKnown  spec.Known        `json:"replay_known,omitempty"`  // the --known list for replaying ReplayFile
	SeedOnly     bool              `json:"seed_only,omitempty"`     // ReplayFile has no draws; see [replay.File.Seeded]

	// Recorded is the run in ReplayFile, unless that is the unshrunk run of one of the sweep's seeds. If Shrunk is set,
	// it is the result of shrinking Example. Otherwise the file comes from an earlier sweep or a fuzzed run.
	Recorded   *sim.Result `json:"recorded,omitempty"`
	Shrunk     bool        `json:"shrunk,omitempty"`
	ShrinkNote string      `json:"shrink_note,omitempty"` // see timeline.Run.ShrinkNote

	// Replay is the outcome of running ReplayFile, and Note explains it. They are set only if the finding comes from a
	// replay file.
	Replay session.ReplayState `json:"replay,omitempty"`
	Note   string              `json:"note,omitempty"`

	// FailingFiles lists the replay files that ran before the seeds, and failed with this ID. [Findings] sets it.
	FailingFiles []string `json:"failing_files,omitempty"`

	// Commit and Build identify the code on which Example ran. [Findings] sets Commit if it is known, and Build if the
	// client was swept on several builds.
	Commit string   `json:"commit,omitempty"`
	Build  sim.Hash `json:"build,omitzero"`

	// Command is a shell command that reproduces the finding, or empty if it does not fail. Package report sets it.
	Command string `json:"command,omitempty"`
}

// Fails reports whether the failure still occurs.
func (f *Finding) Fails() bool { return f.Runs > 0 || f.Replay.Fails() }

// IsLimit reports whether the example reached a limit of the simulator. That says nothing about the client, so it makes
// only its own sweep inconclusive: it gets no replay file, is not announced, and does not count as a finding.
func (f *Finding) IsLimit() bool { return f.Example.Verdict == sim.Unknown }

// seeds returns the range that contains only the example's seed.
func (f *Finding) seeds() Range { return Range{From: f.Example.Seed, To: f.Example.Seed + 1} }

// Shown returns the run that reports use to illustrate f.
func (f *Finding) Shown() *sim.Result { return cmp.Or(f.Recorded, &f.Example) }

// SetShrunk stores the outcome of an investigation that was asked to shrink f's example.
func (f *Finding) SetShrunk(run *session.Account) {
	if f.ShrinkNote = run.Timeline.Run.ShrinkNote; run.Original != nil {
		f.Recorded, f.Shrunk = abridge(run.Result), true
	}
}

// findingOf returns a finding consisting of the single run r.
func findingOf(r *sim.Result) Finding {
	// The server can misbehave in two ways, which the summary counts separately. It can break one of its guarantees on
	// purpose to test the checkers, or it can send tampered or unsolicited replies (Byzantine faults).
	faultyServer := r.Summary.FaultyServer > 0 || r.Summary.Faults[fault.Byzantine.String()] > 0

	f := Finding{Runs: 1, Scenarios: map[string]uint64{r.Scenario: 1}, FaultyServer: faultyServer}
	f.setExample(r)
	return f
}

// setExample stores a copy of r as f's example and updates f.ID to match.
func (f *Finding) setExample(r *sim.Result) { f.ID, f.Example = r.ID(), *abridge(*r) }

// abridge returns the part of r that a result file stores.
func abridge(r sim.Result) *sim.Result {
	r.Evidence = slices.Clone(r.Evidence) // The runner may reuse the slice.
	r.Summary = summary.Summary{}         // The summary would only bloat the result file.

	// Clear the fields that are not serialized, so that a sum is unchanged by a round trip through JSON.
	r.Failure = nil
	r.Injected = fault.Set{}
	r.Score = invariant.Score{}
	return &r
}

// betterExample reports whether f's example run is a better illustration of the failure than g's. A run in which the
// server behaved correctly is preferred. Ties go to the run that fails in fewer steps, and then to the lower seed.
func (f *Finding) betterExample(g *Finding) bool {
	return cmp.Or(
		trueFirst(!f.FaultyServer, !g.FaultyServer),
		cmp.Compare(f.Example.Step, g.Example.Step),
		cmp.Compare(f.Example.Seed, g.Example.Seed)) < 0
}

// CompareShown orders failing findings by how well their [Finding.Shown] runs explain a bug. The shortest run comes
// first, unless it cannot be reproduced, may depend on a faulty server, or has a replay file without draws.
func CompareShown(a, b Finding) int {
	return cmp.Or(
		trueFirst(session.Reproducible(&a.Example), session.Reproducible(&b.Example)),
		trueFirst(!a.FaultyServer, !b.FaultyServer),
		trueFirst(!a.SeedOnly, !b.SeedOnly),
		cmp.Compare(a.Shown().Length(), b.Shown().Length()))
}

// betterShown is like betterExample, but for the findings of different sweeps, which may have been shrunk. The shortest
// example does not always shrink to the shortest run.
func (f *Finding) betterShown(g *Finding) bool {
	order := CompareShown(*f, *g)
	return order < 0 || order == 0 && f.betterExample(g)
}

// addFile records that a replay file failed with f's ID. If the file's run is the better one, f shows it.
func (f *Finding) addFile(file *Finding) {
	f.FailingFiles = append(f.FailingFiles, file.ReplayFile)

	with := *f
	with.ReplayFile, with.ReplayKnown, with.SeedOnly = file.ReplayFile, file.ReplayKnown, file.SeedOnly
	with.Recorded, with.Shrunk, with.ShrinkNote = &file.Example, false, ""
	if f.Runs > 0 && file.Replay == session.StillFails && CompareShown(with, *f) < 0 {
		*f = with
	}
}

// addFindings merges findings into s by ID.
func (s *Sum) addFindings(findings ...Finding) {
	s.mergeFindings((*Finding).betterExample, findings...)
}

// mergeFindings is like addFindings, but lets isBetter choose between two findings with the same ID.
func (s *Sum) mergeFindings(isBetter func(f, g *Finding) bool, findings ...Finding) {
	for _, f := range findings {
		i, found := slices.BinarySearchFunc(s.Findings, f, compareIDs)
		if !found {
			f.Scenarios = maps.Clone(f.Scenarios)
			s.Findings = slices.Insert(s.Findings, i, f)
			continue
		}

		// Keep the finding with the better example and add the other finding's counts to it.
		kept := &s.Findings[i]
		if isBetter(&f, kept) {
			f.Scenarios = maps.Clone(f.Scenarios)
			f, *kept = *kept, f
		}
		kept.Runs += f.Runs
		kept.Scenarios = summary.AddCounts(kept.Scenarios, f.Scenarios)
	}
}

func compareIDs(a, b Finding) int { return cmp.Compare(a.ID, b.ID) }

func hasID(findings []Finding, id string) bool {
	return slices.ContainsFunc(findings, func(f Finding) bool { return f.ID == id })
}

// NumFindings returns the number of findings, not counting limits.
func (s *Sum) NumFindings() (n int) {
	for _, f := range s.Findings {
		if !f.IsLimit() {
			n++
		}
	}
	return n
}

// Ranked returns findings sorted by importance, starting with the most frequent violation that occurs with a correct
// server. Findings that no longer reproduce come last.
//
// Violations of the "client-determinism" property rank below other violations regardless of frequency, because they are
// often a side effect. If a bug leaves state in a package variable, many later runs may be reported as
// nondeterministic. A run that fails on its own is more useful for debugging.
func Ranked(findings []Finding) []Finding {
	isDeterminism := func(f Finding) bool { return f.Example.Property == adapter.PropertyDeterminism }
	return slices.SortedStableFunc(slices.Values(findings), func(a, b Finding) int {
		return cmp.Or(
			trueFirst(a.Fails(), b.Fails()),
			trueFirst(a.Replay == session.Unreadable, b.Replay == session.Unreadable),
			a.Example.Verdict.Compare(b.Example.Verdict),
			trueFirst(!isDeterminism(a), !isDeterminism(b)),
			trueFirst(a.Runs > 0, b.Runs > 0),
			trueFirst(!a.FaultyServer, !b.FaultyServer),
			cmp.Compare(b.Runs, a.Runs),
			trueFirst(!a.SeedOnly, !b.SeedOnly))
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
