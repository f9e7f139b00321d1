package choice_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/sim/engine/choice"
)

func TestStreamsAreIndependent(t *testing.T) {
	var quiet, busy choice.Seeded
	quiet.Reset(3)
	busy.Reset(3)
	for range 100 {
		busy.Choose(choice.Label{Stream: choice.Server}, 1000)
		label := choice.Label{Stream: choice.Network}
		require.Equal(t, quiet.Choose(label, 1000), busy.Choose(label, 1000))
	}
}

func TestSeedsAndStreamsDiffer(t *testing.T) {
	seen := map[[2]int]bool{} // Single values would sometimes collide by chance.
	for seed := range uint64(100) {
		for stream := range choice.NumStreams {
			var s choice.Seeded
			s.Reset(seed)
			a, b := choice.Label{Stream: stream, Name: "a"}, choice.Label{Stream: stream, Name: "b"}
			seen[[2]int{s.Choose(a, 1<<30), s.Choose(b, 1<<30)}] = true
		}
	}
	require.Len(t, seen, 100*int(choice.NumStreams))
}

// Across seeds, every combination of two scenario draws is equally likely, however similar their names are.
func TestScenarioDrawsAreIndependent(t *testing.T) {
	const seeds, n = 64_000, 4
	for _, names := range [][2]string{{"scenario.a", "scenario.b"}, {"scenario.ab", "scenario.ba"}, {"", "\x00"}} {
		uniform := choice.Label{Stream: choice.Scenario, Name: names[0]}
		biased := choice.Label{Stream: choice.Scenario, Name: names[1], Probability: choice.ProbOne * (n - 1) / n}
		var count [n * n]int
		for seed := range uint64(seeds) {
			var s choice.Seeded
			s.Reset(seed)
			count[n*s.Choose(uniform, n)+s.Choose(biased, n)]++
		}
		for _, got := range count {
			require.InEpsilon(t, seeds/len(count), got, 0.1, names) // more than six standard deviations
		}
	}
}

func TestSeededHonorsProbability(t *testing.T) {
	const draws, n = 200_000, 5
	for _, c := range []struct {
		prob uint16
		zero int // expected number of zeros
	}{
		{0, draws / n},
		{1, draws - draws/choice.ProbOne},
		{choice.ProbOne / 4, draws * 3 / 4},
		{choice.ProbOne - 1, draws / choice.ProbOne},
		{choice.ProbOne, 0},
		{1<<16 - 1, 0},
	} {
		var s choice.Seeded
		s.Reset(11)
		var count [n]int
		for range draws {
			count[s.Choose(choice.Label{Stream: choice.Network, Probability: c.prob}, n)]++
		}
		require.InDelta(t, c.zero, count[0], draws/100)
		for _, others := range count[1:] {
			require.InDelta(t, (draws-c.zero)/(n-1), others, draws/100)
		}
		if c.prob >= choice.ProbOne {
			require.Zero(t, count[0])
		}
	}
}

func TestSeededReachesBothEnds(t *testing.T) {
	var s choice.Seeded
	s.Reset(1)
	for _, n := range []int{2, 3, 255, 256, 257} {
		for _, prob := range []uint16{0, choice.ProbOne / 2} {
			seen := map[int]bool{}
			for range 20_000 {
				seen[s.Choose(choice.Label{Stream: choice.Network, Probability: prob}, n)] = true
			}
			require.Len(t, seen, n)
			require.True(t, seen[0] && seen[n-1])
		}
	}
}

// Findings refer to seeds, so the values that a seed produces must not change by accident.
func TestSeedsStayTheSame(t *testing.T) {
	var s choice.Seeded
	s.Reset(42)
	var got []int
	for stream := range choice.NumStreams {
		got = append(got, s.Choose(choice.Label{Stream: stream, Name: "a"}, 1000),
			s.Choose(choice.Label{Stream: stream, Name: "b", Probability: 20_000}, 1000))
	}
	require.Equal(t, []int{740, 292, 896, 499, 660, 0, 869, 853, 389, 388, 978, 774}, got)
}

func TestSourcesDoNotAllocate(t *testing.T) {
	var s choice.Seeded
	s.Reset(1)
	r := choice.Recorder{Source: &s, Draws: make([]choice.Draw, 0, 5000)}
	require.Zero(t, testing.AllocsPerRun(1000, func() {
		r.Choose(labelRoute, 3)
		r.Choose(labelLoss, 3)
		r.Choose(choice.Label{Stream: choice.Scenario, Name: "scenario.a-name-longer-than-a-small-buffer"}, 3)
	}))
}

func BenchmarkChoose(b *testing.B) {
	var s choice.Seeded
	s.Reset(1)
	for _, c := range []struct {
		name  string
		label choice.Label
	}{{"uniform", labelRoute}, {"prob", labelLoss}} {
		b.Run(c.name, func(b *testing.B) {
			var src choice.Source = &s
			b.ReportAllocs()
			for b.Loop() {
				src.Choose(c.label, 8)
			}
		})
	}
}

func BenchmarkReset(b *testing.B) {
	var s choice.Seeded
	for b.Loop() {
		s.Reset(1)
	}
}
