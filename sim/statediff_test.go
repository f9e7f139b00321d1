package sim

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/sim/adapter/core"
	"ticketing/sim/internal/cluster"
)

// The run page shows the step at which the states of the client and the reference model begin to differ, so the
// states of a correct client must never differ.
func TestClientStateMatchesReferenceModel(t *testing.T) {
	r := NewRunner(nil)
	for seed := range uint64(400) {
		_, err := r.Run(seed, Config{Step: func(c *cluster.Cluster) {
			for i := range c.Params().Clients {
				require.Nil(t, c.Client(i).(*core.Client).StateDiff(), "seed %d, step %d", seed, c.Steps())
			}
		}})
		require.NoError(t, err)
	}
}
