package coverage

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/model/probe"
	"ticketing/model/trace"
	"ticketing/sim/adapter/core"
	"ticketing/sim/choice"
	"ticketing/sim/internal/cluster"
	"ticketing/sim/internal/scenario"
)

// Every fault that occurs hits the probe of the same name.
func TestFaultsAreCounted(t *testing.T) {
	c := cluster.New(core.Default)
	var counts probe.Counts
	Attach(c, &counts)
	zeroHits := counts.Take()
	happened := map[string]uint64{}
	c.SetTrace(func(e *trace.Event) {
		if e.Fault != "" {
			happened[e.Fault]++
		}
	})
	for i := range scenario.All {
		for seed := range uint64(200) {
			var src choice.Seeded
			src.Reset(seed)
			p := scenario.All[i].Draw(&src, core.Default)
			c.Reset(&p, &src)
			for c.Step() {
			}
		}
	}
	got := counts.Take()
	for name, n := range happened {
		if _, staged := zeroHits["stage/"+name+"/sent"]; !staged && !strings.HasPrefix(name, "net.") {
			require.Equal(t, n, got[name], name)
		}
	}
	require.Positive(t, got["stage/net.reset/queued"])
	require.Positive(t, got["stage/node-crash/sent"])
	require.Equal(t, zeroHits, counts.Take())
}
