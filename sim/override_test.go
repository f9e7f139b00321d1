package sim_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/core"
	"ticketing/sim/simtest/long"
	"ticketing/sim/summary"
)

// faultsOf runs some seeds, which must pass, and counts their faults by name.
func faultsOf(t *testing.T, seeds uint64, c sim.Config) map[string]uint64 {
	t.Helper()
	r := sim.NewRunner(nil)
	faults := map[string]uint64{}
	for seed := range seeds {
		res, err := r.Run(seed, c)
		require.NoError(t, err)
		require.False(t, res.Fails(), "seed %d of %s: %s", seed, res.Label(), res.ID())
		summary.AddCounts(faults, res.Summary.Faults)
	}
	return faults
}

func TestNamedFaultsOccur(t *testing.T) {
	seeds, least := long.N[uint64](8, 40), long.N[uint64](0, 10)
	for g := range fault.Groups {
		name := g.String()
		s := sim.Spec{Scenario: "calm", Faults: name + "=0.5,others=0", Ops: long.N(40, 0)}
		on := faultsOf(t, seeds, sim.Config{Spec: s})
		require.Greater(t, on[name], least, name)
	}
}

// injectedBy runs seeds, which must pass, until stop returns true for the faults that their traces have named.
func injectedBy(t *testing.T, a *adapter.Adapter, s sim.Spec, seeds uint64, stop func(*fault.Set) bool) fault.Set {
	t.Helper()
	var all fault.Set
	r := sim.NewRunner(a)
	for seed := uint64(0); seed < seeds && !stop(&all); seed++ {
		res, err := r.Run(seed, sim.Config{Spec: s, Event: func(e *trace.Event) { all[e.Fault] = true }})
		require.NoError(t, err)
		require.False(t, res.Fails(), "seed %d of %s: %s", seed, res.Label(), res.ID())
	}
	all[fault.None] = false
	return all
}

// Naming one fault injects it under that name, and nothing else but what it comes after.
func TestEachFaultCanBeInjectedAlone(t *testing.T) {
	for f := range fault.All {
		row, client := f.Row(), core.Default
		s := sim.Spec{Scenario: "calm", Faults: f.String() + "=0.5,others=0", Ops: 40}
		switch {
		case row.Needs == fault.Process, row.Needs == fault.WallClock:
			continue // TestFindsTheBugsOfADriver needs these
		case row.Needs == fault.Guest, row.Needs == fault.Contexts, row.Needs == fault.Preemptible,
			row.Needs == fault.TLS:
			client = guestAdapter()
		case row.Needs == fault.Wire04:
			client = adapter04("")
		case row.Breaks != "":
			s.Scenario = strings.TrimPrefix(f.String(), "assumption.")
			s.Faults = f.String() + "=0.5"
		}

		var wanted fault.Set
		for _, g := range append([]fault.Fault{f}, f.Variants()...) {
			wanted[g] = true
		}
		found := func(got *fault.Set) bool {
			return got[f] || slices.ContainsFunc(f.Variants(), func(v fault.Fault) bool { return got[v] })
		}
		got := injectedBy(t, client, s, 1000, found)
		assert.True(t, found(&got), "%v is never injected", f)

		for other := range fault.All {
			expected := wanted[other] || other == row.After || row.Breaks != ""
			assert.False(t, got[other] && !expected, "%v also injects %v", f, other)
		}
	}
}

func TestFaultsTurnOff(t *testing.T) {
	never := func(*fault.Set) bool { return false }
	for g := range fault.Groups {
		s := sim.Spec{Faults: g.String() + "=0", Ops: long.N(40, 0)}
		got := injectedBy(t, nil, s, long.N[uint64](8, 64), never)
		for f := range fault.All {
			require.False(t, got[f] && f.In(g), "%s injects %v", s.Faults, f)
		}
	}

	s := sim.Spec{Scenario: "byzantine", Faults: "byzantine=0.5,byzantine.repeat=0,drop=0,net.reset=0.1", Ops: 40}
	got := injectedBy(t, nil, s, 40, never)
	require.True(t, got[fault.ByzantineDrop] && !got[fault.ByzantineRepeat], "one variant is off")
	require.True(t, got[fault.Reset] && !got[fault.DropReply], "the rate of a fault replaces that of its group")
}

func TestOthersOffLeavesNoFault(t *testing.T) {
	effects := []trace.Kind{
		trace.FaultInjected, trace.ReplyForged, trace.NodeCrashed, trace.NodeSteppedDown,
		trace.ClientCrashed, trace.ProcessPaused, trace.ClockJumped, trace.CancelCalled,
	}
	r := sim.NewRunner(nil)
	for seed := range long.N[uint64](40, 500) {
		res, err := r.Run(seed, sim.Config{Spec: sim.Spec{Faults: "others=0"}, Event: func(e *trace.Event) {
			if e.Fault != fault.None || slices.Contains(effects, e.Kind) {
				t.Fatalf("seed %d: %v", seed, e)
			}
		}})
		require.NoError(t, err)
		require.Equal(t, sim.Pass, res.Verdict, "seed %d", seed)
		require.Zero(t, res.Injected, "seed %d", seed)
	}
}

func TestOpsFixesTheLength(t *testing.T) {
	r := sim.NewRunner(nil)
	for seed := range uint64(10) {
		res, err := r.Run(seed, sim.Config{Spec: sim.Spec{Scenario: "swarm", Ops: 3000, Callers: 8}})
		require.NoError(t, err)
		require.Equal(t, sim.Pass, res.Verdict)
		require.InDelta(t, 3000, res.Ops, 300, "the releases of orphans and the recovery phase come on top")
	}
}

func TestExtremeOverridesPass(t *testing.T) {
	for scenario := range sim.Scenarios {
		for _, s := range []sim.Spec{
			{Nodes: 1, Clients: 1, Callers: 1, Keys: 1, Ops: 1},
			{Nodes: 5, Clients: 4, Callers: 1000, Keys: 1000, Ops: 100},
		} {
			s.Scenario = scenario
			faultsOf(t, long.N[uint64](1, 3), sim.Config{Spec: s, Start: func(h *trace.Header) {
				require.Equal(t, []int{s.Nodes, s.Clients}, []int{h.Nodes, h.Clients})
				require.Contains(t, [][]int{{s.Callers, s.Keys}, {s.Callers + 3, s.Keys + s.Clients}},
					[]int{h.Callers, len(h.Keys)}, "the recovery phase has callers and keys of its own")
			}})
		}
		for g := range fault.Groups {
			name := g.String()
			s := sim.Spec{Scenario: scenario, Faults: name + "=1", Ops: long.N(16, 0)}
			faultsOf(t, long.N[uint64](1, 2), sim.Config{Spec: s})
		}
	}
}
