package seeds_test

import (
	"fmt"
	"log"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/seeds"
	"ticketing/sim"
)

func TestCorpus(t *testing.T) {
	require.NotEmpty(t, seeds.Names())
	runner := sim.NewRunner()
	for _, name := range seeds.Names() {
		t.Run(name, func(t *testing.T) {
			file, err := seeds.Load(name)
			require.NoError(t, err)
			require.NotEmpty(t, file.Comment, "a regression must say what it shows")

			_, res, err := file.Replay(runner, sim.Config{})
			require.NoError(t, err, "the run has diverged, so it no longer tests what its comment says")
			require.True(t, file.Expects(res), "got %s: %q", res.Signature(), res.Evidence)
		})
	}
}

func Example() {
	file, err := seeds.Load("calm.replay")
	if err != nil {
		log.Fatal(err)
	}
	_, res, err := file.Replay(sim.NewRunner(), sim.Config{})
	if err != nil {
		log.Fatal(err)
	}

	fmt.Print(file.Comment)
	fmt.Println(res.Verdict)
	// Output:
	// A run without faults: callers wait in queues and leases expire.
	// pass
}
