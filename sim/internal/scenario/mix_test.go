package scenario

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Each scenario gets its share of the seeds, also among the every-nth seeds that a sweep runs twice.
func TestMixHasEveryScenario(t *testing.T) {
	for _, every := range []uint64{1, 16, 128} {
		runs := map[string]uint64{}
		for i := range uint64(6400) {
			runs[Mixed(i*every)]++
		}
		for _, s := range All {
			require.InDelta(t, 100*s.weight, runs[s.Name], 20, s.Name)
			require.Positive(t, s.weight, s.Name)
		}
	}
}
