package sweep

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/sim"
)

func TestGroup(t *testing.T) {
	example := func(property string) sim.Result {
		return sim.Result{Verdict: sim.Violation, Property: property}
	}
	groups := Group([]Finding{
		{Signature: "consequence", Runs: 90, Example: example("committed")},
		{Signature: "cause", Runs: 50, Example: example("ends-sent"), Reason: "sent",
			Broken: map[string]uint64{"committed": 30, "busy": 2}},
		{Signature: "other bug", Runs: 9, Example: example("busy")},
		{Signature: "same reason", Runs: 8, Example: example("cancel"), Reason: "sent"},
		{Signature: "past", Runs: 99, Example: example("busy"), State: Fixed},
	})

	got := make([][]string, len(groups))
	for i, g := range groups {
		for _, f := range g.Symptoms() {
			got[i] = append(got[i], f.Signature)
		}
	}
	require.Equal(t, [][]string{
		{"cause", "same reason", "consequence"},
		{"other bug"},
		{"past"},
	}, got)
}
