package worker

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/client/demux/demuxtest"
	"ticketing/sim"
	"ticketing/sim/adapter/core"
)

func TestFingerprintDependsOnTheCore(t *testing.T) {
	build := NewRunner(core.Default).Fingerprint()
	require.Equal(t, build, fingerprint(sim.NewRunner(nil)))
	require.NotEqual(t, build, fingerprint(sim.NewRunner(core.New(demuxtest.New(demuxtest.BusyForTimedOut)))))
}
