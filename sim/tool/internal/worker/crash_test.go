package worker_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/core"
	"ticketing/sim/engine/choice"
	"ticketing/sim/tool/internal/worker"
	"ticketing/sim/tool/session"
)

// recurse overflows the stack.
func recurse(depth int) int {
	if depth < 0 {
		panic("no stack is that large")
	}
	return recurse(depth+1) + 1
}

// A stranger is a client from outside this module's client packages. Its method of the given name misbehaves.
type stranger struct {
	*core.Client
	method    string
	misbehave func()
}

func strangers(method string, misbehave func()) *adapter.Adapter {
	a := *core.Default
	a.New = func() adapter.Client {
		s := &stranger{Client: core.Default.New().(*core.Client), method: method, misbehave: misbehave}
		s.enter("New")
		return s
	}
	return &a
}

func (s *stranger) enter(method string) {
	if method == s.method {
		s.misbehave()
	}
}

func (s *stranger) Start(now trace.Time, setup *adapter.Setup) error {
	s.enter("Start")
	return s.Client.Start(now, setup)
}

func (s *stranger) Step(now trace.Time, in *adapter.Input) ([]adapter.Effect, error) {
	s.enter("Step")
	return s.Client.Step(now, in)
}

func (s *stranger) Deadline() trace.Time {
	s.enter("Deadline")
	return s.Client.Deadline()
}

func (s *stranger) Orphans(func(string, uint64)) { s.enter("Orphans") }

var shortRun = sim.Spec{Scenario: "calm", Ops: 32}

// observed calls every method of a stranger.
var observed = sim.Config{Spec: shortRun, Event: func(*trace.Event) {}}

func TestPanicInAnyClientIsAViolation(t *testing.T) {
	for _, method := range []string{"New", "Start", "Step", "Deadline", "Orphans"} {
		res, err := worker.NewRunner(strangers(method, func() { panic("client bug") })).Run(1, observed)
		require.NoError(t, err)
		require.Equal(t, sim.Violation, res.Verdict, method)
		require.Equal(t, adapter.PropertyPanic, res.Property, method)
		require.Contains(t, strings.Join(res.Evidence, "\n"), "(*stranger).enter, crash_test.go:")
	}
}

// runIsolated runs a seed in a worker process, which is the test t.
func runIsolated(t *testing.T, a *adapter.Adapter) sim.Result {
	s := worker.NewRunner(session.Isolate(a, "-test.run=^"+t.Name()+"$"))
	defer s.Close()
	res, err := s.Run(1, observed)
	require.NoError(t, err)
	return res
}

func TestCrashInsideClientIsAViolation(t *testing.T) {
	res := runIsolated(t, strangers("Step", func() { recurse(0) }))
	require.Equal(t, "crash:stack-overflow", res.ID())
	require.Contains(t, res.Evidence[1], "recurse, crash_test.go:")
}

// A worker sends its calls in bulk, and sends them again when it locates a crash. Each must arrive exactly once.
func TestLongRunDeliversEveryCallBeforeItsCrash(t *testing.T) {
	const lastStep = 3000
	observe := func(isolate func(*adapter.Adapter) *adapter.Adapter, crash func()) (events []string, _ []choice.Draw) {
		steps, starts := 0, 0
		r := worker.NewRunner(isolate(strangers("Step", func() {
			if steps++; steps == lastStep {
				crash()
			}
		})))
		defer r.Close()
		var seeded choice.Seeded
		seeded.Reset(1)
		draws := choice.Recorder{Source: &seeded}
		res, err := r.Run(1, sim.Config{
			Scenario: "calm", Ops: lastStep, Source: &draws, Start: func(*trace.Header) { starts++ },
			Event: func(e *trace.Event) {
				if e.Kind != trace.BytesInFlight { // Only a process that survives the run reports these.
					events = append(events, fmt.Sprint(e.Step, e.At, e))
				}
			},
		})
		require.NoError(t, err)
		require.True(t, res.Fails())
		require.Equal(t, 1, starts)
		return events, draws.Draws
	}

	events, draws := observe(func(a *adapter.Adapter) *adapter.Adapter {
		return session.Isolate(a, "-test.run=^"+t.Name()+"$")
	}, func() { os.Exit(7) })
	wantEvents, wantDraws := observe(func(a *adapter.Adapter) *adapter.Adapter { return a }, func() { panic("bug") })
	require.Greater(t, min(len(events), len(draws)), worker.CallsMax)
	require.Equal(t, wantEvents, events)
	require.Equal(t, wantDraws, draws)
}

func TestCrashThatDoesNotRecurStillFails(t *testing.T) {
	starts := 0
	a := strangers("Start", func() {
		if starts++; starts == 2 {
			os.Exit(7)
		}
	})
	r := worker.NewRunner(session.Isolate(a, "-test.run=^"+t.Name()+"$"))
	defer r.Close()
	for _, fails := range []bool{false, true} {
		res, err := r.Run(1, sim.Config{Scenario: "calm", Clients: 1, Ops: 4})
		require.NoError(t, err)
		require.Equal(t, fails, res.Fails(), res.Evidence)
	}
}

func TestCrashOutsideClientIsAnInternalError(t *testing.T) {
	a := *core.Default
	a.Traits = func(any) trace.Traits { return trace.Traits{Lane: recurse(0)} }
	res := runIsolated(t, &a)
	require.Equal(t, "simulator-crash:stack-overflow", res.ID())
}

// Only reports call Orphans, but they do so within the limits too.
func TestHangInOrphansEnds(t *testing.T) {
	res := runIsolated(t, strangers("Orphans", func() { select {} }))
	require.Equal(t, "hang", res.ID())
}

// A build with -cover writes its counters when it exits, which a process that is killed never does.
func TestCloseLetsTheWorkerExit(t *testing.T) {
	r := worker.NewRunner(session.Isolate(core.Default, "-test.run=^"+t.Name()+"$"))
	_, err := r.Run(1, sim.Config{Spec: shortRun})
	require.NoError(t, err)
	process := r.Command()
	require.NoError(t, r.Close())
	require.True(t, process.ProcessState.Success(), "%v", process.ProcessState)
}

// A user needs the step of a panic in the simulator or a check to stop a debugger there.
func TestPanicOutsideClientNamesItsStep(t *testing.T) {
	var step int64
	res, err := worker.NewRunner(core.Default).Run(1, sim.Config{Spec: shortRun, Event: func(e *trace.Event) {
		if e.Kind == trace.LockGranted {
			step = e.Step
			panic("simulator bug")
		}
	}})
	require.NoError(t, err)
	require.Equal(t, sim.InternalError, res.Verdict)
	require.Equal(t, step, res.Step)
}
