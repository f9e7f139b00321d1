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
	"ticketing/sim/simtest/seedtest"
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

// The encoding forgets connections that have ended, so a connection's number must not count them either.
func TestCanonicalConnForgetsEarlierDials(t *testing.T) {
	c := cluster.New(core.Default)
	s, _ := scenario.Find("leader-storm")
	seedtest.Find(t, 100, "opens a connection after the first has ended", func(seed uint64) bool {
		var opened trace.Event
		c.SetTrace(func(e *trace.Event) {
			if e.Kind == trace.ConnOpened && e.Conn == 2 {
				opened = *e
			}
		})

		var src choice.Seeded
		src.Reset(seed)
		p := s.Draw(&src, core.Default, short)
		for c.Reset(&p, &src); opened.Conn == 0 && c.Step(); {
		}

		first, _ := c.CanonicalConn(opened.Client, 1)
		second, _ := c.CanonicalConn(opened.Client, 2)
		if opened.Conn == 0 || first != 0 {
			return false
		}
		require.EqualValues(t, 1, second)
		return true
	})
}
