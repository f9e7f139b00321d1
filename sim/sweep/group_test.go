package sweep

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/sim"
)

func TestGroup(t *testing.T) {
	example := func(property, rule string) sim.Result {
		return sim.Result{Verdict: sim.Violation, Property: property, Rule: rule}
	}
	groups := Group([]Finding{
		{Signature: "consequence", Runs: 90, Example: example("committed", "")},
		{Signature: "cause", Runs: 50, Example: example("ends-sent", "ends-sent"), Reason: "sent",
			Broken: map[string]uint64{"committed": 30, "busy": 2}},
		{Signature: "other bug", Runs: 9, Example: example("busy", "busy")},
		{Signature: "same reason", Runs: 8, Example: example("cancel", "cancel"), Reason: "sent"},
		{Signature: "same rule", Runs: 4, Example: example(sim.Divergence, "ends-sent")},
		{Signature: "divergence", Runs: 6, Example: example(sim.Divergence, "pacing")},
		{Signature: "other divergence", Runs: 5, Example: example(sim.Divergence, "proven")},
		{Signature: "past", Runs: 99, Example: example(sim.Divergence, "busy"), State: Fixed},
	})

	got := make([][]string, len(groups))
	for i, g := range groups {
		for _, f := range g.Symptoms() {
			got[i] = append(got[i], f.Signature)
		}
	}
	require.Equal(t, [][]string{
		{"cause", "same reason", "same rule", "consequence"},
		{"other bug"},
		{"divergence", "other divergence"},
		{"past"},
	}, got)
}
