package scenario

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/model/fault"
	"ticketing/sim/adapter/core"
	"ticketing/sim/simtest/seedtest"
	"ticketing/sim/spec"
)

// Each scenario gets its share of the seeds, also among the every-nth seeds that a sweep runs twice.
func TestMixHasEveryScenario(t *testing.T) {
	for _, every := range []uint64{1, 16, 128} {
		runs := map[string]uint64{}
		for i := range uint64(6400) {
			runs[Mixed(i*every)]++
		}
		for _, s := range All {
			require.InDelta(t, 100*s.weight, runs[s.Name], 20, s.Name)
			require.Positive(t, s.weight, s.Name)
		}
	}
}

func TestFaultyServerNeedsItsFault(t *testing.T) {
	const name = "grants-lost"
	seed := seedtest.Find(t, 1000, "selects "+name, func(seed uint64) bool { return Mixed(seed) == name })
	for faults, want := range map[string]string{
		"":                                name,
		"drop":                            name,
		"assumption.lease-ends-early=0":   name,
		"assumption.grants-lost,others=0": name,
		"assumption.grants-lost=0":        "swarm",
		"drop,others=0":                   "swarm",
	} {
		require.Equal(t, want, ForSeed(spec.Spec{Faults: faults}, seed).Scenario, faults)
		err := CheckFaults(spec.Spec{Scenario: name, Faults: faults}, core.Default)
		require.Equal(t, want != name, err != nil, faults)

		// Other scenarios are unaffected, and every run of the mix can be repeated under its scenario's name.
		for seed := range uint64(200) {
			s := ForSeed(spec.Spec{Faults: faults}, seed)
			require.NoError(t, CheckFaults(s, core.Default))
			if selected, _ := Find(Mixed(seed)); selected.Breaks == fault.None {
				require.Equal(t, selected.Name, s.Scenario)
			}
		}
	}
}

func TestAlternativesHaveCorrectServers(t *testing.T) {
	require.Contains(t, Alternatives("grants-lost"), "orphans")
	require.NotContains(t, Alternatives("grants-lost"), "grants-lost")
	require.Empty(t, Alternatives(Scopes[0].Name))
	require.Empty(t, Alternatives(Outages[0].Name))
}
