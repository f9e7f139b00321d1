package wasm_test

import (
	"cmp"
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

	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/adapter/wasm"
	"ticketing/sim/simtest/long"
)

var (
	seeds      = flag.Int("seeds", 0, "make TestDeterminism run every guest with this many seeds")
	hashesFile = flag.String("hashes", "", "make TestDeterminism run once and write the hashes to this file")
)

// A seed gives the same run twice, in another order, and in a new process.
func TestDeterminism(t *testing.T) {
	n := cmp.Or(*seeds, long.N(2, 8))
	for _, pkg := range []string{wasm.Full, "ticketing/sim/example"} {
		t.Run(path.Base(pkg), func(t *testing.T) {
			if pkg == wasm.Full && *seeds == 0 {
				long.Only(t) // with TLS, it takes longer to compile than all other guests together
			}
			testDeterminism(t, pkg, n)
		})
	}
}

func testDeterminism(t *testing.T, pkg string, seeds int) {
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
	for seed := range seeds {
		hashes = append(hashes, run(seed))
	}
	if *hashesFile != "" {
		require.NoError(t, os.WriteFile(*hashesFile, []byte(strings.Join(hashes, "")), 0o600))
		return
	}

	for seed, want := range slices.Backward(hashes) {
		require.Equal(t, want, run(seed))
	}
	require.Equal(t, strings.Join(hashes, ""), hashesOfNewProcess(t, seeds))
}

// The fault reaches a client that the guest's main package imports, and can be turned off.
func TestSwitchFault(t *testing.T) {
	a, err := wasm.Build(t.Context(), "ticketing/sim/example")
	require.NoError(t, err)
	runner := sim.NewRunner(a)
	defer runner.Close()
	faults := func(list string) (text string) {
		spec := sim.Spec{Scenario: "calm", Faults: list + ",others=0", Ops: 8}
		result, err := runner.Run(1, sim.Config{Spec: spec, Event: func(e *trace.Event) {
			if e.Kind == trace.FaultInjected {
				text += e.String() + "\n"
			}
		}})
		require.NoError(t, err)
		require.Equal(t, sim.Pass, result.Verdict, result.Evidence)
		return text
	}

	require.Regexp(t, `a goroutine is preempted before locks\.\S+ in locks\.`, faults("client.switch=1"))
	require.Empty(t, faults("client.switch=0"))
}

func hashesOfNewProcess(t *testing.T, seeds int) string {
	self, err := os.Executable()
	require.NoError(t, err)
	file := filepath.Join(t.TempDir(), "hashes")
	cmd := exec.Command(self, "-test.run", t.Name(), "-seeds", fmt.Sprint(seeds), "-hashes", file)
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)

	hashes, err := os.ReadFile(file)
	require.NoError(t, err)
	return string(hashes)
}
