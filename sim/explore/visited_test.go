package explore

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestVisitedSet(t *testing.T) {
	for _, depthBounded := range []bool{false, true} {
		const key = 7
		v := newVisitedSet(depthBounded)
		require.Equal(t, expand, v.visit(key, 9))
		require.Equal(t, cycle, v.visit(key, 10))

		v.leave(key, 9)
		require.Equal(t, skip, v.visit(key, 9))
		require.Equal(t, skip, v.visit(key, 10))

		want := skip
		if depthBounded {
			want = expand
		}
		require.Equal(t, want, v.visit(key, 8), "reached by a shorter path")
		require.Len(t, v.states, 1)
		require.EqualValues(t, key, v.digest)
	}
}

func TestFingerprintDependsOnEveryBit(t *testing.T) {
	seen := map[uint64]bool{}
	for size := range 70 {
		state := make([]byte, size)
		seen[fingerprint(state)] = true
		for bit := range 8 * size {
			state[bit/8] ^= 1 << (bit % 8)
			seen[fingerprint(state)] = true
			state[bit/8] ^= 1 << (bit % 8)
		}
	}
	require.Len(t, seen, 70+8*70*69/2)
}
