package sim_test

import (
	"fmt"
	"runtime"
	"runtime/debug"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/sim"
)

// BenchmarkRunLength measures an operation in runs of several lengths. The cost must not grow with the length.
func BenchmarkRunLength(b *testing.B) {
	likeWorker(b)
	for _, length := range []int{1e3, 1e4, 1e5} {
		b.Run(fmt.Sprint("ops=", length), func(b *testing.B) {
			r := sim.NewRunner(nil)
			var ops int64
			for b.Loop() {
				for seed := range uint64(benchSeeds) {
					ops += runSwarm(b, r, seed, sim.Spec{Ops: length})
				}
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(ops), "ns/op")
		})
	}
}

// BenchmarkCrowd compares the cost of an operation among 4,000 callers with its cost among ten. The ratio should stay
// near 2.5. The two kinds of run alternate, so that a change in the machine's speed affects both.
func BenchmarkCrowd(b *testing.B) {
	likeWorker(b)
	specs := [2]sim.Spec{
		{Nodes: 3, Ops: 10_000, Clients: 1, Callers: 10, Keys: 8},
		{Nodes: 3, Ops: 10_000, Clients: 4, Callers: 1000, Keys: 1000},
	}
	r := sim.NewRunner(nil)
	var nanoseconds, ops [2]float64
	for b.Loop() {
		for seed := range uint64(benchSeeds) {
			for i, s := range specs {
				began := b.Elapsed()
				ops[i] += float64(runSwarm(b, r, seed, s))
				nanoseconds[i] += float64(b.Elapsed() - began)
			}
		}
	}
	few, crowd := nanoseconds[0]/ops[0], nanoseconds[1]/ops[1]
	b.ReportMetric(crowd, "ns/op")
	b.ReportMetric(crowd/few, "crowd/few")
}

// benchSeeds is the number of seeds in one iteration of a benchmark.
const benchSeeds = 8

// likeWorker gives the benchmark the runtime settings of a worker process.
func likeWorker(b *testing.B) {
	procs, percent := runtime.GOMAXPROCS(1), debug.SetGCPercent(400)
	b.Cleanup(func() {
		runtime.GOMAXPROCS(procs)
		debug.SetGCPercent(percent)
	})
}

// runSwarm runs a seed with faults and all checks, and returns the number of operations.
func runSwarm(b *testing.B, r *sim.Runner, seed uint64, s sim.Spec) int64 {
	s.Scenario = "swarm"
	res, err := r.Run(seed, sim.Config{Spec: s})
	require.NoError(b, err)
	require.Equal(b, sim.Pass, res.Verdict)
	return res.Ops
}
