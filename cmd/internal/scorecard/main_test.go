package main

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/client/demux/demuxtest"
	"ticketing/model/rule"
	"ticketing/sim"
	"ticketing/sim/adapter/core"
	"ticketing/sim/replay"
	"ticketing/sim/spec"
	"ticketing/sim/sweep"
)

func TestDefectAndItsFix(t *testing.T) {
	faulty := core.New(demuxtest.New(demuxtest.BusyForTimedOut))
	faulty.Cost = 100 // so that a sweep repeats each finding only a few times
	file, _, err := replay.Record(sim.NewRunner(faulty), 2, sim.Config{Spec: sim.Spec{Scenario: "calm"}})
	require.NoError(t, err)
	d := &driver{Name: "faulty", Defects: []defect{{Name: "busy", Replay: file}}}

	require.NoError(t, d.sweep(t.Context(), faulty, 10))
	require.Len(t, d.problems, 1, "nothing is known")

	d.problems, d.tolerated = nil, 1
	require.NoError(t, d.sweep(t.Context(), faulty, d.Sweep.Summary.Scorecard[rule.Values].FirstSeed+1))
	require.EqualValues(t, 1, d.Sweep.Failed())
	require.Empty(t, d.problems, "-check ignores a single seed")
	require.NoError(t, d.sweep(t.Context(), faulty, 10))
	require.Len(t, d.problems, 1)

	d.problems = nil
	d.known = spec.KnownOf(d.Sweep.ViolationIDs()...)
	d.replayDefects(faulty)
	require.NoError(t, d.sweep(t.Context(), faulty, 10))
	require.Empty(t, d.problems)
	page, err := render([]*driver{d})
	require.NoError(t, err)
	require.Contains(t, string(page), "| `values` | **broken** <sub>")
	require.Equal(t, "held", d.Others())
	d.Sweep.Violations["panic:exit"] = sweep.Occurrences{Runs: 1}
	require.Equal(t, "`panic:exit` **broken** <sub>1 of 10</sub>", d.Others())

	sweep.ShrinkSteps = 10_000 // for few further runs
	d.replayDefects(core.Default)
	require.Len(t, d.problems, 1, "the defect is gone")
}

func TestOnlyCountsMayChange(t *testing.T) {
	old := []byte("| held <sub>3</sub> | held <sub>4</sub> |\n")
	require.Empty(t, compare(old, []byte("| held <sub>5</sub> | held <sub>6</sub> |\n")))
	require.NotEmpty(t, compare(old, []byte("| held <sub>3</sub> | **broken** <sub>4</sub> |\n")))
}

func TestVerdictOfOneSeedMayChange(t *testing.T) {
	for _, cells := range [][2]string{
		{"held <sub>1</sub>", "not exercised"},
		{"**broken** <sub>1 of 20</sub>", "broken in other seeds"},
	} {
		a, b := []byte("| "+cells[0]+" | held <sub>9</sub> |\n"), []byte("| "+cells[1]+" | held <sub>8</sub> |\n")
		require.Empty(t, compare(a, b))
		require.Empty(t, compare(b, a))
		require.NotEmpty(t, compare(a, bytes.Replace(b, []byte("held <sub>8"), []byte("partly checked <sub>8"), 1)))
	}
	require.NotEmpty(t, compare([]byte("| **broken** <sub>11 of 21</sub> |\n"), []byte("| held <sub>21</sub> |\n")))
}

func TestPageHasEveryDefect(t *testing.T) {
	t.Chdir("../../..")
	page, err := os.ReadFile(pageFile)
	require.NoError(t, err)
	scripts, err := filepath.Glob(driversDir + "/*/run")
	require.NoError(t, err)
	require.NotEmpty(t, scripts)
	for _, script := range scripts {
		d, err := load(filepath.Dir(script))
		require.NoError(t, err)
		for _, x := range d.Defects {
			require.True(t, bytes.Contains(page, []byte(x.Text)), "%s changed: go run ./cmd/internal/scorecard", x.Name)
		}
	}
}
