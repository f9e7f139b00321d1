package worker

import (
	"errors"
	"fmt"

	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/engine/choice"
	"ticketing/sim/internal/scenario"
)

// This file implements the parent's side of a single run in a worker process. See server.run for the worker's
// side.

// runInWorker runs a seed in the worker process. If the process crashes, the result shows which step crashed and
// whether the client or the simulator is at fault. c.Spec must be in canonical form. If onPrint is not nil, it is
// called with each line that the run prints.
func (r *Runner) runInWorker(seed uint64, c sim.Config, onPrint func(trace.LogLine)) (sim.Result, error) {
	j, err := newRunJob(seed, c)
	if err != nil {
		return sim.Result{}, err
	}

	// Show output from the first attempt only. Reruns to locate a crash would just print the same lines again.
	caller := &relay{config: &c}
	first := j
	if onPrint != nil {
		first.Shown = true
		first.print = func(line string) {
			onPrint(trace.LogLine{Step: caller.current.Step, At: caller.current.At, Client: trace.None, Text: line})
		}
	}
	end, err := r.process.do(job{Run: &first}, caller.handle)
	res := end.Result
	if end.crash != nil {
		res, err = r.locateCrash(j, caller)
		if err == nil && (!res.Fails() || res.Verdict == sim.Unknown) {
			err = fmt.Errorf("%w during this run, but not during a rerun: %s", ErrProcess, end.crash.reason)
		}
	}

	if err != nil {
		// The worker process failed for a reason unrelated to the seed, so the client could not be tested.
		return untested(sim.Result{Seed: seed, Spec: scenario.ForSeed(c.Spec, seed)}, err)
	}
	return res, nil
}

// newRunJob returns the job that runs seed with c. It fails if c.Source cannot be sent to another process.
func newRunJob(seed uint64, c sim.Config) (runJob, error) {
	j := runJob{Seed: seed, Config: c, SendHeader: c.Start != nil, SendEvents: c.Event != nil}
	if c.Source == nil {
		return j, nil
	}

	j.Config.Source = nil
	j.Source = choice.TakeSnapshot(c.Source)
	if j.Source == nil {
		return runJob{}, errors.New("worker: this kind of source cannot be sent to a worker process")
	}

	for _, d := range j.Source.Draws {
		j.Draws.add(d)
	}
	j.Source.Draws = nil

	// The worker draws from a copy of c.Source. Have it send back every draw to keep the original up to date, since the
	// caller may inspect the source (a Recorder, for example) afterward. A Branch has no state worth inspecting.
	_, isBranch := c.Source.(*choice.Branch)
	j.SendDraws = !isBranch
	return j, nil
}

// locateCrash reruns a crashed job with tracing enabled and returns the result.
//
// If [sim.Config.Repeat] is set, the job runs its simulation many times to check for determinism. A crash in the first
// run is an ordinary crash, whereas a crash in a later run indicates nondeterminism. To tell them apart, locateCrash
// first reruns the job without Repeat, and enables Repeat only if that run passes.
func (r *Runner) locateCrash(j runJob, caller *relay) (sim.Result, error) {
	plain := j
	plain.Config.Repeat = false
	once, err := r.runTraced(plain, caller)
	if err != nil {
		return sim.Result{}, err
	}
	if once.Result.Fails() || !j.Config.Repeat {
		return once.Result, nil
	}

	repeated, err := r.runTraced(j, caller)
	if err != nil {
		return sim.Result{}, err
	}
	res := repeated.Result
	if repeated.crash != nil && res.Verdict == sim.Violation {
		// The first run passed, and the client crashed only when the run was repeated, perhaps because of a bug in its
		// CopyFrom method. Running the seed once would not reproduce the crash, so report it as nondeterminism.
		const note = "the run passes on its own, but fails when repeated after other seeds or on a copy of the client"
		evidence := append([]string{note}, res.Evidence...)
		SetFailure(&res, sim.Violation, adapter.PropertyDeterminism, evidence...)
	}
	return res, nil
}

// runTraced runs j with tracing enabled. If the process crashes, the outcome's Result describes the crash.
func (r *Runner) runTraced(j runJob, caller *relay) (outcome, error) {
	j.Traced = true
	// Stop at the first failed check, so that a later crash cannot mask it.
	j.Config.FailFast = true

	inClient := false // whether client code is running
	caller.current = stepStart{}
	end, err := r.process.do(job{Run: &j}, func(m *message) bool {
		if m.Crossing != nil {
			inClient = m.Crossing.InClient
		}
		return caller.handle(m)
	})
	if end.crash != nil {
		step := max(1, caller.current.Step) // Attribute a crash during setup to step 1.
		spec := scenario.ForSeed(j.Config.Spec, j.Seed)
		end.Result = sim.Result{
			Seed: j.Seed, Spec: spec, Known: j.Config.Known, Step: step, Steps: step, At: caller.current.At,
		}
		end.crash.setFailure(&end.Result, end.crash.blame(inClient))
	}
	return end, err
}

// A relay forwards a worker process's draws and events to the source and callbacks in the caller's Config.
//
// After a crash, the run restarts in a new process and resends the same calls. The relay is shared across attempts so
// that it can make each call only once.
type relay struct {
	config  *sim.Config
	started bool       // Config.Start has been called
	made    callCounts // the calls made so far
	current stepStart  // the current step; set only if the job is Traced or Shown
}

// handle delivers m to the appropriate source or callback. It is a process.do handler that never abandons the job.
func (r *relay) handle(m *message) bool {
	switch {
	case m.Step != nil:
		r.current = *m.Step
	case m.Header != nil && !r.started:
		r.started = true
		r.config.Start(m.Header)
	case m.Calls != nil:
		m.Calls.repeat(r.config, &r.made)
	}
	return true
}
