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

func TestRejectionsFloorHoldsForEveryClient(t *testing.T) {
	require.EqualValues(t, 100, RejectionsFloor(spec.Spec{Scenario: spec.Mix}, 1040))
	require.EqualValues(t, 1, RejectionsFloor(spec.Spec{Scenario: "grants-lost", Driver: "./run"}, 50))
	require.Zero(t, RejectionsFloor(spec.Spec{Scenario: spec.Mix}, 49))
	require.Zero(t, RejectionsFloor(spec.Spec{Scenario: "denial-too-early"}, 1000))
	require.Zero(t, RejectionsFloor(spec.Spec{Scenario: spec.Mix, Callers: 1}, 1000))
	require.Zero(t, RejectionsFloor(spec.Spec{Scenario: spec.Mix, Checks: spec.CheckInvariants}, 1000))
}
