package choice_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/sim/engine/choice"
)

func TestBranchReplaysPrefixThenDrawsAtRandom(t *testing.T) {
	draws := []choice.Draw{
		{Name: "scenario.sea", N: 4, Value: 3},
		{Name: "post.route", N: 3, Value: 2},
		{Name: "post.loss", N: 2, Value: 1},
	}
	sea := choice.Label{Stream: choice.Scenario, Name: "scenario.sea"}
	fog := choice.Label{Stream: choice.Scenario, Name: "scenario.fog"}
	run := func(seed uint64) (rest []int) {
		var b choice.Branch
		b.Reset(draws, seed)
		require.Equal(t, 3, b.Choose(sea, 4))
		require.Equal(t, 2, b.Choose(labelRoute, 3))
		require.Equal(t, 1, b.Choose(labelLoss, 2))
		require.Zero(t, b.Choose(fog, 4), "scenario draws are never random")
		for range 20 {
			rest = append(rest, b.Choose(labelRoute, 1000))
		}
		return rest
	}
	want := []int{}
	var s choice.Seeded
	s.Reset(7)
	for range 20 {
		want = append(want, s.Choose(labelRoute, 1000))
	}
	require.Equal(t, want, run(7))
	require.NotEqual(t, want, run(8))
	require.Panics(t, func() { new(choice.Branch).Choose(labelRoute, 0) })
}

// Below binds the sources that make new runs, but not the replay of a recorded one.
func TestBelowLimitsOnlyNewRuns(t *testing.T) {
	sea := choice.Label{Stream: choice.Scenario, Name: "scenario.sea", Below: 2}
	draws := []choice.Draw{{Name: sea.Name, N: 4, Value: 3}}

	var r choice.Replay
	r.Reset(draws)
	require.Equal(t, 3, r.Choose(sea, 4))
	require.Nil(t, r.Divergence())

	var b choice.Branch
	b.Reset(draws, 0)
	require.Equal(t, 1, b.Choose(sea, 4))

	drawn := map[int]bool{}
	for seed := range uint64(100) {
		var s choice.Seeded
		s.Reset(seed)
		drawn[s.Choose(sea, 4)] = true
	}
	require.Equal(t, map[int]bool{0: true, 1: true}, drawn)
}
