// Package worker runs simulations so that a client which panics, crashes or hangs yields a result like any other.
//
// A panic can be recovered, but a stack overflow, an endless loop or a call of os.Exit cannot. So if the adapter of the
// client has a worker command, which is the command line in Adapter.Worker, a [Runner] hands all that it does to a
// worker process:
//
//  1. The parent starts its own executable again, which calls [ServeIfWorker] early in main.
//  2. The parent writes a job to the worker's stdin: a run, a [Batch] of runs, a shrink or a search. The worker
//     answers with messages on its stdout, the last of which is the reply. message.go has this protocol, and pipe.go
//     tells the messages from what the worker prints. The parent discards those prints, except in [Runner.Show].
//  3. A watchdog in the worker ends the process if a step exceeds its limits of CPU time or memory.
//  4. If the process ends without a reply, the parent runs the job again in a new one, traced. A traced job reports
//     each step at once, and each crossing: each time that control passes from the simulator to the client or back. So
//     the last messages say where it crashes, and whether the client or the simulator is to blame.
//
// A debugger sees only the process that it has started, so it needs the runs there; see [Debugged].
//
// A Sandboxed client needs no worker process. It runs as WebAssembly or as a child process, under limits of its own.
//
// Package sweep decides which seeds to run, and is the way into this package.
package worker

import (
	"fmt"
	"path"

	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/internal/scenario"
	"ticketing/sim/internal/stack"
	"ticketing/sim/property"
)

// A Runner runs the simulations of one client: in a worker process if Adapter.Worker is set and the client is not
// Sandboxed, and otherwise in this one. It is not safe for concurrent use.
type Runner struct {
	Adapter *adapter.Adapter // must not be changed

	local   *sim.Runner
	process *process // nil unless the runs take place in a worker process

	// These are set only inside a worker process.
	watch  func(inClient bool) // is told of every crossing
	onStep func(stepStart)     // is told of the start of every step
}

// NewRunner returns a Runner for the clients of a. It starts no process until one is needed.
func NewRunner(a *adapter.Adapter) *Runner {
	return &Runner{Adapter: a, local: sim.NewRunner(a), process: newProcess(a)}
}

// Close ends the worker process and releases the resources of the clients. A later run starts new ones.
func (r *Runner) Close() error {
	r.process.stop()
	return r.local.Close()
}

// Spec returns the canonical form of s, with the client of r filled in. It returns an error if s is invalid or names
// another client.
func (r *Runner) Spec(s sim.Spec) (sim.Spec, error) { return r.local.Spec(s) }

// TakeProbes returns the hits of each coverage probe since the last call, by name. A coverage probe counts a rare
// branch or interleaving that a sweep must reach. Runs that r has handed to a worker process are not included.
func (r *Runner) TakeProbes() map[string]uint64 { return r.local.TakeProbes() }

// Run runs one simulation. Unlike [sim.Runner.Run], it returns an error only for an invalid c. A panic, a crash or a
// client that cannot be tested is a result that fails.
//
// c.Source and the callbacks see a run in a worker process with some delay, and up to its crash if it has one. c.Source
// must then be nil or supported by choice.TakeSnapshot.
func (r *Runner) Run(seed uint64, c sim.Config) (_ sim.Result, err error) {
	if c.Spec, err = r.Spec(c.Spec); err != nil {
		return sim.Result{}, err
	}
	if r.process != nil {
		return r.runInWorker(seed, c, nil)
	}
	return r.runHere(seed, c), nil
}

// Show is like Run, for the one run that a user gets to see. If this process is [Debugged], the run takes place here.
//
// onPrint gets each line that the run prints in a worker process, in order with the calls of c.Event, and up to a
// crash. A line also ends where an event or a step begins. What a run prints in this process is not intercepted.
func (r *Runner) Show(seed uint64, c sim.Config, onPrint func(trace.LogLine)) (_ sim.Result, err error) {
	if c.Spec, err = r.Spec(c.Spec); err != nil {
		return sim.Result{}, err
	}
	if r.process != nil && !Debugged() {
		return r.runInWorker(seed, c, onPrint)
	}
	return r.runHere(seed, c), nil
}

// HidesRuns reports whether the worker process has kept something from the user that [Runner.Show] would not: a job has
// printed something, or a debugger is waiting for its breakpoints.
func (r *Runner) HidesRuns() bool { return r.process != nil && (r.process.hasPrinted || Debugged()) }

// runHere runs a seed in this process. It turns a panic of the simulator or an error of the adapter into a result. The
// Spec of c must be canonical, as [Runner.Spec] returns it.
func (r *Runner) runHere(seed uint64, c sim.Config) (res sim.Result) {
	unfinished := sim.Result{Seed: seed, Spec: scenario.ForSeed(c.Spec, seed)}
	var current stepStart
	defer func() {
		if v := recover(); v != nil {
			frames := stack.OfPanic()
			// The panic may have left the simulator in any state, so replace it.
			_ = r.local.Close() // The panic is the error to report.
			r.local = sim.NewRunner(r.Adapter)
			res = unfinished
			res.Step, res.Steps, res.At = current.Step, current.Step, current.At
			SetFailure(&res, sim.InternalError, property.SimulatorPanic, fmt.Sprint(v))
			res.Evidence = append(res.Evidence, stack.Lines(frames)...)
			res.Symptom = trace.Slug(path.Base(frames[0].File)) // Unlike the line, the file name survives edits.
		}
	}()

	r.local.Watch = r.watch
	r.local.OnStep = func(step int64, at trace.Time) {
		current = stepStart{step, at}
		if r.onStep != nil {
			r.onStep(current)
		}
	}
	res, err := r.local.Run(seed, c)
	if err != nil {
		res = unfinished
		SetFailure(&res, sim.InternalError, property.AdapterError, err.Error())
	}
	return res
}

// A Batch is many runs that a worker process makes on its own, so that only one value that sums them up has to be
// sent back. Its type, and that of the sum, must be registered with package gob.
type Batch interface {
	// Run makes the runs on primary. It can repeat them on verifier, which has other instances of the same client.
	Run(primary, verifier *Runner) (sum any)
}

// UsesWorker reports whether the runs of r take place in a worker process.
func (r *Runner) UsesWorker() bool { return r.process != nil }

// RunBatch has the worker process run b, and returns its sum. If a run ends the process, the sum is lost with it, and
// crash says in one line how it ended. An error wraps [ErrProcess]. [Runner.UsesWorker] must be true.
func (r *Runner) RunBatch(b Batch) (sum any, crash string, err error) {
	end, err := r.process.do(job{Batch: b}, nil)
	if end.crash != nil {
		crash = end.crash.reason
	}
	return end.Sum, crash, err
}

// SetFailure replaces the verdict of res with a failure that was detected from outside the run, such as a crash. It
// clears the Symptom and the Failure of res, which belong to the verdict that it replaces.
func SetFailure(res *sim.Result, v sim.Verdict, propertyID string, evidence ...string) {
	res.Verdict = v
	res.Property = propertyID
	res.Evidence = evidence
	res.Symptom = ""
	res.Failure = nil
}
