package coverage

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/model/fault"
	"ticketing/model/probe"
	"ticketing/model/trace"
	"ticketing/sim/adapter/core"
	"ticketing/sim/engine/choice"
	"ticketing/sim/internal/cluster"
	"ticketing/sim/internal/scenario"
	"ticketing/sim/simtest/long"
	"ticketing/sim/spec"
)

// The probe of a fault counts the events that name it.
func TestFaultsAreCounted(t *testing.T) {
	c := cluster.New(core.Default)
	var counts probe.Counts
	Attach(c, &counts)
	zeroHits := counts.Take()
	happened := map[fault.Fault]uint64{}
	c.SetTrace(func(e *trace.Event) {
		reminder := e.Fault.In(fault.BrokenNodes) && e.Conn != 0 // a client dials a node that broke earlier
		if e.Fault != fault.None && !reminder {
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
	for f := range fault.All {
		if !f.IsFamily() {
			require.Equal(t, happened[f], got[f.String()], f)
		}
	}
	require.Positive(t, got["stage/net.reset/queued"])
	require.Positive(t, got["stage/nemesis.crash/sent"])
	require.Equal(t, zeroHits, counts.Take())
}
