package shrink_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/sim/choice"
	"ticketing/sim/internal/shrink"
)

var (
	labelSize  = choice.Label{Stream: choice.Scenario, Name: "scenario.size"}
	labelStep  = choice.Label{Stream: choice.Schedule, Name: "toy.step"}
	labelFault = choice.Label{Stream: choice.Network, Name: "toy.fault"}
	labelHow   = choice.Label{Stream: choice.Network, Name: "toy.how"}
)

// toy is a world of up to 40 steps, or 80, of 4 kinds. A kind-3 step may fault, in one of 6 ways. It breaks at the
// second fault of a way above 2.
func toy(src choice.Source, most int64) (broken bool, steps int64) {
	size := int64(40 * (1 + src.Choose(labelSize, 2)))
	grave := 0
	for steps < min(size, most) {
		steps++
		if src.Choose(labelStep, 4) == 3 && src.Choose(labelFault, 2) == 1 && src.Choose(labelHow, 6) > 2 {
			grave++
		}
		if grave == 2 {
			return true, steps
		}
	}
	return false, steps
}

// record is a run of the toy that breaks.
func record(t *testing.T, seed uint64) []choice.Draw {
	for ; ; seed += 1000 {
		var src choice.Seeded
		src.Reset(seed)
		r := choice.Recorder{Source: &src}
		if broken, _ := toy(&r, 1<<60); broken {
			return r.Draws
		}
		require.Less(t, seed, uint64(100_000))
	}
}

func TestShrinkFindsTheShortest(t *testing.T) {
	want := []choice.Draw{
		{Name: "scenario.size", N: 2, Value: 0},
		{Name: "toy.step", N: 4, Value: 3}, {Name: "toy.fault", N: 2, Value: 1}, {Name: "toy.how", N: 6, Value: 3},
		{Name: "toy.step", N: 4, Value: 3}, {Name: "toy.fault", N: 2, Value: 1}, {Name: "toy.how", N: 6, Value: 3},
	}
	for seed := range uint64(50) {
		picks := record(t, seed)
		before := append([]choice.Draw(nil), picks...)
		got, err := shrink.Shrink(picks, toy, shrink.Options{})
		require.NoError(t, err)
		require.Equal(t, want, got.Draws, "seed %d", seed)
		require.Equal(t, int64(2), got.Steps)
		require.True(t, got.Minimal)
		require.Equal(t, before, picks, "what was handed in is left alone")
	}
}

// TestPicksAreExact replays what comes out, without any looseness.
func TestPicksAreExact(t *testing.T) {
	for runs := 1; runs < 60; runs++ {
		got, err := shrink.Shrink(record(t, 7), toy, shrink.Options{Steps: int64(runs)})
		require.NoError(t, err)
		var r choice.Replay
		r.Reset(got.Draws)
		broken, steps := toy(&r, 1<<60)
		require.True(t, broken)
		require.Equal(t, got.Steps, steps)
		require.Nil(t, r.Divergence())
		require.Zero(t, r.Left())
	}
}

func TestShrinkIsDeterministic(t *testing.T) {
	a, err := shrink.Shrink(record(t, 3), toy, shrink.Options{})
	require.NoError(t, err)
	b, err := shrink.Shrink(record(t, 3), toy, shrink.Options{})
	require.NoError(t, err)
	require.Equal(t, a, b)
}

func TestBoundsEndTheSearch(t *testing.T) {
	picks := record(t, 11)
	all := int64(0)
	got, err := shrink.Shrink(picks, func(src choice.Source, most int64) (bool, int64) {
		require.Less(t, all, int64(100))
		broken, steps := toy(src, most)
		all += steps
		return broken, steps
	}, shrink.Options{Steps: 100})
	require.NoError(t, err)
	require.GreaterOrEqual(t, all, int64(100))
	require.False(t, got.Minimal)

	asked, runs := 0, 0
	got, err = shrink.Shrink(picks, func(src choice.Source, most int64) (bool, int64) {
		runs++
		return toy(src, most)
	}, shrink.Options{Stop: func() bool { asked++; return asked > 5 }})
	require.NoError(t, err)
	require.LessOrEqual(t, runs, 5)
	require.False(t, got.Minimal)
}

func TestRecordThatPasses(t *testing.T) {
	_, err := shrink.Shrink(nil, toy, shrink.Options{})
	require.ErrorIs(t, err, shrink.ErrPasses)
}

// TestRunsAreCapped sees that no candidate is asked for more steps than the best has.
func TestRunsAreCapped(t *testing.T) {
	best := int64(1 << 62)
	_, err := shrink.Shrink(record(t, 5), func(src choice.Source, most int64) (bool, int64) {
		require.LessOrEqual(t, most, max(best, most&(1<<63-2)))
		broken, steps := toy(src, most)
		if broken {
			require.LessOrEqual(t, steps, most)
			best = min(best, steps)
		}
		return broken, steps
	}, shrink.Options{})
	require.NoError(t, err)
	require.Equal(t, int64(2), best)
}

// lottery is a world of 10, 20, 30 or 40 steps, which breaks once in a thousand times, at its end. No change leads
// from one that breaks to another.
func lottery(src choice.Source, most int64) (broken bool, steps int64) {
	size := 10 * int64(1+src.Choose(labelSize, 4))
	h := uint64(0)
	for steps < min(size, most) {
		steps++
		h = (h ^ uint64(src.Choose(labelHow, 6))) * 0x9e3779b97f4a7c15
		h ^= h >> 31
	}
	return steps == size && h%1000 == 0, steps
}

// TestShrinkGrowsAnew: where no change makes it smaller, another way to the same does.
func TestShrinkGrowsAnew(t *testing.T) {
	for seed := uint64(0); ; seed++ {
		var src choice.Seeded
		src.Reset(seed)
		r := choice.Recorder{Source: &src}
		if broken, steps := lottery(&r, 1<<60); !broken || steps < 40 {
			continue
		}
		got, err := shrink.Shrink(r.Draws, lottery, shrink.Options{})
		require.NoError(t, err)
		require.Equal(t, int64(10), got.Steps)
		require.True(t, got.Minimal)
		return
	}
}
