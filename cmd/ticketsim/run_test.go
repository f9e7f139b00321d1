package main

import (
	"io"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/client/demux"
	"ticketing/client/demux/demuxtest"
	"ticketing/sim/adapter/core"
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
		require.Equal(t, statusViolation, tool.run(args))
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
	run := func(flags ...string) (s status, runs int) {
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
	require.Equal(t, statusPassed, s)
	require.LessOrEqual(t, runs, 2)
	s, _ = run("--repeat")
	require.Equal(t, statusViolation, s)
}
