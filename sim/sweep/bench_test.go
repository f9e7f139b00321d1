package sweep_test

import (
	"context"
	"runtime"
	"testing"
	"time"

	"ticketing/client/demux"
	"ticketing/sim"
	"ticketing/sim/choice"
	"ticketing/sim/internal/cluster"
	"ticketing/sim/internal/scenario"
	"ticketing/sim/sweep"
)

const benchSeeds = 1024 // of the default scenario, in each round

// BenchmarkSweep runs seeds with everything that a sweep does, on one processor.
func BenchmarkSweep(b *testing.B) {
	b.ReportAllocs()
	steps := int64(0)
	o := sweep.Options{Scenario: "swarm", Seeds: sweep.Range{To: benchSeeds}, Workers: 1, NewRunner: sim.NewRunner}
	for b.Loop() {
		total, _ := sweep.Run(context.Background(), o)
		steps += total.Steps
	}
	reportRates(b, steps)
	var memory runtime.MemStats
	runtime.ReadMemStats(&memory)
	b.ReportMetric(float64(memory.Sys-memory.HeapReleased)/1e6, "MB")
}

// BenchmarkUnjudged runs the same worlds without judges.
func BenchmarkUnjudged(b *testing.B) {
	w := cluster.New(func(o demux.Options) (demux.Core, error) { return demux.New(o) })
	var answers choice.Seeded
	steps := int64(0)
	b.ReportAllocs()
	for b.Loop() {
		for seed := range uint64(benchSeeds) {
			answers.Reset(seed)
			p := scenario.All[0].Draw(&answers)
			w.Reset(&p, &answers)
			for w.Steps() < p.StepsMax && w.Step() {
			}
			steps += w.Steps()
		}
	}
	reportRates(b, steps)
}

// report reports the rates, and how many steps of a bare event loop take as long as one of these.
func reportRates(b *testing.B, steps int64) {
	perStep := b.Elapsed().Seconds() / float64(steps)
	b.ReportMetric(1/perStep, "steps/s")
	b.ReportMetric(float64(benchSeeds*b.N)/b.Elapsed().Seconds(), "worlds/s")
	b.ReportMetric(perStep/bareStep(), "bare-steps")
}

// bareStep is how many seconds a step takes in a loop that does nothing with it: it takes the first step from a
// heap of 64 and adds another.
func bareStep() float64 {
	const steps = 1 << 20
	heap, random := make([]uint64, 64), choice.Generator{}
	random.Reset(1)
	begin := time.Now()
	for range steps {
		now := heap[0] + random.Uint64()>>44
		i := 0
		for child := 1; child < len(heap); child = 2*i + 1 {
			if child+1 < len(heap) && heap[child+1] < heap[child] {
				child++
			}
			if now <= heap[child] {
				break
			}
			heap[i], i = heap[child], child
		}
		heap[i] = now
	}
	return time.Since(begin).Seconds() / steps
}
