package process_test

import (
	"context"
	"os/exec"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/model/rule"
	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/host"
	"ticketing/sim/adapter/process"
	"ticketing/sim/adapter/process/drivertest"
	"ticketing/sim/simtest/long"
	"ticketing/sim/simtest/seedtest"
	"ticketing/sim/spec"
	"ticketing/sim/tool/session"
)

var findPython = sync.OnceValues(exec.Command("python3", "-c", "import sys; print(sys.executable)").Output)

// drivers holds an adapter for each command line. All bugs share it, because Open hashes the whole interpreter.
var drivers = map[string]*adapter.Adapter{}

// runnerWithBug returns a runner of testdata/driver.py, or skips the test. Traits may follow the bug's name. The bug
// applies to all runs until the next call.
func runnerWithBug(t *testing.T, bug string) *sim.Runner {
	bug, traits, _ := strings.Cut(bug, " ")
	return runnerOf(t, "driver.py "+traits, bug)
}

// runnerOf is like runnerWithBug, for any script in testdata. Arguments may follow the script's name.
func runnerOf(t *testing.T, script, bug string) *sim.Runner {
	drivertest.Need(t)
	python, err := findPython()
	if err != nil {
		t.Skip("needs Python:", err)
	}
	t.Setenv("DRIVER_BUG", bug)
	if drivers[script] == nil {
		command := strings.TrimSpace(string(python)) + " -S testdata/" + script
		drivers[script], err = process.Open(context.Background(), command)
	}
	require.NoError(t, err)
	runner := sim.NewRunner(drivers[script])
	t.Cleanup(func() { runner.Close() })
	return runner
}

// firstFailure returns the first failing run of the driver with a bug.
func firstFailure(t *testing.T, bug string, config sim.Config) (result sim.Result) {
	runner := runnerWithBug(t, bug)
	seedtest.Find(t, 300, "exposes the bug "+bug, func(seed uint64) bool {
		result = run(t, runner, seed, config)
		return result.Property != ""
	})
	return result
}

func run(t *testing.T, runner *sim.Runner, seed uint64, config sim.Config) sim.Result {
	result, err := runner.Run(seed, config)
	require.NoError(t, err)
	return result
}

// Each of these bugs shows only under a fault of the operating system, or only in what a driver says about a grant.
func TestFindsTheBugsOfADriver(t *testing.T) {
	var checks spec.Checks
	require.NoError(t, checks.UnmarshalText([]byte("linearizability,register-first,terms")))
	config := sim.Config{FailFast: true,
		Scenario: "calm", Nodes: 1, Clients: 1, Ops: 20, Checks: checks,
		Faults: "lost-connection=0.2,client.preemption=0.5,clock-jump=0.5"}

	for bug, want := range map[string]string{
		"dies-of-reset":    "panic",
		"registers-late":   "register-first",
		"valid-from-reply": "terms",
		"wall-clock":       "terms",
	} {
		t.Run(bug, func(t *testing.T) {
			result := firstFailure(t, bug, config)
			require.Equal(t, want, result.Property, result.Evidence)
		})
	}

	correct := runnerWithBug(t, "none")
	for seed := range long.N[uint64](2, 24) {
		result := run(t, correct, seed, config)
		require.Empty(t, result.Property, "seed %d: %q", seed, result.Evidence)
	}
}

func TestFindsListenerThatOutlivesItsCall(t *testing.T) {
	config := sim.Config{FailFast: true,
		Scenario: "calm", Nodes: 1, Clients: 1, Callers: 3, Keys: 1, Ops: 16, Faults: "caller.late-cancel=1,others=0"}
	require.NoError(t, config.Checks.UnmarshalText([]byte("justified-close")))
	result := firstFailure(t, "keeps-listener cancel", config)
	require.Equal(t, "justified-close", result.Property, result.Evidence)

	result = run(t, runnerWithBug(t, "none cancel"), result.Seed, config)
	require.Empty(t, result.Property, result.Evidence)
}

