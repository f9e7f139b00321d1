package sweep_test

import (
	"context"
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/client/demux/demuxtest"
	"ticketing/sim"
	"ticketing/sim/adapter/core"
	"ticketing/sim/sweep"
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
	o := sweep.Options{
		Spec: sim.Spec{Scenario: "capacity"}, Seeds: sweep.Range{From: 4000, To: 4300}, Workers: 1, Adapter: buggy,
	}
	one, chunks := run(o)
	require.Equal(t, uint64(300), one.Seeds)
	require.Len(t, chunks, 2)
	require.Equal(t, uint64(96), chunks[0].Seeds)
	require.Equal(t, uint64(4096), chunks[1].First)
	require.NotEmpty(t, one.Findings)

	o.Workers = 3
	many, _ := run(o)
	require.Equal(t, one, many)

	var sum sweep.Sum
	for _, c := range []sweep.Chunk{chunks[1], chunks[0]} {
		var read sweep.Chunk
		text, err := json.Marshal(c)
		require.NoError(t, err)
		require.NoError(t, json.Unmarshal(text, &read))
		sum.Add(&read.Sum)
	}
	require.Equal(t, one.Sum, sum)

	o.Seeds = sweep.Range{From: 4001, To: 4301}
	other, _ := run(o)
	require.NotEqual(t, one.Hash, other.Hash)
}
