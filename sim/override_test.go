package sim_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/model/fault"
	"ticketing/sim"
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
		counts, _ := res.Summary.Counts(sim.Faults)
		for _, count := range counts {
			faults[count.Name] += count.N
		}
	}
	return faults
}

func TestNamedFaultsOccur(t *testing.T) {
	const seeds = 40
	none := faultsOf(t, seeds, sim.Config{Scenario: "calm", Faults: "others=0"})
	require.Len(t, none, fault.NumGroups)
	for g := range fault.Group(fault.NumGroups) {
		name := g.String()
		on := faultsOf(t, seeds, sim.Config{Scenario: "calm", Faults: name + "=0.5,others=0"})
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
		require.Zero(t, faultsOf(t, 64, sim.Config{Scenario: "swarm", Faults: list})[name], list)
	}
}

func TestExtremeOverridesPass(t *testing.T) {
	for _, scenario := range sim.Scenarios() {
		for _, c := range []sim.Config{{Nodes: 1, Clients: 1, Keys: 1}, {Nodes: 5, Clients: 4, Keys: 1000}} {
			c.Scenario = scenario
			c.Start = func(p sim.Params) {
				keys := len(p.Keys)
				if p.Recovery {
					keys--
				}
				require.Equal(t, []int{c.Nodes, c.Clients, c.Keys}, []int{p.Nodes, p.Clients, keys})
			}
			faultsOf(t, 3, c)
		}
		for g := range fault.Group(fault.NumGroups) {
			name := g.String()
			faultsOf(t, 2, sim.Config{Scenario: scenario, Faults: name + "=1"})
		}
	}
}

func TestInvalidOverrides(t *testing.T) {
	for _, c := range []sim.Config{
		{Nodes: 6}, {Clients: 5}, {Keys: -1}, {Nodes: 1, Faults: "leader-change"}, {Faults: "drop,"}, {Faults: "lea"},
		{Faults: "drop=1.1"}, {Faults: "drop=0.00001"}, {Faults: "drop="}, {Faults: "drop,drop=0"}, {Faults: "others"},
	} {
		_, err := sim.Run(0, c)
		require.Error(t, err, "%+v", c)
	}
}

func TestOverridesInSpec(t *testing.T) {
	spec := sim.NewRunner(nil).Spec(sim.Config{Faults: "others=0,crash=1.0,drop=.20,reorder,stall=0.0"})
	require.Equal(t, "reordered-reply,drop=0.2,stall=0,crash=1,others=0", spec.Faults)
	require.Zero(t, sim.Covered(spec, "server.drop-reply"), "the floors were measured without overrides")
}
