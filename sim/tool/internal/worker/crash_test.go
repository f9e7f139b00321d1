package worker_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/client/demux/demuxtest"
	"ticketing/model/history"
	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/core"
	"ticketing/sim/tool/internal/worker"
	"ticketing/sim/tool/replay"
	"ticketing/sim/tool/report"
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

func seedOf(s sim.Spec) *replay.File {
	return replay.OfSeed(&sim.Result{Seed: 1, Spec: s, Verdict: sim.Pass})
}

// runIsolated runs a seed in a worker process, which is the test t.
func runIsolated(t *testing.T, a *adapter.Adapter) sim.Result {
	s := worker.NewRunner(session.Isolate(a, "-test.run=^"+t.Name()+"$"))
	defer s.Close()
	out, err := s.Simulate(worker.Simulation{File: seedOf(shortRun), Timeline: true})
	require.NoError(t, err)
	return out.Result
}

func TestCrashInsideClientIsAViolation(t *testing.T) {
	res := runIsolated(t, strangers("Step", func() { recurse(0) }))
	require.Equal(t, "crash:stack-overflow", res.ID())
	require.Contains(t, res.Evidence[1], "recurse, crash_test.go:")
}

// A worker that crashes returns nothing, so the run is repeated. Its events must still arrive exactly once.
func TestLongRunDeliversEverythingBeforeItsCrash(t *testing.T) {
	const lastStep = 3000
	observe := func(isolate func(*adapter.Adapter) *adapter.Adapter, crash func()) (events []string, _ replay.Draws) {
		steps := 0
		r := worker.NewRunner(isolate(strangers("Step", func() {
			if steps++; steps == lastStep {
				crash()
			}
		})))
		defer r.Close()
		out, err := r.Simulate(worker.Simulation{
			File: seedOf(sim.Spec{Scenario: "calm", Ops: lastStep}), Draws: worker.Always, Timeline: true,
			Event: func(e *trace.Event) {
				if e.Kind != trace.BytesInFlight { // Only a process that survives the run reports these.
					events = append(events, fmt.Sprint(e.Step, e.At, e))
				}
			},
		})
		require.NoError(t, err)
		require.True(t, out.Result.Fails())
		require.Len(t, events, out.Timeline.Traced)
		return events, out.File.Draws
	}

	events, draws := observe(func(a *adapter.Adapter) *adapter.Adapter {
		return session.Isolate(a, "-test.run=^"+t.Name()+"$")
	}, func() { os.Exit(7) })
	wantEvents, wantDraws := observe(func(a *adapter.Adapter) *adapter.Adapter { return a }, func() { panic("bug") })
	require.Equal(t, wantEvents, events)
	require.Equal(t, wantDraws, draws)
}

// What a worker returns must render like what the same run yields in this process, or when its events are streamed.
func TestOutcomeIsTheSameWhereverItIsBuilt(t *testing.T) {
	buggy := core.New(demuxtest.New(demuxtest.BusyForTimedOut))
	isolated := worker.NewRunner(session.Isolate(buggy, "-test.run=^"+t.Name()+"$"))
	defer isolated.Close()
	render := func(r *worker.Runner, s worker.Simulation) (text string, draws replay.Draws) {
		out, err := r.Simulate(s)
		require.NoError(t, err)
		var b strings.Builder
		require.NoError(t, report.WriteRun(&b, out.Timeline))
		require.NoError(t, history.WriteText(&b, out.History))
		return out.Timeline.RunText() + b.String(), out.File.Draws
	}

	for seed := range uint64(10) {
		s := worker.Simulation{File: seedOf(sim.Spec{Ops: 32}), Draws: worker.Always, Timeline: true, Figures: true}
		s.File.Seed, s.History = seed, true
		wantText, wantDraws := render(worker.NewRunner(buggy), s)
		for _, s.Event = range []func(*trace.Event){nil, func(*trace.Event) {}} {
			text, draws := render(isolated, s)
			require.Equal(t, wantText, text, "seed %d", seed)
			require.Equal(t, wantDraws, draws, "seed %d", seed)
		}
	}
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
