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
	"ticketing/sim/simtest/seedtest"
	"ticketing/sim/spec"
	"ticketing/sim/summary"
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
	got := summary.Counts{}
	seedtest.Find(t, 1000, "completes the faults during queued and sent requests", func(seed uint64) bool {
		for i := range scenario.All {
			var src choice.Seeded
			src.Reset(seed)
			p := scenario.All[i].Draw(&src, core.Default, spec.Spec{Ops: 32})
			c.Reset(&p, &src)
			for c.Step() {
			}
		}
		summary.AddCounts(got, counts.Take())
		return seed >= long.N[uint64](15, 200) &&
			got["stage/net.reset/queued"] > 0 && got["stage/nemesis.crash/sent"] > 0
	})
	for f := range fault.All {
		if !f.IsFamily() {
			require.Equal(t, happened[f], got[f.String()], f)
		}
	}
	require.Equal(t, zeroHits, counts.Take())
}
