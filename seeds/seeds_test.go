package seeds_test

import (
	"fmt"
	"log"
	"maps"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/seeds"
	"ticketing/sim"
	"ticketing/sim/adapter/core"
)

func TestCorpus(t *testing.T) {
	require.Equal(t, seeds.Names(), slices.Sorted(maps.Keys(situations)), "each file needs a situation")
	for _, name := range seeds.Names() {
		t.Run(name, func(t *testing.T) {
			file, err := seeds.Load(name)
			require.NoError(t, err)
			require.NotEmpty(t, file.Comment, "a regression must say what it shows")

			var r run
			runner := sim.NewRunner(core.New(r.newCore))
			_, res, err := file.Replay(runner, r.config())
			hits := runner.TakeProbes()
			require.NoError(t, err, "the run has diverged, so it no longer tests what its comment says")
			require.True(t, file.Expects(res), "got %s: %q", res.Signature(), res.Evidence)

			want := situations[name]
			for _, probe := range want.probes {
				require.Positive(t, hits[probe], "the run misses probe %s", probe)
			}
			require.True(t, want.shows == nil || want.shows(&r), "the run no longer shows what its comment says")
		})
	}
}

func Example() {
	file, err := seeds.Load("calm.replay")
	if err != nil {
		log.Fatal(err)
	}
	_, res, err := file.Replay(sim.NewRunner(nil), sim.Config{})
	if err != nil {
		log.Fatal(err)
	}

	fmt.Print(file.Comment)
	fmt.Println(res.Verdict)
	// Output:
	// A run without faults: callers wait in queues and leases expire.
	// pass
}
