package sim

import (
	"reflect"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/checker/invariant"
)

func TestChecksText(t *testing.T) {
	var c Checks
	for text, want := range map[string]string{
		"orphan,invariants":          "invariants",
		"lane,match,linearizability": "linearizability,match,lane",
	} {
		require.NoError(t, c.UnmarshalText([]byte(text)))
		require.Equal(t, want, c.String())
	}
	for _, text := range []string{"", "match,", "all"} {
		require.Error(t, c.UnmarshalText([]byte(text)))
	}

	require.NoError(t, c.UnmarshalText([]byte("invariants,linearizability")))
	require.Zero(t, c)
	require.Equal(t, invariant.Every, c.Invariants())
	require.False(t, CheckInvariants.Has(CheckLinearizability))
}

func TestSettingsCoverSpec(t *testing.T) {
	want := Spec{Scenario: "calm", Client: "./my/client", Checks: CheckInvariants,
		Nodes: 5, Clients: 2, Keys: 3, Faults: "drop=0.2", Known: "cancel", Calls: 2, FaultBudget: NoFaults}
	require.Len(t, want.Settings(), reflect.TypeFor[Spec]().NumField())
	require.Equal(t, "calm, client ./my/client, checks invariants, nodes 5, clients 2, keys 3, faults drop=0.2, "+
		"calls 2, fault-budget 0", want.Label())

	var got Spec
	for _, s := range want.Settings() {
		require.NoError(t, got.Set(s.Name, s.Value))
	}
	require.Equal(t, want, got)

	require.Error(t, got.Set("client", "\x1b[31m"))
	require.NoError(t, got.Set("client", CoreClient))
	require.Empty(t, got.Client, "equal Specs must compare equal")
}
