package coverage

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/model/probe"
	"ticketing/sim/internal/scenario"
	"ticketing/sim/spec"
)

func TestFloorsNameProbesAndScenarios(t *testing.T) {
	probes := new(probe.Counts).Take()
	for name, floor := range rare {
		require.Contains(t, probes, name)
		_, ok := scenario.Find(floor.scenario)
		require.True(t, ok || floor.scenario == spec.Mix, "scenario of probe %s", name)
	}
}

func TestFloorHoldsOnlyWhereItWasMeasured(t *testing.T) {
	mix := spec.Spec{Scenario: spec.Mix}
	require.EqualValues(t, 10_000, Floor(mix, "server.drop-reply"))
	require.Zero(t, Floor(spec.Spec{Scenario: "calm"}, "server.drop-reply"))
	require.Zero(t, Floor(spec.Spec{Scenario: spec.Mix, Faults: "drop=0"}, "server.drop-reply"))
	require.Zero(t, Floor(spec.Spec{Scenario: spec.Mix, Client: "full"}, "server.drop-reply"))
	require.Zero(t, Floor(mix, "moved/self"))
	require.EqualValues(t, 10_000, Floor(spec.Spec{Scenario: "byzantine"}, "moved/self"))
}
