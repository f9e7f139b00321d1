package sweep

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"time"

	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/core"
	"ticketing/sim/property"
	"ticketing/sim/tool/explore"
	"ticketing/sim/tool/internal/worker"
	"ticketing/sim/tool/replay"
)

// ErrDriver means that a driver could not be tested, for example because it broke the protocol in which it talks
// to the simulator.
var ErrDriver = errors.New("the driver cannot be tested")

// Untestable returns the reason why the driver in the run r could not be tested, as an error that wraps [ErrDriver]. It
// returns nil for any other result.
func Untestable(r *sim.Result) error {
	if r.Property != property.AdapterError || r.Driver == "" {
		return nil
	}
	return fmt.Errorf("%w: seed %d: %s", ErrDriver, r.Seed, strings.Join(r.Evidence, "\n"))
}

// ErrWorker means that a worker process could not be started, or ended for a reason that no seed reproduces.
var ErrWorker = worker.ErrProcess

// The defaults of [adapter.Adapter.StepCPU] and [adapter.Adapter.ShrinkSteps].
const (
	defaultStepCPU     = 500 * time.Millisecond
	defaultShrinkSteps = 3_000_000
)

// Isolate returns a copy of a for which sweeps and sessions run no code of a client in this process, but only in worker
// processes. They then survive a client that hangs, overflows its stack, exhausts memory or ends the process, and
// report it as a violation. If a is Sandboxed, its runs stay here.
//
// A worker process is this executable, started with args. There, the first call of Isolate does not return, but runs
// the parent's jobs with the client of that call. So make that call early in main, and make it for the client whose
// runs the parent sends. It does not matter which Sandboxed clients the parent isolates later, because their runs are
// never sent. A worker process ends when its parent does.
func Isolate(a *adapter.Adapter, args ...string) *adapter.Adapter {
	worker.ServeIfWorker(a, cmp.Or(a.StepCPU, defaultStepCPU))
	go worker.Identity() // If a compilation can replace the executable, read it before that happens.
	isolated := *a
	isolated.Worker = append([]string{os.Args[0]}, args...)
	return &isolated
}

// Debugged reports whether this process was started by a debugger, or by another tracer such as strace. It asks the
// operating system, unless the environment variable TICKETING_DEBUGGER is 1 or 0.
func Debugged() bool { return worker.Debugged() }

// Debuggable undoes [Isolate] if this process is [Debugged], and otherwise returns a. All runs of the result then take
// place in this process, where breakpoints are hit. No watchdog limits them, so a pause is no hang, and a crash of the
// client is one of this process.
func Debuggable(a *adapter.Adapter) *adapter.Adapter {
	if !Debugged() {
		return a
	}
	here := *a
	here.Worker = nil
	return &here
}

// A Session runs, replays and shrinks single simulations. Unlike a [sim.Runner], it turns panics and crashes into
// results, so that their seeds are not lost. A Session is not safe for concurrent use.
type Session struct {
	// Progress, if not nil, is called periodically by Shrink, with the steps that it has spent and its budget.
	Progress func(done, total uint64)
	// ShrinkEffort multiplies the budget of Shrink; 0 means 1. The budget counts steps, so the same effort gives the
	// same result on every machine.
	ShrinkEffort int

	runner *worker.Runner
}

// NewSession returns a Session for the clients of a. If a is nil, it runs this module's client core.
func NewSession(a *adapter.Adapter) *Session {
	return &Session{runner: worker.NewRunner(cmp.Or(a, core.Default))}
}

// Close ends the worker process and releases the resources of the clients. A later run starts new ones.
func (s *Session) Close() error { return s.runner.Close() }

// slowdown returns how many times slower the session's client is than the core.
func (s *Session) slowdown() int { return max(1, s.runner.Adapter.Cost) }

// shrinkSteps returns the budget of one Shrink, before it is scaled to the session's client.
func (s *Session) shrinkSteps() int { return cmp.Or(s.runner.Adapter.ShrinkSteps, defaultShrinkSteps) }

// budget scales a budget of steps that suits the core down to the session's client, so that a search takes about as
// long. It divides by only a quarter of the slowdown, because with the core most of a search's time goes to preparing
// the runs.
func (s *Session) budget(steps int) int64 { return int64(steps / max(1, s.slowdown()/4)) }

// Run runs one simulation. Unlike [sim.Runner.Run], it returns an error only for an invalid c. A panic, a crash or a
// client that cannot be tested is a result that fails.
//
// If the client comes from [Isolate], the run takes place in a worker process, and c.Source and the callbacks see it
// with some delay. If it crashes or hangs, they see it up to that point, and the result is [sim.Result.Crashed].
// c.Source must then be nil or supported by choice.TakeSnapshot.
func (s *Session) Run(seed uint64, c sim.Config) (sim.Result, error) { return s.runner.Run(seed, c) }

// Showing returns a runner for the one run that a user gets to see. Its runs are those of [Session.Run], but a worker
// process hides nothing of them:
//
//   - onPrint gets each line that the client, the simulator or a check prints there, by whichever means. The lines
//     come in order with the calls of Config.Event, and include the last ones before a crash.
//   - If this process is [Debugged], the runs take place here instead, as with [Debuggable].
//
// What a run prints in this process is not intercepted.
func (s *Session) Showing(onPrint func(trace.LogLine)) replay.Runner {
	return showing{s.runner, onPrint}
}

// showing is the runner that [Session.Showing] returns.
type showing struct {
	runner  *worker.Runner
	onPrint func(trace.LogLine)
}

// Run implements [replay.Runner].
func (s showing) Run(seed uint64, c sim.Config) (sim.Result, error) {
	return s.runner.Show(seed, c, s.onPrint)
}

// HidesRuns reports whether it is worth repeating a run of s with [Session.Showing]: something was printed in its
// worker process, or it has one although this process is [Debugged].
func (s *Session) HidesRuns() bool { return s.runner.HidesRuns() }

// Explore model-checks the session's client on a scope, which is a configuration small enough to visit all its states.
// It takes the arguments of [explore.Run], but ignores Options.Watch.
//
// If the client comes from [Isolate], the search takes place in a worker process. A crash or a hang is then a
// violation, and the number of states is the only count in its report. An error may wrap [ErrWorker].
func (s *Session) Explore(scope sim.Spec, o explore.Options) (explore.Report, error) {
	return s.runner.Explore(scope, o)
}

// Build identifies the code of the simulator and of the session's client. It is a hash of this executable and, for a
// guest or a driver, of its code and its runtime. Other code is always another build, and the same source may be one
// too, if it was compiled in another way.
func (s *Session) Build() sim.Hash {
	return sim.Hash(cmp.Or(worker.ExecutableHash(), unknownExecutable) ^ s.runner.Adapter.Build)
}

// unknownExecutable stands for the hash of an executable that cannot be read. Each of its processes is then a build of
// its own, and never takes the results of other code for its own.
var unknownExecutable = rand.Uint64()
