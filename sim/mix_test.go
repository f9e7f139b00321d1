package sim

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// TestMixHasEveryScenario: each has its share of the worlds, among the seeds that run twice as well.
func TestMixHasEveryScenario(t *testing.T) {
	require.Len(t, shares, len(Scenarios())-1)
	for _, every := range []uint64{1, 16, 128} {
		worlds := map[string]uint64{}
		for i := range uint64(6400) {
			worlds[Mixed(i*every)]++
		}
		for _, s := range shares {
			require.InDelta(t, 100*s.worlds, worlds[s.scenario], 20, s.scenario)
		}
	}
}
