package sweep_test

import (
	"context"
	"runtime"
	"testing"

	"ticketing/sim"
	"ticketing/sim/adapter/core"
	"ticketing/sim/choice"
	"ticketing/sim/internal/cluster"
	"ticketing/sim/internal/scenario"
	"ticketing/sim/sweep"
)

const benchSeeds = 1024 // seeds per iteration

// BenchmarkSweep measures a sweep with all its checks, on one worker.
func BenchmarkSweep(b *testing.B) {
	b.ReportAllocs()
	steps := int64(0)
	o := sweep.Options{Spec: sim.Spec{Scenario: "swarm"}, Seeds: sweep.Range{To: benchSeeds}, Workers: 1}
	for b.Loop() {
		total, _ := sweep.Run(context.Background(), o)
		steps += total.Steps
	}
	reportRates(b, steps)
	var memory runtime.MemStats
	runtime.ReadMemStats(&memory)
	b.ReportMetric(float64(memory.Sys-memory.HeapReleased)/1e6, "MB")
}

// BenchmarkUnchecked runs the same seeds without any checks.
func BenchmarkUnchecked(b *testing.B) {
	c := cluster.New(core.Default)
	var src choice.Seeded
	steps := int64(0)
	b.ReportAllocs()
	for b.Loop() {
		for seed := range uint64(benchSeeds) {
			src.Reset(seed)
			p := scenario.All[0].Draw(&src, core.Default)
			c.Reset(&p, &src)
			for c.Steps() < p.StepsMax && c.Step() {
			}
			steps += c.Steps()
		}
	}
	reportRates(b, steps)
}

func reportRates(b *testing.B, steps int64) {
	b.ReportMetric(float64(steps)/b.Elapsed().Seconds(), "steps/s")
	b.ReportMetric(float64(benchSeeds*b.N)/b.Elapsed().Seconds(), "seeds/s")
}
