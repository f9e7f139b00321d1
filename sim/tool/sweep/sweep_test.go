package sweep_test

import (
	"context"
	"encoding/json"
	"slices"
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

// run runs a sweep and returns its total and its chunks.
func run(o sweep.Options) (total *sweep.Chunk, chunks []sweep.Chunk) {
	o.Chunk = func(c *sweep.Chunk) error {
		chunks = append(chunks, *c)
		return nil
	}
	total, _ = sweep.Run(context.Background(), o)
	return total, chunks
}

func TestSumIsIndependentOfOrder(t *testing.T) {
	seeds := long.N[uint64](100, 300)
	o := sweep.Options{
		Spec: sim.Spec{Scenario: "lease-edge", Ops: long.N(4, 64)}, Seeds: sweep.Range{From: 4000, To: 4000 + seeds},
		Workers: 1, Adapter: buggy,
	}
	one, chunks := run(o)
	require.Equal(t, seeds, one.Seeds)
	require.Equal(t, map[string]uint64{"lease-edge": seeds}, one.Scenarios)
	require.Greater(t, len(chunks), 2)
	require.NotEmpty(t, one.Findings)

	o.Workers = 3
	many, _ := run(o)
	require.Equal(t, one, many)

	var sum sweep.Sum
	for _, c := range slices.Backward(chunks) {
		var read sweep.Chunk
		text, err := json.Marshal(c)
		require.NoError(t, err)
		require.NoError(t, json.Unmarshal(text, &read))
		sum.Add(&read.Sum)
	}
	require.Equal(t, one.Sum, sum)

	o.Seeds = sweep.Range{From: 4001, To: 4001 + seeds}
	other, _ := run(o)
	require.NotEqual(t, one.Hash, other.Hash)
}

func TestUntilFailureStopsAtTheLowestFailingSeed(t *testing.T) {
	short := sim.Spec{Scenario: "calm", Ops: 4} // About one seed in ten fails.
	o := sweep.Options{Spec: short, Seeds: sweep.Range{To: 200}, Workers: 1, Adapter: buggy}
	all, _ := run(o)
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
	total, _ := run(sweep.Options{Spec: ruledOut, Seeds: sweep.Range{To: 2}, Workers: 1})
	require.Equal(t, []string{"net.crash-loss"}, total.NotInjected())

	total.Add(&sweep.Sum{Seeds: 1}) // A run that crashed has no summary.
	require.Empty(t, total.NotInjected())
}
