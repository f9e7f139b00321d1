package seeds_test

import (
	_ "embed"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/wasm"
	"ticketing/sim/report"
	"ticketing/sim/sweep"
)

//go:embed seeds.txt
var list string

func TestSeeds(t *testing.T) {
	for line := range strings.Lines(list) {
		command, comment, _ := strings.Cut(line, "#")
		if args := strings.Fields(command); len(args) > 0 {
			t.Run(args[0], func(t *testing.T) {
				require.NotEmpty(t, strings.TrimSpace(comment), "a regression must say what it showed")
				seed, err := sweep.ParseNumber(args[0])
				require.NoError(t, err)
				requirePass(t, seed, parseSpec(t, args[1:]))
			})
		}
	}
}

func parseSpec(t *testing.T, flags []string) (spec sim.Spec) {
	for flag := range slices.Chunk(flags, 2) {
		name, ok := strings.CutPrefix(flag[0], "--")
		require.True(t, ok && len(flag) == 2, "got %q, want --NAME VALUE", flag)
		require.NoError(t, spec.Set(name, flag[1]), flag[0])
	}
	return spec
}

func requirePass(t *testing.T, seed uint64, spec sim.Spec) {
	var client *adapter.Adapter
	if name := spec.Client; name != "" {
		if strings.HasPrefix(name, "./") {
			name = "../" + name // Paths in the list start at the root of the module.
		}
		var err error
		client, err = wasm.Build(t.Context(), name)
		require.NoError(t, err)
	}
	runner := sim.NewRunner(client)
	defer runner.Close()

	res, err := runner.Run(seed, sim.Config{Spec: spec})
	require.NoError(t, err)
	if sweep.Fails(&res) {
		t.Errorf("seed %d%s: %s%s",
			seed, report.AtCommit(report.Commit()), report.Describe(&res), report.SeedCommand(seed, spec))
	}
}
