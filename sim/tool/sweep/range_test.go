package sweep

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestShardsPartitionARange(t *testing.T) {
	for _, whole := range []Range{{5, 5}, {0, 2}, {77, 107}, {0, 10_000}, {3, math.MaxUint64}} {
		require.Equal(t, whole, Shard{}.Of(whole))
		for _, count := range []uint64{1, 3, 8, shardsMax} {
			next := whole.From
			for number := range count {
				part := Shard{number, count}.Of(whole)
				require.Equal(t, next, part.From)
				require.LessOrEqual(t, part.Len()-whole.Len()/count, uint64(1))
				next = part.To
			}
			require.Equal(t, whole.To, next)
		}
	}
}

func TestUnmarshalRangeAndShard(t *testing.T) {
	var r Range
	require.NoError(t, r.UnmarshalText([]byte("5..18446744073709551615")))
	require.Equal(t, Range{From: 5, To: 1<<64 - 1}, r)
	require.NoError(t, r.UnmarshalText([]byte("10,000..1e6")))
	require.Equal(t, Range{From: 10_000, To: 1_000_000}, r)
	var s Shard
	require.NoError(t, s.UnmarshalText([]byte("3/8")))
	require.Equal(t, Shard{Number: 3, Count: 8}, s)
	for _, bad := range []string{"", "3", "0/0", "8/8", "9/8", "1/10001", "-1/8", "1/2/3"} {
		require.Error(t, s.UnmarshalText([]byte(bad)), bad)
	}
}
