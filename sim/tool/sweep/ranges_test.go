package sweep

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/sim/engine/choice"
)

// TestRanges compares Ranges with a bitmap of 64 seeds.
func TestRanges(t *testing.T) {
	var random choice.Generator
	random.Reset(1)
	for range 300 {
		var r Ranges
		var set [64]bool
		for range 12 {
			from := random.Uint64() % 64
			x := Range{From: from, To: min(64, from+random.Uint64()%8)}
			r.add(x)
			for i := x.From; i < x.To; i++ {
				set[i] = true
			}
			want := Range{From: from, To: from}
			for want.From < 64 && set[want.From] {
				want.From++
			}
			for want.To = want.From; want.To < 64 && !set[want.To]; {
				want.To++
			}
			require.Equal(t, want, r.gap(Range{From: from, To: 64}), "%v from %d", r, from)
		}
		n := uint64(0)
		for _, in := range set {
			if in {
				n++
			}
		}
		require.Equal(t, n, r.Seeds())
		for i := 1; i < len(r); i++ {
			require.Less(t, r[i-1].To, r[i].From)
		}
	}
}

func TestUnmarshalRangeAndShard(t *testing.T) {
	var r Range
	require.NoError(t, r.UnmarshalText([]byte("5..18446744073709551615")))
	require.Equal(t, Range{From: 5, To: 1<<64 - 1}, r)
	var s Shard
	require.NoError(t, s.UnmarshalText([]byte("3/8")))
	require.Equal(t, Shard{Number: 3, Count: 8}, s)
	for _, bad := range []string{"", "3", "0/0", "8/8", "9/8", "1/10001", "-1/8", "1/2/3"} {
		require.Error(t, s.UnmarshalText([]byte(bad)), bad)
	}
}
