package cluster_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/model/trace"
	"ticketing/sim/adapter/core"
	"ticketing/sim/choice"
	"ticketing/sim/clock"
	"ticketing/sim/internal/cluster"
	"ticketing/sim/internal/scenario"
)

// collectTrace collects the sentences of all further events of w.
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
		for seed := range uint64(12) {
			var src choice.Seeded
			src.Reset(seed)
			p := s.DrawWith(&src, core.Default, short)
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

// tiny returns parameters with a small state space: two callers compete for one lock on one node.
func tiny() *cluster.Params {
	s, _ := scenario.Find("calm")
	p := s.Draw(&choice.Replay{}, core.Default)
	p.Nodes = 1
	p.Clients = 1
	p.Callers = 2
	p.Ops = 0
	p.Rounds = 1
	p.Keys = []string{"a"}
	p.Net.Conns = 3
	p.Instants = 1
	p.Net.DelayMin = clock.Millisecond
	p.Net.DelayMax = 2 * clock.Millisecond
	p.Workload.CancelProb = choice.ProbOne / 2
	return &p
}

// TestEqualEncodingsBehaveIdentically explores a small state space. Whenever two paths reach the same encoding, their
// successors must have the same encodings too.
func TestEqualEncodingsBehaveIdentically(t *testing.T) {
	testEqualEncodings(t, tiny(), 2500)
	testEqualEncodings(t, tinyWithProcessFault(), 1000)
}

// tinyWithProcessFault extends tiny by pauses, clock jumps, client crashes and nodes that ignore their input.
func tinyWithProcessFault() *cluster.Params {
	p := tiny()
	p.Nodes = 2
	p.Net.Conns = 4
	p.Nemesis = cluster.NemesisParams{
		Budget:            1,
		Every:             cluster.Window{Min: clock.Millisecond, Max: 3 * clock.Millisecond},
		Pause:             cluster.Window{Min: 2 * clock.Millisecond, Max: 9 * clock.Millisecond},
		PauseNodeProb:     1,
		PauseClientProb:   1,
		ClockJumpProb:     1,
		RestartClientProb: 1,
	}
	p.Server.Election = cluster.Window{Min: clock.Millisecond, Max: clock.Millisecond}
	p.Server.IgnoreInputProb = 1
	return p
}

func testEqualEncodings(t *testing.T, p *cluster.Params, statesMax int) {
	root := cluster.New(core.Default)
	root.Reset(p, &choice.Replay{})
	next := cluster.New(core.Default)
	successors := func(w *cluster.Cluster, visit func(*cluster.Cluster)) (encodings []string) {
		var o choice.Odometer
		for o.Next() {
			next.CopyFrom(w)
			next.SetSource(&o)
			if next.Step() {
				encodings = append(encodings, string(next.AppendState(nil)))
				visit(next)
			}
		}
		return encodings
	}
	seen := map[string][]string{}
	queue := []*cluster.Cluster{root}
	met := 0
	for len(queue) > 0 {
		w := queue[0]
		queue = queue[1:]
		key := string(w.AppendState(nil))
		after, known := seen[key]
		var found []*cluster.Cluster
		now := successors(w, func(n *cluster.Cluster) {
			if !known && len(seen)+len(queue) < statesMax {
				c := cluster.New(core.Default)
				c.CopyFrom(n)
				found = append(found, c)
			}
		})
		require.Nil(t, w.Failure())
		if known {
			met++
			require.Equal(t, after, now, "two clusters with equal encodings diverge")
			continue
		}
		seen[key] = now
		queue = append(queue, found...)
	}
	require.Greater(t, met, 200, "the test is vacuous unless paths converge")
	t.Logf("%d states, %d revisits", len(seen), met)
}
