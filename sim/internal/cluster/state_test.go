package cluster_test

import (
	"cmp"
	"flag"
	"fmt"
	"slices"
	"testing"

	"github.com/cespare/xxhash/v2"
	"github.com/stretchr/testify/require"

	"ticketing/checker/invariant"
	"ticketing/client/demux"
	"ticketing/model/fault"
	"ticketing/model/rule"
	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/core"
	"ticketing/sim/engine/choice"
	"ticketing/sim/engine/clock"
	"ticketing/sim/internal/cluster"
	"ticketing/sim/internal/scenario"
	"ticketing/sim/simtest/long"
	"ticketing/sim/spec"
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

// tiny returns parameters with a small state space: two callers compete for one lock on one node.
func tiny() *cluster.Params {
	s, _ := scenario.Find("calm")
	p := s.Draw(&choice.Replay{}, core.Default, spec.Spec{})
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
	p.Rates[fault.Cancel] = choice.ProbOne / 2
	return &p
}

// TestEqualEncodingsBehaveIdentically explores small state spaces. Whenever two paths reach the same encoding, their
// successors must have the same encodings, failures and decisions of the checks.
func TestEqualEncodingsBehaveIdentically(t *testing.T) {
	require.Greater(t, compareRevisits(t, core.Default, tiny(), 300), 200, "paths must converge")
	require.Greater(t, compareRevisits(t, core.Default, tinyWithProcessFault(), 300), 200, "paths must converge")

	// Much of what the invariant checker remembers matters only to a faulty client.
	for _, scope := range scenario.Scopes {
		t.Run(scope.Name, func(t *testing.T) {
			for salt := range byte(*salts) {
				a := core.New(func(o demux.Options) (demux.Core, error) {
					m, err := demux.New(o)
					return &erratic{Core: m, salt: salt}, err
				})
				p := scope.Draw(&choice.Replay{}, a, spec.Spec{})
				compareRevisits(t, a, &p, cmp.Or(*paths, long.N(8, 100)))
			}
		})
	}
}

var (
	salts = flag.Int("salts", 1, "erratic clients for each scope")
	paths = flag.Int("paths", 0, "paths through each scope for each of them, instead of the default")
)

// erratic is a core that makes mistakes in some states. Which, follows from its encoding.
type erratic struct {
	demux.Core
	salt byte
	late demux.Time // by how much its timer fires late
}

func (c *erratic) Step(now demux.Time, in *demux.Input) []demux.Effect {
	effects := c.Core.Step(now, in)
	dice := xxhash.Sum64(c.AppendState(now, []byte{c.salt}))
	c.late = 0
	switch i := int(dice>>40) % max(1, len(effects)); {
	case dice%128 == 0:
		c.late = demux.Time(700 * clock.Millisecond << i)
	case len(effects) == 0:
	case dice%128 == 1:
		return slices.Delete(effects, i, i+1)
	case dice%128 == 2:
		effects[i].Outcome = []demux.Outcome{demux.NotSent, demux.Indeterminate}[dice>>32&1]
	}
	return effects
}

func (c *erratic) Deadline() demux.Time { return min(c.Core.Deadline(), demux.Never-c.late) + c.late }

func (c *erratic) CopyFrom(src demux.Core) {
	c.Core.CopyFrom(src.(*erratic).Core)
	c.late = src.(*erratic).late
}

// tinyWithProcessFault extends tiny by pauses, client crashes and nodes that ignore their input.
func tinyWithProcessFault() *cluster.Params {
	p := tiny()
	p.Nodes = 2
	p.Net.Conns = 4
	p.Nemesis = cluster.NemesisParams{
		Budget: 1,
		Every:  cluster.Window{Min: clock.Millisecond, Max: 3 * clock.Millisecond},
		Pause:  cluster.Window{Min: 2 * clock.Millisecond, Max: 9 * clock.Millisecond},
	}
	p.Rates[fault.PauseNode] = 1
	p.Rates[fault.PauseClient] = 1
	p.Rates[fault.ClientCrash] = 1
	p.Server.Election = cluster.Window{Min: clock.Millisecond, Max: clock.Millisecond}
	p.Rates[fault.IgnoreInput] = 1
	return p
}

// decisions lists the evaluations of one step. They show what the checks know even while nothing fails.
func decisions(before, after invariant.Score) (all []string) {
	for i, r := range rule.Contract {
		if n := after.Evaluations[i] - before.Evaluations[i]; n > 0 {
			all = append(all, fmt.Sprint(r.ID, " ", n))
		}
	}
	return all
}

// compareRevisits takes random paths, and returns how often they came to a state that another had reached.
func compareRevisits(t *testing.T, a *adapter.Adapter, p *cluster.Params, paths int) (revisits int) {
	next := cluster.New(a)
	successors := func(c *cluster.Cluster) (all []string) {
		var o choice.Odometer
		for o.Next() && len(all) < 100 { // one step may forge thousands of replies
			next.CopyFrom(c)
			next.SetSource(&o)
			next.Step()
			if f := next.Failure(); f != nil {
				all = append(all, f.Property)
			} else {
				all = append(all, fmt.Sprint(xxhash.Sum64(next.AppendState(nil)), decisions(c.Score(), next.Score())))
			}
		}
		return all
	}

	type visit struct {
		successors  []string
		seed, trace uint64
	}
	seen := map[string]visit{}
	c := cluster.New(a)
	for seed := range uint64(paths) {
		var src choice.Seeded
		src.Reset(seed)
		for c.Reset(p, &src); c.Step() && c.Failure() == nil && c.Steps() < 200; {
			key := string(c.AppendState(nil))
			if first, ok := seen[key]; !ok {
				seen[key] = visit{successors(c), seed, c.Hash()}
			} else if first.trace != c.Hash() {
				revisits++
				require.Equal(t, first.successors, successors(c), "seeds %d and %d", first.seed, seed)
			}
		}
	}
	return revisits
}
