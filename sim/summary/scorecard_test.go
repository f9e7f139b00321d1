package summary

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/checker/invariant"
	"ticketing/model/rule"
)

type counts = [rule.NumContract]uint32

func TestScorecardAddsInAnyOrder(t *testing.T) {
	runs := []Scorecard{
		scorecardOf(3, 0b1111, invariant.Score{Exercised: 0b10011, Unobservable: 0b1000, Evaluations: counts{1: 1}}),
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
