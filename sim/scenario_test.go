package sim

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Each scenario gets its share of the seeds, also among the every-nth seeds that a sweep runs twice.
func TestMixHasEveryScenario(t *testing.T) {
	require.Len(t, mix, len(Scenarios())-1)
	for _, every := range []uint64{1, 16, 128} {
		runs := map[string]uint64{}
		for i := range uint64(6400) {
			runs[Mixed(i*every)]++
		}
		for _, s := range mix {
			require.InDelta(t, 100*s.share, runs[s.scenario], 20, s.scenario)
		}
	}
}
