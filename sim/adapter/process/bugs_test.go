package process_test

import (
	"errors"
	"os/exec"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/model/rule"
	"ticketing/sim"
	"ticketing/sim/adapter/process"
	"ticketing/sim/adapter/process/internal/child"
	"ticketing/sim/simtest/long"
	"ticketing/sim/spec"
)

var findPython = sync.OnceValues(exec.Command("python3", "-c", "import sys; print(sys.executable)").Output)

// runnerWithBug returns a runner of testdata/driver.py, or skips the test.
func runnerWithBug(t *testing.T, bug string) *sim.Runner {
	python, err := findPython()
	if err != nil {
		t.Skip("needs Python:", err)
	}
	a, err := process.Open(t.Context(), strings.TrimSpace(string(python))+" -S testdata/driver.py "+bug)
	if errors.Is(err, child.ErrUnsupported) || errors.Is(err, child.ErrNoCompiler) {
		t.Skip(err)
	}
	require.NoError(t, err)
	runner := sim.NewRunner(a)
	t.Cleanup(func() { runner.Close() })
	return runner
}

// Each of these bugs shows only under a fault of the operating system, or only in what a driver says about a grant.
func TestFindsTheBugsOfADriver(t *testing.T) {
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
			runner := runnerWithBug(t, bug)
			seeds := uint64(24)
			if want == "" {
				seeds = long.N(4, seeds) // A correct driver runs all its seeds, and a faulty one stops early.
			}
			var result sim.Result
			for seed := uint64(0); seed < seeds && result.Property == ""; seed++ {
				var err error
				result, err = runner.Run(seed, config)
				require.NoError(t, err)
			}
			require.Equal(t, want, result.Property, result.Evidence)
		})
	}
}

func TestFindsListenerThatOutlivesItsCall(t *testing.T) {
	config := sim.Config{FailFast: true, Spec: sim.Spec{
		Scenario: "calm", Nodes: 1, Clients: 1, Callers: 3, Keys: 1, Ops: 16, Faults: "caller.late-cancel=1,others=0",
	}}
	require.NoError(t, config.Checks.UnmarshalText([]byte("justified-close")))
	for bug, want := range map[string]string{"none": "", "keeps-listener": "justified-close"} {
		result, err := runnerWithBug(t, bug+" cancel").Run(0, config)
		require.NoError(t, err)
		require.Equal(t, want, result.Property, result.Evidence)
	}
}

// The test driver reads on a thread of its own, which sees a reply while the sender is preempted.
func TestThreadedDriverExercisesRegisterFirst(t *testing.T) {
	result, err := runnerWithBug(t, "none").Run(0, sim.Config{Spec: sim.Spec{
		Scenario: "calm", Nodes: 1, Clients: 1, Callers: 1, Ops: 8, Faults: "client.preemption=1",
	}})
	require.NoError(t, err)
	require.NotZero(t, result.Score.Exercised&rule.SetOf("register-first"))
}

func TestFindsSocketsThatAreLeftBehind(t *testing.T) {
	// Each lock is left to its lease, so the run lasts long enough.
	config := sim.Config{FailFast: true, Spec: sim.Spec{
		Scenario: "calm", Nodes: 1, Clients: 1, Callers: 1, Keys: 1, Ops: 64, Faults: "caller.forget=1,others=0",
	}}
	require.NoError(t, config.Checks.UnmarshalText([]byte("linearizability")))
	for bug, want := range map[string]string{"none": "", "keeps-sockets": "leak"} {
		result, err := runnerWithBug(t, bug).Run(0, config)
		require.NoError(t, err)
		require.Equal(t, want, result.Property, result.Evidence)
	}
}

func TestHalfCloseIsExplained(t *testing.T) {
	config := sim.Config{FailFast: true, Spec: sim.Spec{Nodes: 1, Clients: 1, Callers: 1, Ops: 2, Faults: "others=0"}}
	result, err := runnerWithBug(t, "half-closes").Run(0, config)
	require.NoError(t, err)
	require.Contains(t, result.Evidence,
		"client 0 half-closes connection 1, which counts as a close (see Limits in sim/drivers/README.md)")
}
