package sim

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/sim/internal/cluster"
	"ticketing/sim/internal/reference"
)

// TestClientRemembersWhatSpecificationDoes: a page shows where the two begin to differ, so they must not differ before.
func TestClientRemembersWhatSpecificationDoes(t *testing.T) {
	r := NewRunner()
	for seed := range uint64(400) {
		_, err := r.Run(seed, Config{Step: func(w *cluster.Cluster) {
			for i := range w.Params().Clients {
				require.Nil(t, w.Core(i).(*reference.Lockstep).StateDiff(), "seed %d, step %d", seed, w.Steps())
			}
		}})
		require.NoError(t, err)
	}
}
