package choice_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/sim/engine/choice"
)

// With n == 1, no source consumes or records anything.
func TestSingleValueIsNotADraw(t *testing.T) {
	var seeded choice.Seeded
	seeded.Reset(1)
	before := seeded
	recorder := choice.Recorder{Source: &seeded}
	require.Zero(t, recorder.Choose(labelRoute, 1))
	require.Empty(t, recorder.Draws)
	require.Equal(t, before, seeded)

	var replay choice.Replay
	require.Zero(t, replay.Choose(labelRoute, 1))
	require.Nil(t, replay.Divergence())

	var odometer choice.Odometer
	require.True(t, odometer.Next())
	require.Zero(t, odometer.Choose(labelRoute, 1))
	require.False(t, odometer.Next())
}

func TestEmptyRangePanics(t *testing.T) {
	for _, src := range []choice.Source{
		&choice.Seeded{}, &choice.Replay{}, &choice.Odometer{},
		&choice.Recorder{Source: &choice.Seeded{}},
	} {
		require.Panics(t, func() { src.Choose(labelRoute, 0) })
	}
}
