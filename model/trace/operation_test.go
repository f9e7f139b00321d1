package trace

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/client/demux"
)

// Each form has an inverse, and none names an operation 0.
func TestOpForms(t *testing.T) {
	for f := OpsSmall; f <= OpsClash; f++ {
		for _, op := range []demux.OpID{OpOf(0, PartAcquire), OpOf(7, PartRelease), OpOf(2047, NumParts-1), CloseOp} {
			require.NotZero(t, f.ToCore(op))
			require.Equal(t, op, f.ToCaller(f.ToCore(op)))
		}
		require.Zero(t, f.ToCore(0))
	}
	high, other := OpsHigh.ToCore(OpOf(0, 0)), OpsHigh.ToCore(OpOf(1, 0))
	require.Equal(t, uint32(high), uint32(other))
	// The first bits of the product say where the tables begin to search.
	require.EqualValues(t, uint32(1<<32-1), OpsClash.ToCore(OpOf(1, 0))*hashFactor>>32)
}
