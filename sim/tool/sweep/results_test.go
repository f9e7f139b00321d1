package sweep

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/sim"
	"ticketing/sim/spec"
)

// logOf returns a new directory whose log has the given entries.
func logOf(t *testing.T, entries ...entry) string {
	var text []byte
	for _, e := range entries {
		text = append(text, e.encode()...)
	}
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, ChunkFile), text, 0o666))
	return dir
}

// sweepOf returns the log of a sweep with a chunk for each seed. The seeds in bad violate the rule "match".
func sweepOf(known spec.Known, seeds, bad Range) []entry {
	p := &Plan{Build: 7, Spec: sim.Spec{Scenario: "calm", Known: known}, Seeds: seeds}
	entries := []entry{{Plan: p}}
	for seed := seeds.From; seed < seeds.To; seed++ {
		r := sim.Result{Seed: seed, Spec: p.Spec, Verdict: sim.Pass}
		if bad.From <= seed && seed < bad.To {
			r.Violations = []string{"match"}
			if !known.Accepts("match") {
				r.Verdict, r.Property = sim.Violation, "match"
			}
		}
		c := &Chunk{Build: p.Build, Spec: p.Spec, First: seed}
		c.addResult(&r)
		entries = append(entries, entry{Chunk: c})
	}
	return entries
}

// merged returns the results of the first client in dirs.
func merged(t *testing.T, dirs ...string) *Results {
	all, err := ReadResults(dirs...)
	require.NoError(t, err)
	return all[0]
}

func TestOverlappingSweeps(t *testing.T) {
	bad := Range{From: 5, To: 6}
	inner := logOf(t, sweepOf("", Range{From: 4, To: 6}, bad)...)
	outer := logOf(t, sweepOf("", Range{To: 8}, bad)...)
	total := merged(t, inner, outer).Totals()[0]
	require.Equal(t, merged(t, outer).Totals()[0].Sum, total.Sum, "a sweep within another adds nothing")
	require.Equal(t, Ranges{{From: 4, To: 6}}, total.Repeated)

	later := logOf(t, sweepOf("", Range{From: 5, To: 10}, bad)...)
	r := merged(t, inner, outer, later)
	total = r.Totals()[0]
	require.EqualValues(t, 13, total.Seeds)
	require.EqualValues(t, 3, total.Repeats)
	require.EqualValues(t, 2, total.Failed())

	require.NoError(t, compact(filepath.Join(later, ChunkFile)))
	require.Equal(t, total, merged(t, inner, outer, later).Totals()[0])

	r.SetKnown("match")
	require.Equal(t, map[sim.Verdict]uint64{sim.Pass: 13}, r.Totals()[0].Verdicts)
}

func TestOtherDirectoriesDoNotSuppressViolations(t *testing.T) {
	red := logOf(t, sweepOf("", Range{To: 2}, Range{To: 1})...)
	lenient := logOf(t, sweepOf("match", Range{From: 2, To: 4}, Range{})...)
	require.Len(t, merged(t, red, lenient).Findings(), 1)

	often := logOf(t, sweepOf("match=10%", Range{To: 20}, Range{To: 10})...)
	clean := logOf(t, sweepOf("match=10%", Range{From: 10, To: 50}, Range{})...)
	require.Equal(t, []string{"match"}, merged(t, often, clean).Totals()[0].NewViolations())
}

func TestTooFrequentNeedsTenRunsAndThreeTimesTheRate(t *testing.T) {
	tooFrequent := func(known spec.Known, runs uint64) bool {
		c := Chunk{Spec: sim.Spec{Known: known}, Sum: Sum{Seeds: 100}}
		c.addViolation("match", Occurrences{Runs: runs})
		return c.TooFrequent("match")
	}
	require.False(t, tooFrequent("match=10%", 30))
	require.True(t, tooFrequent("match=10%", 31))
	require.False(t, tooFrequent("match=1%", 9))
	require.True(t, tooFrequent("match=1%", 10))
}

func TestPercentagesCoverAllBuilds(t *testing.T) {
	first := sweepOf("match=10%", Range{To: 6}, Range{To: 6})
	second := sweepOf("match=10%", Range{From: 6, To: 12}, Range{To: 12})
	second[0].Plan.Build = 8
	for _, e := range second[1:] {
		e.Chunk.Build = 8
	}
	require.Empty(t, merged(t, logOf(t, first...)).Totals()[0].NewViolations(), "six runs are too few to tell")
	require.NotEmpty(t, merged(t, logOf(t, first...), logOf(t, second...)).Totals()[0].NewViolations())
}

func TestFailingFileStaysInResults(t *testing.T) {
	run := sim.Result{Verdict: sim.Violation, Property: "match", Violations: []string{"match", "cancel"}}
	replayed := entry{Replayed: &Finding{ID: "match", Example: run, ReplayFile: "a.replay", Replay: StillFails}}
	replayed.Replayed.Violations = run.Violations
	log := sweepOf("", Range{To: 1}, Range{})

	// The second sweep is killed between its plan and the new outcome of the file.
	dir := logOf(t, append(log, replayed, log[0])...)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "a.replay"), nil, 0o666))
	r := merged(t, dir)
	require.Len(t, r.Findings(), 1)

	r.SetKnown("match")
	require.Len(t, r.Findings(), 1, "the run has another violation")
	r.SetKnown("cancel,match")
	require.Empty(t, r.Findings())
}

func TestLogWithoutPlanIsUnfinished(t *testing.T) {
	log := sweepOf("", Range{To: 1}, Range{})
	dirs := []string{logOf(t), logOf(t, log[1:]...)}
	require.Equal(t, dirs, merged(t, append(slices.Clone(dirs), logOf(t, log...))...).Unfinished())
}