// A blocked send excuses the late cancellation of another call only if it blocks the thread that reads the calls.
func TestBlockedSendExcusesOnlyTheReadingThread(t *testing.T) {
	config := sim.Config{FailFast: true,
		Scenario: "calm", Nodes: 1, Clients: 1, Callers: 4, Keys: 1, Ops: 32,
		Faults: "net.zero-window=0.3,caller.cancel=0.5,others=0"}
	require.NoError(t, config.Checks.UnmarshalText([]byte("cancel")))

	threaded := runnerOf(t, "blocking.py", "holds-mutex")
	seedtest.Find(t, 300, "cancels a sent call during a blocked send", func(seed uint64) bool {
		result := run(t, threaded, seed, config)
		return result.Property == "cancel" && strings.Contains(result.Evidence[1], "does not carry the call's request")
	})

	single := runnerOf(t, "blocking.py", "none")
	seedtest.Find(t, 300, "returns late from a sent call's cancellation", func(seed uint64) (late bool) {
		sent, cancelledAt := map[trace.OpID]bool{}, map[trace.OpID]trace.Time{}
		config.Event = func(e *trace.Event) {
			switch {
			case e.Kind == trace.FrameSent:
				sent[e.Op] = true
			case e.Kind == trace.CancelCalled && sent[e.Op]:
				cancelledAt[e.Op] = e.At
			case e.Kind == trace.OutcomeReached:
				late = late || cancelledAt[e.Op] != 0 && e.At-cancelledAt[e.Op] > 2*trace.DefaultSlack
				sent[e.Op], cancelledAt[e.Op] = false, 0
			}
		}
		result := run(t, single, seed, config)
		require.Empty(t, result.Property, "seed %d: %q", seed, result.Evidence)
		return late
	})
}

func TestFindsDurationsThatAreClamped(t *testing.T) {
	config := sim.Config{FailFast: true,
		Scenario: "calm", Nodes: 1, Clients: 1, Callers: 1, Ops: 8, Faults: "caller.bad-argument=0.5,others=0"}
	require.NoError(t, config.Checks.UnmarshalText([]byte("terms,fatal,justified-failure")))
	result := firstFailure(t, "clamps", config)
	require.Equal(t, "terms", result.Property, result.Evidence)

	result = run(t, runnerWithBug(t, "none"), result.Seed, config)
	require.Empty(t, result.Property, result.Evidence)
}

// The test driver reads on a thread of its own, which sees a reply while the sender is preempted.
func TestThreadedDriverExercisesRegisterFirst(t *testing.T) {
	runner := runnerWithBug(t, "none")
	config := sim.Config{
		Scenario: "calm", Nodes: 1, Clients: 1, Callers: 1, Ops: 8, Faults: "client.preemption=1"}
	seedtest.Find(t, 100, "exercises register-first", func(seed uint64) bool {
		return run(t, runner, seed, config).Score.Exercised&rule.SetOf("register-first") != 0
	})
}

func TestFindsSocketsThatAreLeftBehind(t *testing.T) {
	// Each lock is left to its lease, so the run lasts long enough.
	config := sim.Config{FailFast: true,
		Scenario: "calm", Nodes: 1, Clients: 1, Callers: 1, Keys: 1, Ops: 64, Faults: "caller.forget=1,others=0"}
	require.NoError(t, config.Checks.UnmarshalText([]byte("linearizability")))
	result := firstFailure(t, "keeps-sockets", config)
	require.Equal(t, "leak", result.Property, result.Evidence)

	result = run(t, runnerWithBug(t, "none"), result.Seed, config)
	require.Empty(t, result.Property, result.Evidence)
}

func TestHalfCloseIsExplained(t *testing.T) {
	config := sim.Config{FailFast: true, Nodes: 1, Clients: 1, Callers: 1, Ops: 2, Faults: "others=0"}
	result := firstFailure(t, "half-closes", config)
	require.Contains(t, result.Evidence,
		"client 0 half-closes connection 1, which counts as a close (see Limits in sim/drivers/README.md)")
}

// If the step were allowed to finish, the run would end as a hang after seconds of CPU time.
func TestInterruptionEndsAStep(t *testing.T) {
	drivertest.Need(t)
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	driver, err := process.Open(ctx, "echo ready wire=0.3; read new; read acquire; while :; do :; done")
	require.NoError(t, err)
	s := session.New(session.Interruptible(ctx, driver))
	defer s.Close()

	_, err = s.Run(1, sim.Config{Event: func(e *trace.Event) {
		if e.Kind == trace.AcquireCalled {
			interrupt()
		}
	}})
	require.ErrorIs(t, err, host.Interrupted)
}
