package cluster_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/model/trace"
	"ticketing/sim/adapter/core"
	"ticketing/sim/engine/choice"
	"ticketing/sim/internal/cluster"
	"ticketing/sim/internal/scenario"
	"ticketing/sim/simtest/long"
)

// collectTrace collects the text of all of c's subsequent events.
func collectTrace(c *cluster.Cluster) *[]string {
	var lines []string
	c.SetTrace(func(f *trace.Event) {
		lines = append(lines, f.String())
	})
	return &lines
}

func TestCloneRunsIdentically(t *testing.T) {
	c := cluster.New(core.Default)
	clone := cluster.New(core.Default)
	for i, s := range scenario.All {
		for seed := range long.N[uint64](1, 12) {
			var src choice.Seeded
			src.Reset(seed)
			p := s.Draw(&src, core.Default, short)
			c.SetTrace(nil)
			c.Reset(&p, &src)
			for range 7 * (int(seed) + i) {
				c.Step()
			}
			clone.CopyFrom(c)
			same := src
			clone.SetSource(&same)
			require.Equal(t, c.AppendState(nil), clone.AppendState(nil))
			want := collectTrace(c)
			got := collectTrace(clone)
			for c.Step() && c.Steps() < 5000 {
				require.True(t, clone.Step())
				require.Equal(t, c.AppendState(nil), clone.AppendState(nil), "%s seed %d", s.Name, seed)
			}
			clone.Step()
			require.Equal(t, *want, *got)
		}
	}
}
