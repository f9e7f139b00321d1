package wasm_test

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/sim"
	"ticketing/sim/adapter/wasm"
)

var (
	seeds      = flag.Int("seeds", 8, "number of seeds for each guest in TestDeterminism")
	hashesFile = flag.String("hashes", "", "make TestDeterminism run once and write the hashes to this file")
)

// A seed gives the same run twice, in another order, and in a new process.
func TestDeterminism(t *testing.T) {
	for _, pkg := range []string{wasm.Full, "ticketing/sim/example"} {
		t.Run(path.Base(pkg), func(t *testing.T) { testDeterminism(t, pkg) })
	}
}

func testDeterminism(t *testing.T, pkg string) {
	a, err := wasm.Build(t.Context(), pkg)
	require.NoError(t, err)
	runner := sim.NewRunner(a)
	defer runner.Close()
	run := func(seed int) string {
		result, err := runner.Run(uint64(seed), sim.Config{})
		require.NoError(t, err)
		require.NotEqual(t, sim.Violation, result.Verdict, "seed %d: %v", seed, result.Evidence)
		return fmt.Sprintf("seed %d: %v\n", seed, result.Hash)
	}

	var hashes []string
	for seed := range *seeds {
		hashes = append(hashes, run(seed))
	}
	if *hashesFile != "" {
		require.NoError(t, os.WriteFile(*hashesFile, []byte(strings.Join(hashes, "")), 0o600))
		return
	}

	for seed, want := range slices.Backward(hashes) {
		require.Equal(t, want, run(seed))
	}
	require.Equal(t, strings.Join(hashes, ""), hashesOfNewProcess(t))
}

func hashesOfNewProcess(t *testing.T) string {
	self, err := os.Executable()
	require.NoError(t, err)
	file := filepath.Join(t.TempDir(), "hashes")
	cmd := exec.Command(self, "-test.run", t.Name(), "-seeds", fmt.Sprint(*seeds), "-hashes", file)
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)

	hashes, err := os.ReadFile(file)
	require.NoError(t, err)
	return string(hashes)
}
