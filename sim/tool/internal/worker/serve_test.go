package worker

import (
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOnlyMuchGarbageIsCollectedBeforeALongRun(t *testing.T) {
	s := &server{heapOps: longRunOps, freedAt: allocatedBytes()}
	collections := func(garbage, runs int) uint64 {
		const forced = "/gc/cycles/forced:gc-cycles"
		before := readMetric(forced)
		for range runs {
			runtime.KeepAlive(make([]byte, garbage))
			s.fitHeap(longRunOps)
		}
		return readMetric(forced) - before
	}
	require.EqualValues(t, 2, collections(2*garbageMax, 2))
	require.Zero(t, collections(1<<10, 100))
}
