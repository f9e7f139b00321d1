package sim_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/summary"
	"ticketing/sim/sweep"
)

// faultsOf runs some seeds, which must pass, and counts their faults by name.
func faultsOf(t *testing.T, seeds uint64, c sim.Config) map[string]uint64 {
	t.Helper()
	r := sim.NewRunner(nil)
	faults := map[string]uint64{}
	for seed := range seeds {
		res, err := r.Run(seed, c)
		require.NoError(t, err)
		require.False(t, sweep.Fails(&res), "seed %d of %s: %s", seed, res.Label(), res.Signature())
		counts, _ := res.Summary.Counts(summary.Faults)
		for _, count := range counts {
			faults[count.Name] += count.N
		}
	}
	return faults
}

func TestNamedFaultsOccur(t *testing.T) {
	const seeds = 40
	none := faultsOf(t, seeds, sim.Config{Spec: sim.Spec{Scenario: "calm", Faults: "others=0"}})
	require.Len(t, none, fault.NumGroups)
	for g := range fault.Group(fault.NumGroups) {
		name := g.String()
		on := faultsOf(t, seeds, sim.Config{Spec: sim.Spec{Scenario: "calm", Faults: name + "=0.5,others=0"}})
		require.Greater(t, on[name], none[name]+seeds/4, name)
	}
}

func TestFaultsTurnOff(t *testing.T) {
	for name, list := range map[string]string{
		"drop":            "drop=0,byzantine=0",
		"leader-change":   "leader-change=0,crash=0,pause=0",
		"partition":       "partition=0",
		"failed-write":    "others=0",
		"stall":           "stall=0",
		"crash":           "crash=0",
		"pause":           "pause=0",
		"clock-jump":      "clock-jump=0",
		"byzantine-fault": "byzantine=0",
		"cancellation":    "cancel=0",
	} {
		require.Zero(t, faultsOf(t, 64, sim.Config{Spec: sim.Spec{Scenario: "swarm", Faults: list}})[name], list)
	}
}

func TestExtremeOverridesPass(t *testing.T) {
	for scenario := range sim.Scenarios {
		for _, s := range []sim.Spec{{Nodes: 1, Clients: 1, Keys: 1}, {Nodes: 5, Clients: 4, Keys: 1000}} {
			s.Scenario = scenario
			faultsOf(t, 3, sim.Config{Spec: s, Start: func(h *trace.Header) {
				require.Equal(t, []int{s.Nodes, s.Clients}, []int{h.Nodes, h.Clients})
				require.Contains(t, []int{s.Keys, s.Keys + 1}, len(h.Keys), "the recovery phase has a key of its own")
			}})
		}
		for g := range fault.Group(fault.NumGroups) {
			name := g.String()
			faultsOf(t, 2, sim.Config{Spec: sim.Spec{Scenario: scenario, Faults: name + "=1"}})
		}
	}
}
