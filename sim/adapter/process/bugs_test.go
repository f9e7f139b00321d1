package process_test

import (
	"errors"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/sim"
	"ticketing/sim/adapter/process"
	"ticketing/sim/adapter/process/internal/child"
	"ticketing/sim/simtest/long"
	"ticketing/sim/spec"
)

// Each of these bugs shows only under a fault of the operating system, or only in what a driver says about a grant.
func TestFindsTheBugsOfADriver(t *testing.T) {
	python, err := exec.Command("python3", "-c", "import sys; print(sys.executable)").Output()
	if err != nil {
		t.Skip("needs Python:", err)
	}
	var checks spec.Checks
	require.NoError(t, checks.UnmarshalText([]byte("linearizability,register-first,terms")))
	config := sim.Config{FailFast: true, Spec: sim.Spec{
		Scenario: "calm", Nodes: 1, Clients: 1, Ops: 20, Checks: checks,
		Faults: "lost-connection=0.2,client.preemption=0.5,clock-jump=0.5",
	}}

	for bug, want := range map[string]string{
		"none":             "",
		"dies-of-reset":    "panic",
		"registers-late":   "register-first",
		"valid-from-reply": "terms",
		"wall-clock":       "terms",
	} {
		t.Run(bug, func(t *testing.T) {
			a, err := process.Open(t.Context(), strings.TrimSpace(string(python))+" -S testdata/driver.py "+bug)
			if errors.Is(err, child.ErrUnsupported) || errors.Is(err, child.ErrNoCompiler) {
				t.Skip(err)
			}
			require.NoError(t, err)
			runner := sim.NewRunner(a)
			defer runner.Close()

			seeds := uint64(24)
			if want == "" {
				seeds = long.N(4, seeds) // A correct driver runs all its seeds, and a faulty one stops early.
			}
			var result sim.Result
			for seed := uint64(0); seed < seeds && result.Property == ""; seed++ {
				result, err = runner.Run(seed, config)
				require.NoError(t, err)
			}
			require.Equal(t, want, result.Property, result.Evidence)
		})
	}
}
