package cluster_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/checker/invariant"
	"ticketing/model/trace"
	"ticketing/sim/choice"
	"ticketing/sim/clock"
	"ticketing/sim/internal/cluster"
	"ticketing/sim/internal/scenario"
)

// story collects the texts of the events of a world.
func story(w *cluster.Cluster) *[]string {
	var lines []string
	w.SetTrace(func(f *trace.Event) {
		lines = append(lines, f.String())
	})
	return &lines
}

func TestCloneRunsAlike(t *testing.T) {
	for name, newCore := range cores {
		t.Run(name, func(t *testing.T) {
			w := cluster.New(newCore, invariant.All()...)
			clone := cluster.New(newCore, invariant.All()...)
			for i, s := range scenario.All {
				for seed := range uint64(12) {
					var src choice.Seeded
					src.Reset(seed)
					p := s.Draw(&src)
					w.SetTrace(nil)
					w.Reset(&p, &src)
					for range 7 * (int(seed) + i) {
						w.Step()
					}
					clone.CopyFrom(w)
					same := src
					clone.SetSource(&same)
					require.Equal(t, w.AppendState(nil), clone.AppendState(nil))
					want, got := story(w), story(clone)
					for w.Step() && w.Steps() < 5000 {
						require.True(t, clone.Step())
						require.Equal(t, w.AppendState(nil), clone.AppendState(nil), "%s seed %d", s.Name, seed)
					}
					clone.Step()
					require.Equal(t, *want, *got)
				}
			}
		})
	}
}

// tiny is a world small enough to visit many of its states: two callers want one lock of one node.
func tiny() *cluster.Params {
	s, _ := scenario.Find("calm")
	p := s.Draw(&choice.Replay{})
	p.Nodes, p.Clients, p.Callers, p.Ops, p.Keys = 1, 1, 2, 1, []string{"a"}
	p.Net.Conns, p.Instants = 3, 1
	p.Net.DelayMin, p.Net.DelayMax = clock.Millisecond, 2*clock.Millisecond
	p.Workload.CancelProb = choice.ProbOne / 2
	return &p
}

// TestEqualEncodingsBehaveAlike walks a tiny world in all its ways. Whenever two paths meet in one encoding, each
// answer to each question must lead both on to one encoding again.
func TestEqualEncodingsBehaveAlike(t *testing.T) {
	for name, newCore := range cores {
		t.Run(name, func(t *testing.T) { testEqualEncodings(t, newCore, tiny(), 2500) })
		t.Run(name+"/processes", func(t *testing.T) { testEqualEncodings(t, newCore, restless(), 1000) })
	}
}

// restless is tiny with one fault of a process: a pause, a clock jump, a crash, or a node that ignores its input.
func restless() *cluster.Params {
	p := tiny()
	p.Nodes, p.Net.Conns = 2, 4
	p.Nemesis = cluster.NemesisParams{Budget: 1, Every: cluster.Window{Min: clock.Millisecond, Max: 3 * clock.Millisecond},
		Pause:         cluster.Window{Min: 2 * clock.Millisecond, Max: 9 * clock.Millisecond},
		PauseNodeProb: 1, PauseClientProb: 1, ClockJumpProb: 1, RestartClientProb: 1}
	p.Server.Election = cluster.Window{Min: clock.Millisecond, Max: clock.Millisecond}
	p.Server.IgnoreInputProb = 1
	return p
}

func testEqualEncodings(t *testing.T, newCore cluster.NewCore, p *cluster.Params, statesMax int) {
	root := cluster.New(newCore, invariant.All()...)
	root.Reset(p, &choice.Replay{})
	next := cluster.New(newCore, invariant.All()...)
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
				c := cluster.New(newCore, invariant.All()...)
				c.CopyFrom(n)
				found = append(found, c)
			}
		})
		require.Nil(t, w.Failure())
		if known {
			met++
			require.Equal(t, after, now, "two worlds of one encoding part")
			continue
		}
		seen[key] = now
		queue = append(queue, found...)
	}
	require.Greater(t, met, 200, "paths must meet, or this shows nothing")
	t.Logf("%d states, %d meetings", len(seen), met)
}
