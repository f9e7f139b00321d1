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
)

func TestCorpus(t *testing.T) {
	require.Equal(t, seeds.Names(), slices.Sorted(maps.Keys(situations)), "each file needs a situation")
	for _, name := range seeds.Names() {
		t.Run(name, func(t *testing.T) {
			file, err := seeds.Load(name)
			require.NoError(t, err)
			require.NotEmpty(t, file.Comment, "a regression must say what it shows")

			_, err = show(file, situations[name])
			if err != nil && *update {
				require.NoError(t, search(t, file, situations[name]).Save(name))
				return
			}
			require.NoError(t, err, "if the simulator now draws differently, run: go test ./seeds -update")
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
