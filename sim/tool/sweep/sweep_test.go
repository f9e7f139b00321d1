package sweep_test

import (
	"context"
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/client/demux/demuxtest"
	"ticketing/sim"
	"ticketing/sim/adapter/core"
	"ticketing/sim/simtest/long"
	"ticketing/sim/tool/sweep"
)

var newBuggyCore = demuxtest.New(demuxtest.BusyForTimedOut)

var buggy = core.New(newBuggyCore)

// run runs a sweep and returns its total.
func run(o sweep.Options) *sweep.Total {
	total, _ := sweep.Run(context.Background(), o)
	return total
}

func TestSumIsIndependentOfOrder(t *testing.T) {
	seeds := long.N[uint64](100, 300)
	o := sweep.Options{
		Scenario: "lease-edge", Ops: long.N(4, 64), Seeds: sweep.Range{From: 4000, To: 4000 + seeds},
		Workers: 1, Adapter: buggy,
	}
	var checkpoint []byte
	o.Progress = func(total *sweep.Total) (err error) {
		if total.Seeds < seeds/2 {
			checkpoint, err = json.Marshal(total.Sum)
		}
		return err
	}
	one := run(o)
	require.Equal(t, seeds, one.Seeds)
	require.Equal(t, map[string]uint64{"lease-edge": seeds}, one.Scenarios)
	require.NotEmpty(t, one.Findings)

	o.Workers, o.Progress = 3, nil
	require.Equal(t, one, run(o))

	continued := o
	require.NoError(t, json.Unmarshal(checkpoint, &continued.Done))
	require.Equal(t, one, run(continued))

	o.Seeds = sweep.Range{From: 4001, To: 4001 + seeds}
	require.NotEqual(t, one.Hash, run(o).Hash)
}

// Each probe that was hit comes with the shortest run that hit it, preferring runs that pass.
func TestProbesComeWithTheirShortestRun(t *testing.T) {
	o := sweep.Options{Ops: 8, Seeds: sweep.Range{From: 100, To: 160}, Workers: 2, Adapter: buggy}
	total := run(o)

	type candidate struct {
		failed bool
		steps  int64
		seed   uint64
	}
	best := map[string]candidate{}
	runner := sim.NewRunner(buggy)
	for seed := o.Seeds.From; seed < o.Seeds.To; seed++ {
		res, err := runner.Run(seed, sim.Config{Spec: o.Spec})
		require.NoError(t, err)
		hits, _ := runner.TakeProbes()
		for name, n := range hits {
			old, seen := best[name]
			if n > 0 && (!seen || old.failed && !res.Fails() || old.failed == res.Fails() && res.Steps < old.steps) {
				best[name] = candidate{res.Fails(), res.Steps, seed}
			}
		}
	}

	require.NotZero(t, total.Failed())
	require.Len(t, total.ProbeRuns, len(best))
	for name, e := range total.ProbeRuns {
		require.Equal(t, best[name], candidate{e.Failed, e.Steps, e.Seed}, name)
	}
}

func TestLimitStopsAtTheSameSeedWithAnyWorkers(t *testing.T) {
	o := sweep.Options{
		Scenario: "calm", Ops: 4, Seeds: sweep.Range{To: 1000}, FindingsMax: 1, Workers: 1,
		Adapter: buggy,
	}
	one, err := sweep.Run(t.Context(), o)
	require.ErrorIs(t, err, sweep.ErrFindingsMax)
	o.Workers = 4
	require.Equal(t, one, run(o))

	o.Done = one.Sum
	again, err := sweep.Run(t.Context(), o)
	require.ErrorIs(t, err, sweep.ErrFindingsMax)
	require.Equal(t, one, again, "a sweep that was killed while shrinking runs no more seeds")

	o.Done = sweep.Sum{Seeds: 5, Crashes: 5}
	again, err = sweep.Run(t.Context(), o)
	require.ErrorIs(t, err, sweep.ErrCrashesMax)
	require.EqualValues(t, 5, again.Seeds)
}

func TestUntilFailureStopsAtTheLowestFailingSeed(t *testing.T) {
	short := sim.Spec{Scenario: "calm", Ops: 4} // About one seed in ten fails.
	o := sweep.Options{Spec: short, Seeds: sweep.Range{To: 200}, Workers: 1, Adapter: buggy}
	all := run(o)
	require.Greater(t, all.Failed(), uint64(1))
	lowest := all.Violations[all.Findings[0].ID].FirstSeed

	o.UntilFailure = true
	total, err := sweep.Run(t.Context(), o)
	require.ErrorIs(t, err, sweep.ErrFindingsMax)
	require.Equal(t, lowest+1, total.Seeds)
	require.Equal(t, lowest, total.Findings[0].Example.Seed)
}

func TestNotInjectedNeedsEveryRun(t *testing.T) {
	ruledOut := sim.Spec{Scenario: "calm", Ops: 4, Faults: "net.crash-loss,nemesis.crash=0,others=0"}
	total := run(sweep.Options{Spec: ruledOut, Seeds: sweep.Range{To: 2}, Workers: 1})
	require.Equal(t, []string{"net.crash-loss"}, total.NotInjected())

	total.Add(&sweep.Sum{Seeds: 1}) // A run that crashed has no summary.
	require.Empty(t, total.NotInjected())
}
