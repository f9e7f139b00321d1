package session

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/sim"
	"ticketing/sim/tool/replay"
)

func TestFuzzedRunsOutlastALateFailure(t *testing.T) {
	late := &replay.File{Scenario: "calm", Verdict: sim.Violation, Step: 500_000, Seeded: true}
	x, err := New(nil).newSearch(late, &replay.Recording{File: late})
	require.NoError(t, err)
	_, c := x.fuzzedRun(1)
	require.Greater(t, c.StepsMax, late.Step)
	require.Nil(t, c.Source, "only a seed can reproduce a run of this length")
}
