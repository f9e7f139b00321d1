package sim_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/sim"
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
	for g := range fault.Group(fault.NumGroups) {
		name := g.String()
		s := sim.Spec{Scenario: "calm", Faults: name + "=0.5,others=0", Ops: long.N(40, 0)}
		on := faultsOf(t, seeds, sim.Config{Spec: s})
		require.Greater(t, on[name], least, name)
	}
}

func TestFaultsTurnOff(t *testing.T) {
	for name, list := range map[string]string{
		"reordered-reply": "reorder=0",
		"drop":            "drop=0,byzantine=0",
		"leader-change":   "leader-change=0",
		"lease-expiry":    "lease=0",
		"lost-connection": "lost=0",
		"partition":       "partition=0",
		"failed-write":    "failed-write=0",
		"stall":           "stall=0",
		"crash":           "crash=0",
		"pause":           "pause=0",
		"clock-jump":      "clock-jump=0",
		"byzantine-fault": "byzantine=0",
		"cancellation":    "cancel=0",
	} {
		s := sim.Spec{Faults: list, Ops: long.N(40, 0)}
		require.Zero(t, faultsOf(t, long.N[uint64](8, 64), sim.Config{Spec: s})[name], list)
	}
}

func TestOthersOffLeavesNoFault(t *testing.T) {
	faults := []trace.Kind{
		trace.FaultInjected, trace.ReplyForged, trace.NodeCrashed, trace.NodeSteppedDown,
		trace.ClientCrashed, trace.ProcessPaused, trace.ClockJumped, trace.CancelCalled,
	}
	r := sim.NewRunner(nil)
	for seed := range long.N[uint64](40, 500) {
		res, err := r.Run(seed, sim.Config{Spec: sim.Spec{Faults: "others=0"}, Event: func(e *trace.Event) {
			if slices.Contains(faults, e.Kind) {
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
		require.InDelta(t, 3000, res.Ops, 300, "the releases of orphans come on top")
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
				require.Equal(t, []int{s.Nodes, s.Clients, s.Callers}, []int{h.Nodes, h.Clients, h.Callers})
				require.Contains(t, []int{s.Keys, s.Keys + 1}, len(h.Keys), "the recovery phase has a key of its own")
			}})
		}
		for g := range fault.Group(fault.NumGroups) {
			name := g.String()
			s := sim.Spec{Scenario: scenario, Faults: name + "=1", Ops: long.N(16, 0)}
			faultsOf(t, long.N[uint64](1, 2), sim.Config{Spec: s})
		}
	}
}
