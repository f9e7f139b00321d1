package cluster_test

import (
	"maps"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/model/fault"
	"ticketing/model/probe"
	"ticketing/sim/adapter/core"
	"ticketing/sim/engine/choice"
	"ticketing/sim/internal/cluster"
	"ticketing/sim/internal/recorder"
	"ticketing/sim/internal/scenario"
	"ticketing/sim/simtest/long"
)

// TestWarmClusterAllocatesNothing runs the same seeds repeatedly. Once all buffers are large enough, the cluster
// allocates nothing in a step. The cores still do, because every run has new ones.
func TestWarmClusterAllocatesNothing(t *testing.T) {
	c := cluster.New(core.Default)
	var rec recorder.Recorder
	c.Listen(&rec)
	c.SetProbes(new(probe.Counts))
	runAll := func() {
		for i := range scenario.All {
			for seed := range long.N[uint64](5, 20) {
				var src choice.Seeded
				src.Reset(seed)
				p := scenario.All[i].Draw(&src, core.Default, short)
				// A map with hundreds of owners is deliberately not reused; see state.Clear.
				p.Crowd, p.FreezeCalls = min(p.Crowd, 16), min(p.FreezeCalls, 16)
				p.Rates[fault.ClientCrash] = 0
				if scenario.All[i].Breaks != fault.None { // A failure allocates its description.
					continue
				}
				for c.Reset(&p, &src); c.Steps() < p.StepsMax && c.Step(); {
				}
			}
		}
	}
	runAll()

	defer func(rate int) { runtime.MemProfileRate = rate }(runtime.MemProfileRate)
	runtime.MemProfileRate = 1
	var before, after map[string]int64
	for range 5 { // A bytes.Buffer keeps growing for a while, until it is twice as large as its contents.
		before = allocationsInSteps()
		runAll()
		if after = allocationsInSteps(); maps.Equal(before, after) {
			break
		}
	}
	require.Equal(t, before, after)
}

// allocationsInSteps counts the profiled allocations in Cluster.Step but outside the core, by their call stacks.
func allocationsInSteps() map[string]int64 {
	runtime.GC() // The profile covers only what the collector has seen.
	n, _ := runtime.MemProfile(nil, true)
	records := make([]runtime.MemProfileRecord, 2*n+100)
	n, _ = runtime.MemProfile(records, true)

	counts := map[string]int64{}
	for _, r := range records[:n] {
		stack := ""
		for frames, more := runtime.CallersFrames(r.Stack()), true; more; {
			var f runtime.Frame
			f, more = frames.Next()
			stack += f.Function + " "
		}
		if strings.Contains(stack, "(*Cluster).Step") && !strings.Contains(stack, "client/demux") {
			counts[stack] += r.AllocObjects
		}
	}
	return counts
}
