package sim

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/checker/invariant"
	"ticketing/client/demux/demuxtest"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/core"
)

func TestScorecardAddsInAnyOrder(t *testing.T) {
	runs := []Scorecard{
		scorecardOf(3, 0b1111, invariant.Score{Exercised: 0b10011, Unobservable: 0b1000}),
		scorecardOf(5, 0b1111, invariant.Score{Exercised: 1, Broken: 1, Unobservable: 0b1100}),
		scorecardOf(9, 0b1111, invariant.Score{Exercised: 1, Broken: 1, Unobservable: 0b1000}),
	}
	var forward, backward, decoded Scorecard
	for i := range runs {
		forward.add(&runs[i])
		backward.add(&runs[len(runs)-1-i])
	}
	require.Equal(t, forward, backward)
	require.Equal(t, Tally{Checked: 3, Exercised: 3, Broken: 2, FirstSeed: 5}, forward[0])
	for i, want := range []Status{Broken, Held, NotExercised, NotObservable, NotChecked} {
		require.Equal(t, want, forward[i].Status())
	}

	text, err := json.Marshal(forward)
	require.NoError(t, err)
	require.NoError(t, json.Unmarshal(text, &decoded))
	require.Equal(t, forward, decoded)
}

func TestHeldNeedsOneFullCheck(t *testing.T) {
	sum := scorecardOf(1, 0b111, invariant.Score{Exercised: 0b011, Partial: 0b111})
	other := scorecardOf(2, 0b111, invariant.Score{Exercised: 0b011, Partial: 0b110})
	sum.add(&other)
	for i, want := range []Status{Held, PartlyChecked, NotExercised} {
		require.Equal(t, want, sum[i].Status())
	}
}

// Going on after a failure finds more broken rules and keeps the verdict. Each of them can be shown alone.
func TestOneBrokenRuleHidesNoOther(t *testing.T) {
	hidden := 0
	for _, faulty := range []*adapter.Adapter{core.New(newDeaf), core.New(demuxtest.New(demuxtest.BusyForTimedOut))} {
		r := NewRunner(faulty)
		for seed := range uint64(100) {
			whole, err := r.Run(seed, Config{})
			require.NoError(t, err)
			short, _ := r.Run(seed, Config{FailFast: true})
			require.Equal(t, short.Signature(), whole.Signature())
			require.Equal(t, short.Step, whole.Step)
			require.Equal(t, short.At, whole.At)
			if whole.Score.Broken != short.Score.Broken {
				hidden++
			}

			for _, id := range whole.Summary.Scorecard.With(Broken) {
				alone, _ := r.Run(seed, Config{Checks: Checks(invariant.SetOf(id))})
				require.Equal(t, id, alone.Property, "seed %d", seed)
				if alone.Steps == whole.Steps {
					require.Equal(t, whole.Hash, alone.Hash, "seed %d", seed)
				}
			}
		}
	}
	require.Positive(t, hidden)
}
