package coverage

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/model/probe"
	"ticketing/sim/internal/scenario"
)

func TestFloorsNameProbesAndScenarios(t *testing.T) {
	probes := new(probe.Counts).Take()
	for name, floor := range rare {
		require.Contains(t, probes, name)
		_, ok := scenario.Find(floor.Scenario)
		require.True(t, ok || floor.Scenario == "", "scenario of probe %s", name)
	}
}
