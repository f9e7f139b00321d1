package sim_test

import (
	"fmt"
	"runtime"
	"runtime/debug"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/sim"
)

// BenchmarkRunLength measures an operation in runs of several lengths, with faults and all checks, within the limits of
// a worker process. The cost must not grow with the length. Every length runs the same eight seeds.
func BenchmarkRunLength(b *testing.B) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	defer debug.SetGCPercent(debug.SetGCPercent(400))
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(896 << 20))
	for _, length := range []int{1e3, 1e4, 1e5, 1e6} {
		b.Run(fmt.Sprint("ops=", length), func(b *testing.B) {
			r := sim.NewRunner(nil)
			var ops int64
			for b.Loop() {
				for seed := range uint64(8) {
					res, err := r.Run(seed, sim.Config{Spec: sim.Spec{Scenario: "swarm", Ops: length}})
					require.NoError(b, err)
					require.Equal(b, sim.Pass, res.Verdict)
					ops += res.Ops
				}
			}

			var memory runtime.MemStats
			runtime.ReadMemStats(&memory)
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(ops), "ns/op")
			b.ReportMetric(float64(memory.Sys)/1e6, "MB")
		})
	}
}
