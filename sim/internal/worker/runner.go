// Package worker runs simulations so that a client which panics, crashes or hangs yields a result like any other.
//
// A panic can be recovered, but a stack overflow, an endless loop or a call of os.Exit cannot. So if its adapter names
// a worker command, a [Runner] hands all that it does to a worker process:
//
//  1. The parent starts its own executable again, which calls [ServeIfWorker] early in main.
//  2. The parent writes a job to the worker's stdin: a run, a [Batch] of runs, a shrink, a search or a fingerprint. The
//     worker answers with messages on its stdout, the last of which is the reply. message.go has this protocol.
//  3. A watchdog in the worker ends the process if a step exceeds its limits of CPU time or memory.
//  4. If the process ends without a reply, the parent runs the job again in a new one, traced step by step, to learn
//     where it crashes and whether the client or the simulator was running.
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
	process *process            // nil unless the runs take place in a worker process
	watch   func(inClient bool) // see sim.Runner; set only inside a worker process
}

// NewRunner returns a Runner for the clients of a. It starts no process until one is needed.
func NewRunner(a *adapter.Adapter) *Runner {
	return &Runner{Adapter: a, local: sim.NewRunner(a), process: newProcess(a)}
}

// Close is like [sim.Runner.Close], and also ends the worker process.
func (r *Runner) Close() error {
	r.process.stop()
	return r.local.Close()
}

// Spec is [sim.Runner.Spec].
func (r *Runner) Spec(s sim.Spec) (sim.Spec, error) { return r.local.Spec(s) }

// TakeProbes is [sim.Runner.TakeProbes]. It counts only the runs in this process.
func (r *Runner) TakeProbes() map[string]uint64 { return r.local.TakeProbes() }

// Run is like [sim.Runner.Run], but the only error is an invalid c.
//
// c.Source and the callbacks see a run in a worker process with some delay, and up to its crash if it has one. c.Source
// must then be nil or supported by choice.TakeSnapshot.
func (r *Runner) Run(seed uint64, c sim.Config) (_ sim.Result, err error) {
	if c.Spec, err = r.Spec(c.Spec); err != nil {
		return sim.Result{}, err
	}
	if r.process != nil {
		return r.runInWorker(seed, c)
	}
	return r.runHere(seed, c), nil
}

// runHere is Run in this process. The Spec of c must be canonical.
func (r *Runner) runHere(seed uint64, c sim.Config) (res sim.Result) {
	unfinished := sim.Result{Seed: seed, Spec: scenario.ForSeed(c.Spec, seed)}
	defer func() {
		if v := recover(); v != nil {
			frames := stack.OfPanic()
			_ = r.local.Close() // The panic is the error to report.
			r.local = sim.NewRunner(r.Adapter)
			res = unfinished
			SetFailure(&res, sim.InternalError, property.SimulatorPanic, fmt.Sprint(v))
			res.Evidence = append(res.Evidence, stack.Lines(frames)...)
			res.Symptom = trace.Slug(path.Base(frames[0].File)) // Unlike the line, the file name survives edits.
		}
	}()

	r.local.Watch = r.watch
	res, err := r.local.Run(seed, c)
	if err != nil {
		res = unfinished
		SetFailure(&res, sim.InternalError, property.AdapterError, err.Error())
	}
	return res
}

// A Batch is many runs that a worker process makes on its own, so that only their sum has to be sent back. Its type,
// and that of the sum, must be registered with package gob.
type Batch interface {
	// Run makes the runs on primary. It can repeat them on verifier, which has other instances of the same client.
	Run(primary, verifier *Runner) (sum any)
}

// InWorker reports whether the runs of r take place in a worker process.
func (r *Runner) InWorker() bool { return r.process != nil }

// RunBatch has the worker process run b, and returns its sum. If a run ends the process, the sum is lost with it, and
// crash says in one line how it ended. An error wraps [ErrProcess]. r must be [Runner.InWorker].
func (r *Runner) RunBatch(b Batch) (sum any, crash string, err error) {
	x, err := r.process.do(job{Batch: b}, nil)
	if x.crash != nil {
		crash = x.crash.reason
	}
	return x.Sum, crash, err
}

// SetFailure replaces the verdict of res with a failure that was detected from outside the run.
func SetFailure(res *sim.Result, v sim.Verdict, id string, evidence ...string) {
	res.Verdict = v
	res.Property = id
	res.Evidence = evidence
	res.Symptom = ""
	res.Failure = nil
}
