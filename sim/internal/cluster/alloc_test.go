package cluster_test

import (
	"runtime"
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

// TestWarmClusterAllocatesNothing runs the same seeds twice. By the second pass, all buffers are large enough. The only
// remaining allocations are two copies of each unmatched grant's key: one for the lookup and one for the release lane.
func TestWarmClusterAllocatesNothing(t *testing.T) {
	c := cluster.New(core.Default)
	var rec recorder.Recorder
	c.Listen(&rec)
	var probes probe.Counts
	c.SetProbes(&probes)
	for i := range scenario.All {
		s := &scenario.All[i]
		t.Run(s.Name, func(t *testing.T) {
			seeds := long.N(5, 20)
			run := func(seed uint64) (mallocs uint64) {
				var src choice.Seeded
				src.Reset(seed)
				p := s.Draw(&src, core.Default, short)
				p.Rates[fault.ClientCrash] = 0
				// A map with hundreds of owners is deliberately not reused; see state.Clear.
				p.Crowd, p.FreezeCalls = min(p.Crowd, 16), min(p.FreezeCalls, 16)
				c.Reset(&p, &src)
				var before, after runtime.MemStats
				runtime.ReadMemStats(&before)
				for c.Failures() == nil && c.Step() && c.Steps() < p.StepsMax {
				}
				runtime.ReadMemStats(&after)
				hits := probes.Take()
				orphans := hits["orphan/queued"] + hits["unmatched/granted"]
				if c.Failures() != nil {
					return 0 // other tests report it
				}
				mallocs = after.Mallocs - before.Mallocs
				return mallocs - min(mallocs, orphans)
			}
			for seed := range uint64(seeds) {
				run(seed)
			}
			for seed := range uint64(seeds) {
				n := run(seed)
				for again := 0; n > 0 && again < 3; again++ {
					n = run(seed) // the runtime allocates too, but not at the same places
				}
				require.Zero(t, n, "seed %d, %d events", seed, c.Steps())
			}
		})
	}
}
