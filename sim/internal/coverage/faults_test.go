package coverage

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/model/fault"
	"ticketing/model/probe"
	"ticketing/model/trace"
	"ticketing/sim/adapter/core"
	"ticketing/sim/choice"
	"ticketing/sim/internal/cluster"
	"ticketing/sim/internal/scenario"
	"ticketing/sim/simtest/long"
	"ticketing/sim/spec"
)

// Every fault that occurs hits the probe of the same name.
func TestFaultsAreCounted(t *testing.T) {
	c := cluster.New(core.Default)
	var counts probe.Counts
	Attach(c, &counts)
	zeroHits := counts.Take()
	happened := map[fault.Fault]uint64{}
	c.SetTrace(func(e *trace.Event) {
		if e.Kind == trace.FaultInjected {
			happened[e.Fault]++
		}
	})
	for i := range scenario.All {
		for seed := range long.N[uint64](30, 200) {
			var src choice.Seeded
			src.Reset(seed)
			p := scenario.All[i].Draw(&src, core.Default, spec.Spec{Ops: 32})
			c.Reset(&p, &src)
			for c.Step() {
			}
		}
	}
	got := counts.Take()
	for f, n := range happened {
		if int(f) >= fault.NumNetwork { // The network may inject a fault in the step that ends a run.
			require.Equal(t, n, got[f.String()], f)
		}
	}
	require.Positive(t, got["stage/net.reset/queued"])
	require.Positive(t, got["stage/node-crash/sent"])
	require.Equal(t, zeroHits, counts.Take())
}
