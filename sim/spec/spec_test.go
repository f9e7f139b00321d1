package spec

import (
	"reflect"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/model/rule"
	"ticketing/sim/adapter"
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
	require.Equal(t, rule.Every, c.Invariants())
	require.False(t, CheckInvariants.Has(CheckLinearizability))
}

func TestSettingsCoverSpec(t *testing.T) {
	want := Spec{Scenario: "calm", Client: "./my/client", Checks: CheckInvariants,
		Nodes: 5, Clients: 2, Keys: 3, Callers: 6, Ops: 70, Faults: "drop=0.2", Options: "Grace=3s",
		Latency: "1ms..2ms", Lease: "30s", Hold: "0s", Calls: 2, FaultBudget: NoFaults}
	require.Len(t, want.Settings(), reflect.TypeFor[Spec]().NumField()-1, "a Spec has a client or a driver")
	require.Equal(t, "calm, client ./my/client, checks invariants, nodes 5, clients 2, keys 3, callers 6, "+
		"ops 70, faults drop=0.2, options Grace=3s, latency 1ms..2ms, lease 30s, hold 0s, calls 2, fault-budget 0",
		want.Label())

	var got Spec
	for _, s := range want.Settings() {
		require.NoError(t, got.Set(s.Name, s.Value))
	}
	require.Equal(t, want, got)

	require.Error(t, got.Set("client", "\x1b[31m"))
	require.NoError(t, got.Set("client", Core))
	require.Empty(t, got.Client, "equal Specs must compare equal")
	require.NoError(t, got.Set("driver", "node driver.js"))
	require.Contains(t, got.Settings(), Setting{"driver", "node driver.js"})
	require.Error(t, got.Set("client", "full"))
}

func TestParseKnown(t *testing.T) {
	k, err := ParseKnown("# comment\nmoved:reply-read # why\r\ncancel,cancel\n")
	require.NoError(t, err)
	require.Equal(t, Known("cancel,moved:reply-read"), k)
	require.True(t, k.Accepts("cancel:a:b"))
	require.False(t, k.Accepts("moved"))
	require.False(t, k.Accepts("moved:reply-read.moved:b"))

	k, err = ParseKnown("quiescence=2.5% quiescence cancel=1% cancel:a=100.0% moved")
	require.NoError(t, err)
	for id, want := range map[string]Percentage{
		"quiescence": 25, "cancel:b": 10, "cancel:a": 1000, "moved": 0, "busy": 0,
	} {
		share, stated := k.Percentage(id)
		require.Equal(t, want, share, id)
		require.Equal(t, want > 0, stated, id)
	}

	for _, text := range []string{
		"cancel=5", "cancel=-1%", "cancel=150%", "cancel:", "cancel:\x1b", adapter.PropertyDeterminism,
	} {
		_, err := ParseKnown(text)
		require.Error(t, err, text)
	}
}

func TestKnownMayNameACustomCheck(t *testing.T) {
	k, err := ParseKnown("cancel:a=1% lost-update:ledger=2.5%")
	require.NoError(t, err)
	require.True(t, k.Accepts("lost-update:ledger"))
	require.EqualError(t, k.CheckBuiltIn(), `"lost-update" is not a built-in rule`)
	require.NoError(t, Known("cancel:a=1%,hang").CheckBuiltIn())
}

func TestInvalidSpecs(t *testing.T) {
	for _, s := range []Spec{
		{Nodes: 6}, {Clients: 5}, {Keys: -1}, {Nodes: 1, Faults: "leader-change"}, {Faults: "drop,"}, {Faults: "lea"},
		{Faults: "drop=1.1"}, {Faults: "drop=0.00001"}, {Faults: "drop="}, {Faults: "drop,drop=0"}, {Faults: "others"},
	} {
		_, err := s.Canonical()
		require.Error(t, err, "%+v", s)
	}
}

func TestCanonicalFaults(t *testing.T) {
	s, err := Spec{Faults: "others=0,crash=1.0,drop=.20,reorder,stall=0.0"}.Canonical()
	require.NoError(t, err)
	require.Equal(t, "reordered-reply,drop=0.2,stall=0,crash=1,others=0", s.Faults)
}

func TestMostSpecificPercentageWins(t *testing.T) {
	share, _ := KnownOf("cancel=50%", "cancel:a:b=0.1%", "cancel:a:b=2%").Percentage("cancel:a:b")
	require.Equal(t, "2.0%", share.String())
}
