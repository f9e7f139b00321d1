// Package session runs individual simulations of one client, and investigates their failures.
//
// [Session.Investigate] is the one place that decides whether a failure repeats, and that records, shrinks and explains
// it. A [Session] reports a panic of the client as a failing result. [Isolate] moves the client into worker processes,
// so that sessions and sweeps also survive its crashes and hangs. To run many seeds, use package sweep.
package session

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"time"

	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/core"
	"ticketing/sim/property"
	"ticketing/sim/spec"
	"ticketing/sim/tool/explore"
	"ticketing/sim/tool/internal/worker"
)

// ErrDriver means that a driver could not be tested, for example because it violated the simulator's line protocol.
var ErrDriver = errors.New("the driver cannot be tested")

// Untestable returns an error wrapping [ErrDriver] if r failed because its driver could not be tested. Otherwise it
// returns nil.
func Untestable(r *sim.Result) error {
	if r.Property != property.AdapterError || r.Driver == "" {
		return nil
	}
	return fmt.Errorf("%w: seed %d: %s", ErrDriver, r.Seed, strings.Join(r.Evidence, "\n"))
}

// ErrWorker means that a worker process failed to start, or died in a way that no seed reproduces.
var ErrWorker = worker.ErrProcess

// Defaults for [adapter.Adapter.StepCPU] and [adapter.Adapter.ShrinkSteps].
const (
	defaultStepCPU     = 500 * time.Millisecond
	defaultShrinkSteps = 3_000_000
)

// Isolate returns a copy of the adapter that runs all client code in worker processes. If the client hangs, overflows
// its stack, runs out of memory or exits, only the worker dies, and the sweep or session reports a violation. Sandboxed
// clients do not need worker processes and are unaffected.
//
// Call Isolate early in main, passing the client that the workers should run. Each worker re-executes the current
// program with args and exits when its parent does. In a worker, the first call to Isolate runs the parent's jobs and
// never returns. It is safe to call Isolate again for a sandboxed client, which never runs in a worker.
func Isolate(a *adapter.Adapter, args ...string) *adapter.Adapter {
	worker.ServeIfWorker(a, cmp.Or(a.StepCPU, defaultStepCPU))
	go worker.Identity() // Hash the executable now, before a rebuild can replace it.
	isolated := *a
	isolated.Worker = append([]string{os.Args[0]}, args...)
	return &isolated
}

// Interruptible returns a copy of the adapter whose runs are abandoned once ctx is done, and return an error that wraps
// host.Interrupted. A run of a driver or in a worker process ends immediately, and any other run at its next step. If a
// is nil, the copy runs this module's client core.
func Interruptible(ctx context.Context, a *adapter.Adapter) *adapter.Adapter {
	a = cmp.Or(a, core.Default)
	interruptible := *a
	interruptible.Interrupt = ctx
	interruptible.New = func() adapter.Client {
		client := a.New()
		if slow, ok := client.(adapter.Interrupter); ok {
			slow.SetInterrupt(ctx)
		}
		return client
	}
	return &interruptible
}

// Grace is how long the runs of a [Lingering] adapter may go on. Almost every run ends far sooner, and whoever sent a
// signal waits longer before killing the process. It is a variable so that a test need not race against it.
var Grace = 3 * time.Second

// Lingering returns a copy of an [Interruptible] adapter, whose runs are abandoned only [Grace] after the
// interruption. Use it for the runs that save what was found before. Any other adapter is returned unchanged.
func Lingering(a *adapter.Adapter) *adapter.Adapter {
	if a == nil || a.Interrupt == nil {
		return a
	}
	ctx, abandon := context.WithCancel(context.WithoutCancel(a.Interrupt))
	context.AfterFunc(a.Interrupt, func() { time.AfterFunc(Grace, abandon) })
	return Interruptible(ctx, a)
}

// Debugged reports whether this process was started by a debugger or another tracer, such as strace. Set the
// environment variable TICKETING_DEBUGGER to 1 or 0 to override the detection.
func Debugged() bool { return worker.Debugged() }

