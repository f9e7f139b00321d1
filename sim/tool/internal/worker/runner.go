// Package worker runs simulations and turns client panics, crashes and hangs into ordinary results.
//
// A process can recover from a panic, but not from a stack overflow, an infinite loop or a call to os.Exit. To survive
// these failures, a [Runner] can delegate its work to a worker process. It does so if Adapter.Worker specifies a
// command line:
//
//  1. The parent re-executes its own binary, which calls [ServeIfWorker] early in main.
//  2. The parent writes a job to the worker's stdin: a [Simulation], a [Batch] of runs, a shrink or a search. The
//     worker replies with the job's result on stdout. Before that, it sends only what must not be lost with the
//     process, such as failures, and what the user wants to watch. message.go defines the protocol, and pipe.go
//     separates the messages from other output, which the parent discards unless Simulation.Print is set.
//  3. A watchdog in the worker terminates the process if a step exceeds its CPU or memory limit.
//  4. If the process dies without replying, the parent reruns the job in a new process with tracing enabled. A traced
//     job immediately reports every step, draw and crossing (a transfer of control between simulator and client). Its
//     last messages show where it crashed and whose code was running.
//
// A debugger sees only the process it started, so simulations must run in-process to be debugged; see [Debugged].
//
// Sandboxed clients need no worker process. They run as WebAssembly or as child processes, with their own limits.
//
// Most code uses this package through packages session and sweep.
package worker

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"strings"

	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/core"
	"ticketing/sim/adapter/host"
	"ticketing/sim/internal/scenario"
	"ticketing/sim/internal/stack"
	"ticketing/sim/property"
	"ticketing/sim/summary"
	"ticketing/sim/tool/replay"
)

// A Runner runs simulations for one client. If Adapter.Worker is set and the client is not sandboxed, the simulations
// run in a worker process. Otherwise they run in this process. A Runner is not safe for concurrent use.
type Runner struct {
	Adapter *adapter.Adapter // must not be changed

	// Failed, if not nil, learns of failures as soon as they occur, in whatever simulation the Runner runs, even if the
	// call that ran it never returns them. It may get a failure more than once, at first with little more than the
	// verdict, and may get only the first of a call's failures with the same ID. A limit is not a failure.
	Failed func(*sim.Result)

	local   *sim.Runner
	process *process // nil if simulations run in-process

	// These hooks are set only inside a worker process.
	watch  func(inClient bool) // called whenever control enters or leaves the client
	onRun  func(ops int)       // called at the start of every run, with Spec.Ops
	onStep func(stepStart)     // called at the start of every step
}

// NewRunner returns a Runner for adapter a, or for this module's client core if a is nil. The worker process is started
// on first use.
func NewRunner(a *adapter.Adapter) *Runner {
	a = cmp.Or(a, core.Default)
	r := &Runner{Adapter: a, local: sim.NewRunner(a)}
	r.process = newProcess(a, r.reportFailure)
	return r
}

// reportFailure passes res to r.Failed if it is a failure.
func (r *Runner) reportFailure(res *sim.Result) {
	if r.Failed != nil && res.Fails() && res.Verdict != sim.Unknown {
		r.Failed(res)
	}
}

// unfinished returns the result of a run that did not get to report one, still without a verdict.
func unfinished(seed uint64, c sim.Config) sim.Result {
	return sim.Result{Seed: seed, Spec: scenario.ForSeed(c.Spec, seed), Known: c.Known}
}

// untested returns the outcome of a run that err prevented. A [host.Limit] is returned as an error. Any other error
// becomes a failure in res.
func untested(res sim.Result, err error) (sim.Result, error) {
	if err = host.Explain(err); host.Reached(err) {
		return sim.Result{}, err
	}
	SetFailure(&res, sim.InternalError, property.AdapterError, strings.Split(err.Error(), "\n")...)
	return res, nil
}

// Close stops the worker process and releases the clients' resources. A later run recreates them.
func (r *Runner) Close() error {
	r.process.stop()
	return r.local.Close()
}

// Spec returns the canonical form of s with r's client filled in. It returns an error if s is invalid or specifies a
// different client.
func (r *Runner) Spec(s sim.Spec) (sim.Spec, error) { return r.local.Spec(s) }

// TakeProbes is like [sim.Runner.TakeProbes]. Runs delegated to a worker process are not included.
func (r *Runner) TakeProbes() (map[string]uint64, summary.Examples) { return r.local.TakeProbes() }

