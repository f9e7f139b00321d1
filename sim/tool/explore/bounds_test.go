package explore

import (
	"testing"

	"ticketing/sim"
	"ticketing/sim/spec"

	"github.com/stretchr/testify/require"
)

func TestBoundsResizeEveryScope(t *testing.T) {
	for _, name := range Scopes() {
		want, err := SizeOf(sim.Spec{Scenario: name})
		require.NoError(t, err)
		want.Clients, want.Calls = 3, 4
		for i := range want.Faults {
			want.Faults[i].Max = 5
		}
		got, err := SizeOf(sim.Spec{Scenario: name, Clients: 3, Calls: 4, FaultBudget: 5})
		require.NoError(t, err)
		require.Equal(t, want, got, name)
	}
}

func TestStatesGrowWithFaultBudget(t *testing.T) {
	for _, name := range []string{"replies", "deadlines", "redirect"} {
		states := func(budget int) uint64 {
			r, err := Run(nil, sim.Spec{Scenario: name, Calls: 1, FaultBudget: budget}, Options{})
			require.NoError(t, err)
			require.Nil(t, r.Violation)
			return r.States
		}
		require.Less(t, states(spec.NoFaults), states(1), name)
	}
}

func TestInvalidBounds(t *testing.T) {
	for _, s := range []sim.Spec{
		{Nodes: 3}, {Clients: 5}, {Calls: -1}, {Calls: 5}, {FaultBudget: -2}, {FaultBudget: 9},
	} {
		s.Scenario = "redirect"
		_, err := Run(nil, s, Options{})
		require.Error(t, err, s)
	}
}