// Debuggable undoes [Isolate] if a debugger is attached (see [Debugged]), so that simulations run in this process and
// hit breakpoints. Without a debugger, it returns the adapter unchanged.
//
// In-process runs have no watchdog, so stopping at a breakpoint does not count as a hang. However, a client crash
// terminates the whole process.
func Debuggable(a *adapter.Adapter) *adapter.Adapter {
	if !Debugged() {
		return a
	}
	here := *a
	here.Worker = nil
	return &here
}

// A Session runs and investigates individual simulations. Unlike a [sim.Runner], it reports a panic or crash as a
// failing result, so the caller learns which seed caused it. If the host or the simulator runs out of a resource, the
// method returns an error that wraps a host.Limit. A Session is not safe for concurrent use.
type Session struct {
	// Known lists the violations that do not fail the session's runs. It replaces [sim.Config.Known] in every run.
	Known spec.Known

	runner *worker.Runner
}

// New returns a Session that runs clients from adapter a, or this module's client core if a is nil.
func New(a *adapter.Adapter) *Session { return &Session{runner: worker.NewRunner(a)} }

// Fresh returns a new session with the same client and known list, which s's earlier runs cannot affect.
func (s *Session) Fresh() *Session {
	return &Session{Known: s.Known, runner: worker.NewRunner(s.runner.Adapter)}
}

// Linger closes s, and makes its later runs [Lingering].
func (s *Session) Linger() {
	_ = s.Close() // The runs so far have their results.
	lingering := worker.NewRunner(Lingering(s.runner.Adapter))
	s.runner, lingering.Failed = lingering, s.runner.Failed
}

// Adapter returns the session's client. The caller must not modify it.
func (s *Session) Adapter() *adapter.Adapter { return s.runner.Adapter }

// Close stops the worker process and releases the clients' resources. A later run recreates them.
func (s *Session) Close() error { return s.runner.Close() }

// shrinkSteps returns the step budget for shrinking one run, before scaling for the client's speed.
func (s *Session) shrinkSteps() int { return cmp.Or(s.runner.Adapter.ShrinkSteps, defaultShrinkSteps) }

// budget scales down a step budget for a slow client, so that shrinking or fuzzing takes about as long as it does with
// the client core. The per-step slowdown overstates the difference, since setup dominates the core's run time, so we
// divide by slowdown/4.
func (s *Session) budget(steps int) int64 { return int64(steps / max(1, s.runner.Adapter.Cost/4)) }

// Run runs one simulation. Unlike [sim.Runner.Run], it returns an error only if c is invalid or the run reaches a
// host.Limit. Panics, crashes and untestable clients are reported as failing results.
//
// If the adapter comes from [Isolate], the simulation runs in a worker process. c.Failed is then not called, and c must
// have no source and no other callback. Use [Session.Investigate] to get such a run's draws or events.
func (s *Session) Run(seed uint64, c sim.Config) (sim.Result, error) {
	c.Known = s.Known
	return s.runner.Run(seed, c)
}

// Explore model-checks the session's client on a scope, a configuration small enough to search exhaustively. The
// arguments are the same as for [explore.Run], except that Options.Watch and Options.Found are ignored.
//
// If the client comes from [Isolate], the search runs in a worker process. A crash or hang is then reported as a
// violation, with no statistics other than the state count. The returned error may wrap [ErrWorker].
func (s *Session) Explore(scope sim.Spec, o explore.Options) (explore.Report, error) {
	return s.runner.Explore(scope, o)
}

// Build returns a hash that identifies the simulator and client code. The hash covers this executable. For a guest or
// driver, it also covers the client's code and runtime. Any code change alters the hash, and even two builds of the
// same source may have different hashes.
func (s *Session) Build() sim.Hash {
	return sim.Hash(cmp.Or(worker.ExecutableHash(), unknownExecutable) ^ s.runner.Adapter.Build)
}

// unknownExecutable replaces the executable's hash if the file cannot be read. It is random so that each process counts
// as a separate build and never reuses results from different code.
var unknownExecutable = rand.Uint64()
