package explore

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/sim"
)

func TestBoundsResizeEveryScope(t *testing.T) {
	for _, name := range Scopes() {
		want, err := SizeOf(name, Bounds{})
		require.NoError(t, err)
		want.Clients, want.Calls = 3, 4
		for i := range want.Faults {
			want.Faults[i].Max = 5
		}
		got, err := SizeOf(name, Bounds{Clients: 3, Calls: 4, FaultBudget: 5})
		require.NoError(t, err)
		require.Equal(t, want, got, name)
	}
}

func TestStatesGrowWithFaultBudget(t *testing.T) {
	for _, name := range []string{"replies", "deadlines", "redirect"} {
		states := func(budget int) uint64 {
			r, err := Run(name, Options{Core: newDemux, Bounds: Bounds{Calls: 1, FaultBudget: budget}})
			require.NoError(t, err)
			require.Nil(t, r.Violation)
			return r.States
		}
		require.Less(t, states(sim.NoFaults), states(1), name)
	}
}

func TestInvalidBounds(t *testing.T) {
	for _, b := range []Bounds{{Clients: 5}, {Calls: -1}, {Calls: 5}, {FaultBudget: -2}, {FaultBudget: 9}} {
		_, err := Run("redirect", Options{Core: newDemux, Bounds: b})
		require.Error(t, err, b)
	}
}
