package sweep_test

import (
	"context"
	"runtime"
	"testing"

	"ticketing/sim/tool/sweep"
)

const benchSeeds = 1024 // seeds per iteration

// BenchmarkSweep measures a sweep with all its checks, on one worker.
func BenchmarkSweep(b *testing.B) {
	b.ReportAllocs()
	steps := int64(0)
	o := sweep.Options{Scenario: "swarm", Seeds: sweep.Range{To: benchSeeds}, Workers: 1}
	for b.Loop() {
		total, _ := sweep.Run(context.Background(), o)
		steps += total.Steps
	}
	b.ReportMetric(float64(steps)/b.Elapsed().Seconds(), "steps/s")
	b.ReportMetric(float64(benchSeeds*b.N)/b.Elapsed().Seconds(), "seeds/s")
	var memory runtime.MemStats
	runtime.ReadMemStats(&memory)
	b.ReportMetric(float64(memory.Sys-memory.HeapReleased)/1e6, "MB")
}