// Run runs one simulation. Unlike [sim.Runner.Run], it returns an error only if c is invalid or the run reaches a
// [host.Limit]. Panics, crashes and untestable clients are reported as failing results.
//
// If r uses a worker process, c.Failed is not called, and c must have no source and no other callback.
func (r *Runner) Run(seed uint64, c sim.Config) (_ sim.Result, err error) {
	if c.Spec, err = r.Spec(c.Spec); err != nil {
		return sim.Result{}, err
	}
	if r.process == nil {
		return r.runHere(seed, c)
	}
	if c.Source != nil || c.Start != nil || c.Event != nil || c.Stacks != nil {
		return sim.Result{}, errors.New("worker: a source or a callback cannot be sent to a worker process")
	}
	out, err := r.simulateInWorker(Simulation{File: &replay.File{Seed: seed, Seeded: true}, Config: c})
	return out.Result, err
}

// HidesRuns reports whether r uses a worker process that gets in the way of debugging. This happens if the worker
// prints output, which is normally discarded. It also happens under a debugger, because breakpoints do not apply to the
// worker. Simulation.Print avoids both problems.
func (r *Runner) HidesRuns() bool { return r.process != nil && (r.process.hasPrinted || Debugged()) }

// runHere runs a seed in this process, converting simulator panics and adapter errors to results. c.Spec must be
// canonical; see [Runner.Spec]. Any returned error wraps a [host.Limit].
func (r *Runner) runHere(seed uint64, c sim.Config) (res sim.Result, err error) {
	var current stepStart
	defer func() {
		if v := recover(); v != nil {
			frames := stack.OfPanic()
			// The panic may have left the simulator in an inconsistent state, so replace it.
			_ = r.local.Close() // The panic takes precedence over any error from Close.
			r.local = sim.NewRunner(r.Adapter)
			if v == host.Interrupted {
				res, err = sim.Result{}, host.Interrupted
				return
			}
			res = unfinished(seed, c)
			res.Step, res.Steps, res.At = current.Step, current.Step, current.At
			SetFailure(&res, sim.InternalError, property.SimulatorPanic, fmt.Sprint(v))
			res.Evidence = append(res.Evidence, stack.Lines(frames)...)
			res.Symptom = trace.Slug(path.Base(frames[0].File)) // Omit the line number, which changes with edits.
			r.reportFailure(&res)
		}
	}()

	if r.onRun != nil {
		r.onRun(c.Ops)
	}
	callerFailed := c.Failed
	c.Failed = func(res *sim.Result) {
		if r.reportFailure(res); callerFailed != nil {
			callerFailed(res)
		}
	}
	r.local.Watch = r.watch
	r.local.OnStep = func(step int64, at trace.Time) {
		if ctx := r.Adapter.Interrupt; ctx != nil && ctx.Err() != nil {
			panic(host.Interrupted) // The function deferred above recovers this panic and returns it as an error.
		}
		current = stepStart{step, at}
		if r.onStep != nil {
			r.onStep(current)
		}
	}
	if res, err = r.local.Run(seed, c); err != nil {
		return untested(unfinished(seed, c), err)
	}
	return res, nil
}

// A Batch is a group of runs that a worker process executes in one job, sending back only an aggregate result. Both the
// batch type and the result type must be registered with package gob.
type Batch interface {
	// Run executes the batch on the primary runner and returns the aggregate result. It may double-check runs by
	// repeating them on the verifier, a second runner with its own simulator and coverage probes.
	Run(primary, verifier *Runner) (sum any, err error)
}

// UsesWorker reports whether r runs simulations in a worker process.
func (r *Runner) UsesWorker() bool { return r.process != nil }

// RunBatch runs b in the worker process, and returns the result of b.Run. Any returned error comes from b.Run, or wraps
// [ErrProcess] or a [host.Limit].
//
// If the process crashes, RunBatch returns a description of the crash instead. It has no seed, Spec or step, and
// blames the client. Only [Runner.Run] locates a crash.
//
// RunBatch must be called only if [Runner.UsesWorker] returns true.
func (r *Runner) RunBatch(b Batch) (sum any, crash *sim.Result, err error) {
	end, err := r.process.do(job{Batch: b}, nil)
	if end.crash != nil {
		crash = end.crash.result(sim.Result{}, blameClient)
	}
	return end.Sum, crash, err
}

// SetFailure overwrites the verdict in res with a failure detected outside the run, such as a crash. It clears
// res.Symptom and res.Failure, which described the old verdict.
func SetFailure(res *sim.Result, v sim.Verdict, propertyID string, evidence ...string) {
	res.Verdict = v
	res.Property = propertyID
	res.Evidence = evidence
	res.Symptom, res.Function, res.OutOfMemory = "", "", false
	res.Failure = nil
}
