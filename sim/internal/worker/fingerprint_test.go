package worker

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/client/demux/demuxtest"
	"ticketing/sim"
	"ticketing/sim/adapter/core"
)

func TestFingerprintDependsOnTheCore(t *testing.T) {
	const seeds = 2
	build := NewRunner(core.Default).Fingerprint(seeds)
	require.Equal(t, build, fingerprint(sim.NewRunner(nil), seeds))
	faulty := core.New(demuxtest.New(demuxtest.BusyForTimedOut))
	require.NotEqual(t, build, fingerprint(sim.NewRunner(faulty), seeds))
}
