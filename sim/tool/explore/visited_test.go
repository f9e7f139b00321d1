package explore

import (
	"math/rand/v2"
	"runtime"
	"testing"

	"ticketing/sim/simtest/long"

	"github.com/stretchr/testify/require"
)

func TestVisitedSetKeepsMarksWhileItGrows(t *testing.T) {
	var v visitedSet
	keys := []uint64{0, 1 << 32, shardCount, 1<<64 - 1, 1<<64 - 1 - shardCount}
	for random := rand.NewPCG(1, 2); len(keys) < 5000; {
		keys = append(keys, random.Uint64()*shardCount) // all in one shard
	}
	for i, key := range keys {
		require.Equal(t, unseen, v.visit(key).status)
		require.Equal(t, open, v.visit(key).status)
		v.update(key, mark{status: finished, height: uint16(i)})
	}
	for i, key := range keys {
		require.Equal(t, mark{status: finished, height: uint16(i)}, v.visit(key))
	}
}

// The sum of all allocations bounds the peak, whenever the garbage collector runs.
func TestVisitedSetTakesAtMost24BytesAState(t *testing.T) {
	var before, now runtime.MemStats
	runtime.ReadMemStats(&before)
	v := new(visitedSet)
	random := rand.NewPCG(1, 2)
	worst := 0.0
	statesMax := long.N(400_000, 2_000_000)
	for states := 1; states <= statesMax; states++ {
		v.visit(random.Uint64())
		if states >= 100_000 && states%5000 == 0 {
			runtime.ReadMemStats(&now)
			worst = max(worst, float64(now.TotalAlloc-before.TotalAlloc)/float64(states))
		}
	}
	t.Logf("at most %.1f bytes a state", worst)
	require.LessOrEqual(t, worst, 24.0)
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
