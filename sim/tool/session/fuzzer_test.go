package session

import (
	"io"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/sim"
	"ticketing/sim/tool/internal/worker"
	"ticketing/sim/tool/replay"
)

func TestFuzzedRunsOutlastALateFailure(t *testing.T) {
	late := &replay.File{Scenario: "calm", Verdict: sim.Violation, Step: 500_000, Seeded: true}
	z, err := (&investigation{session: New(nil)}).newFuzzer(late, &replay.Recording{File: late})
	require.NoError(t, err)
	z.simulate = func(s worker.Simulation) (worker.Outcome, error) {
		require.Greater(t, s.Config.StepsMax, late.Step)
		require.True(t, s.File.Seeded, "only a seed can reproduce a run of this length")
		return worker.Outcome{}, io.EOF
	}
	require.Equal(t, io.EOF, z.run())
}
