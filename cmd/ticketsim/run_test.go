package main

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/client/demux"
	"ticketing/client/demux/demuxtest"
	"ticketing/sim/adapter/core"
	"ticketing/sim/tool/exit"
)

// wrongToken reports every grant with the wrong token, which fails any run of the scenario calm.
func wrongToken(m demux.Core, now demux.Time, in *demux.Input) []demux.Effect {
	effects := m.Step(now, in)
	for i := range effects {
		if e := &effects[i]; e.Outcome == demux.Granted {
			e.Token++
		}
	}
	return effects
}

func TestPageShrinksOnlyWithTheText(t *testing.T) {
	steps := func(flags ...string) (n int) {
		tool := testTool(io.Discard, io.Discard)
		tool.core = core.New(demuxtest.New(func(m demux.Core, now demux.Time, in *demux.Input) []demux.Effect {
			n++
			return wrongToken(m, now, in)
		}))
		tool.core.Cost = 1000 // for little shrinking
		args := append([]string{"run", "1", "--scenario=calm", "--ops=2", "--clients=1", "--callers=1"}, flags...)
		require.Equal(t, exit.Violation, tool.run(args))
		return n
	}

	html := "--html=" + filepath.Join(t.TempDir(), "page.html")
	plain, shrunk := steps(), steps("--shrink")
	require.Less(t, steps(html), 2*plain)
	require.Less(t, steps(html, "--shrink"), shrunk+plain)
}

// A client may differ only once in many runs, as one does that ranges over a small map. Only --repeat is sure to show
// that, and a plain run does not pay for it.
func TestOnlyRepeatRunsASeedManyTimes(t *testing.T) {
	run := func(flags ...string) (s exit.Status, runs int) {
		tool := testTool(io.Discard, io.Discard)
		tool.core = core.New(func(o demux.Options) (demux.Core, error) {
			runs++ // Each repetition has a new client.
			if runs == 40 {
				return demuxtest.New(wrongToken)(o)
			}
			return demuxtest.New(demux.Core.Step)(o)
		})
		s = tool.run(append([]string{"run", "1", "--scenario=calm", "--ops=2", "--clients=1"}, flags...))
		return s, runs
	}

	s, runs := run()
	require.Equal(t, exit.Passed, s)
	require.LessOrEqual(t, runs, 2)
	s, _ = run("--repeat")
	require.Equal(t, exit.Violation, s)
}

// runWithFaultyRuns runs the tool with a client that is faulty in the chosen simulations, which count from 1.
func runWithFaultyRuns(isFaulty func(run int) bool, args ...string) (s exit.Status, output string, runs int) {
	var out strings.Builder
	tool := testTool(&out, io.Discard)
	tool.core = core.New(func(o demux.Options) (demux.Core, error) {
		if runs++; isFaulty(runs) {
			return demuxtest.New(wrongToken)(o)
		}
		return demuxtest.New(demux.Core.Step)(o)
	})
	s = tool.run(args)
	return s, out.String(), runs
}

// A long run that passes is repeated without its events, but its repetition still counts.
func TestReplayFileFailsIfEitherRunFails(t *testing.T) {
	for _, ops := range []string{"--ops=4", "--ops=2000"} {
		file := filepath.Join(t.TempDir(), "a.replay")
		never := func(int) bool { return false }
		s, _, _ := runWithFaultyRuns(never, "run", "1", "--scenario=calm", "--clients=1", ops, "--record", file)
		require.Equal(t, exit.Passed, s)
		s, _, runs := runWithFaultyRuns(never, "run", file)
		require.Equal(t, exit.Passed, s)
		require.Equal(t, 2, runs)

		for _, odd := range []int{1, 2} {
			s, output, _ := runWithFaultyRuns(func(run int) bool { return run == odd }, "run", file)
			require.Equal(t, exit.Violation, s, "only run %d fails; %s", odd, ops)
			require.NotContains(t, output, "all 0 events")
		}
	}
}

// The page of a passing seed comes from its first run, unless a later run changes the verdict.
func TestPageShowsTheReportedRun(t *testing.T) {
	page := filepath.Join(t.TempDir(), "page.html")
	run := func(ops string, isFaulty func(run int) bool) (text string, runs int) {
		_, _, runs = runWithFaultyRuns(isFaulty, "run", "1", "--scenario=calm", "--clients=1", ops, "--html", page)
		data, err := os.ReadFile(page)
		require.NoError(t, err)
		return string(data), runs
	}

	const passes = "<title>seed 1: pass"
	text, runs := run("--ops=2000", func(int) bool { return false })
	require.Contains(t, text, passes)
	require.Equal(t, 1, runs)
	text, _ = run("--ops=4", func(run int) bool { return run > 1 })
	require.NotContains(t, text, passes)
}

func TestPlainRunSimulatesTwiceAndCompares(t *testing.T) {
	run := func(isFaulty func(run int) bool, flags ...string) (output string, runs int) {
		args := append([]string{"run", "1", "--scenario=calm", "--clients=1"}, flags...)
		_, output, runs = runWithFaultyRuns(isFaulty, args...)
		return output, runs
	}

	for _, flags := range [][]string{{"--ops=4"}, {"--ops=4", "--trace"}, {"--ops=2000", "--json"}} {
		for faulty, want := range map[bool]string{false: "pass", true: "violation"} {
			output, runs := run(func(int) bool { return faulty }, flags...)
			require.Contains(t, output, want)
			require.Equal(t, 2, runs, "%s %v", want, flags)
		}
		for _, odd := range []int{1, 2} {
			output, _ := run(func(run int) bool { return run == odd }, flags...)
			require.Contains(t, output, "client-determinism", "only run %d fails; %v", odd, flags)
		}
	}
}

// A report that cannot show what was first observed says so.
func TestReportNamesARunThatEndedDifferently(t *testing.T) {
	file := filepath.Join(t.TempDir(), "a.replay")
	always := func(int) bool { return true }
	runWithFaultyRuns(always, "run", "1", "--scenario=calm", "--clients=1", "--ops=4", "--record", file)
	_, output, _ := runWithFaultyRuns(func(run int) bool { return run == 1 }, "run", file)
	require.Contains(t, output, "a repetition of this run ended with pass")

	var out strings.Builder
	tool, runs := testTool(&out, io.Discard), 0
	tool.core = core.New(func(o demux.Options) (demux.Core, error) {
		if runs++; runs > 1 {
			panic("another bug")
		}
		return demuxtest.New(wrongToken)(o)
	})
	require.Equal(t, exit.Violation, tool.run([]string{"run", "1", "--scenario=calm", "--clients=1", "--ops=4"}))
	require.Regexp(t, `(?s)^seed 1: violation \(an earlier run failed with match.*violation of panic`, out.String())
}
