package wasm_test

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/wasm"
	"ticketing/sim/simtest/long"
	"ticketing/sim/simtest/seedtest"
)

var (
	seeds      = flag.Int("seeds", 0, "make TestDeterminism run every guest with this many seeds")
	hashesFile = flag.String("hashes", "", "make TestDeterminism run once and write the hashes to this file")
)

// guests holds the adapters that build has returned, because even a cached build is slow.
var guests = map[string]*adapter.Adapter{}

func build(t *testing.T, pkg string) *adapter.Adapter {
	if guests[pkg] == nil {
		built, err := wasm.Build(context.Background(), pkg)
		require.NoError(t, err)
		guests[pkg] = built
	}
	return guests[pkg]
}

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

func testDeterminism(t *testing.T, pkg string, n int) {
	var config sim.Config
	if *seeds == 0 && !long.On() {
		config.Ops = 32 // One long run would take most of the time.
	}
	runner := sim.NewRunner(build(t, pkg))
	defer runner.Close()
	run := func(seed int) string {
		result, err := runner.Run(uint64(seed), config)
		require.NoError(t, err)
		require.NotEqual(t, sim.Violation, result.Verdict, "seed %d: %v", seed, result.Evidence)
		return fmt.Sprintf("seed %d: %v\n", seed, result.Hash)
	}

	var hashes []string
	for seed := range n {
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

// The fault reaches a client that the guest's main package imports, and can be turned off.
func TestSwitchFault(t *testing.T) {
	runner := sim.NewRunner(build(t, "ticketing/sim/example"))
	defer runner.Close()
	faults := func(seed uint64, list string) (text string) {
		spec := sim.Spec{Scenario: "calm", Faults: list + ",others=0", Ops: 8}
		result, err := runner.Run(seed, sim.Config{Spec: spec, Event: func(e *trace.Event) {
			if e.Kind == trace.FaultInjected {
				text += e.String() + "\n"
			}
		}})
		require.NoError(t, err)
		require.Equal(t, sim.Pass, result.Verdict, result.Evidence)
		return text
	}

	inClient := regexp.MustCompile(`a goroutine is preempted before locks\.\S+ in locks\.`)
	seed := seedtest.Find(t, 200, "preempts a goroutine in package locks", func(seed uint64) bool {
		return inClient.MatchString(faults(seed, "client.switch=1"))
	})
	require.Empty(t, faults(seed, "client.switch=0"))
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
