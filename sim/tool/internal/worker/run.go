package worker

import (
	"errors"
	"fmt"

	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/engine/choice"
	"ticketing/sim/internal/scenario"
	"ticketing/sim/property"
)

// This file has the parent's side of a single run in a worker process. The worker's side is server.runConfig.

// runInWorker has the worker process run a seed. If the run ends the process, the result says where, and whose fault
// that is. The Spec of c must be canonical. onPrint, if not nil, gets each line that the run prints.
func (r *Runner) runInWorker(seed uint64, c sim.Config, onPrint func(trace.LogLine)) (sim.Result, error) {
	j, err := newRunJob(seed, c)
	if err != nil {
		return sim.Result{}, err
	}

	// Only the first attempt is shown. It gets as far as those that locate its crash, which would print it all again.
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
			err = fmt.Errorf("%w in this run, but not when it ran again: %s", ErrProcess, end.crash.reason)
		}
	}

	if err != nil {
		// The worker process has failed for a reason other than the seed, so the client could not be tested.
		res = sim.Result{Seed: seed, Spec: scenario.ForSeed(c.Spec, seed)}
		SetFailure(&res, sim.InternalError, property.AdapterError, err.Error())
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

	// The worker draws from a copy of the source, but the caller may ask the original about the run: a Recorder for its
	// draws, or a Replay where the run departed from it. So the original has to make the same draws. A Branch has
	// nothing to ask for, and sending the draws takes longer than the run.
	_, isBranch := c.Source.(*choice.Branch)
	j.SendDraws = !isBranch
	return j, nil
}

// locateCrash runs j again, traced, after it has ended a worker process, and returns the result of the seed.
//
// A job with [sim.Config.Repeat] runs its seed many times, in ways that must not change the run. It has either crashed
// in the plain run or only in a repetition, and those are different bugs. So locateCrash first traces the plain run by
// itself, and adds the repetitions only if that passes.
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
		// The client has crashed in a repetition of a run that it passes, for example because its CopyFrom is wrong.
		// The seed alone would not show that crash, so the finding is that the client is not deterministic.
		const note = "the run passes, but not its repetitions, which follow other seeds or continue on copies"
		evidence := append([]string{note}, res.Evidence...)
		SetFailure(&res, sim.Violation, adapter.PropertyDeterminism, evidence...)
	}
	return res, nil
}

// runTraced runs j as a traced job. If the process crashes, the Result of the outcome describes the crash.
func (r *Runner) runTraced(j runJob, caller *relay) (outcome, error) {
	j.Traced = true
	// A run normally goes on after a failed check. If it then crashed, the result would name the crash instead of the
	// first failure.
	j.Config.FailFast = true

	inClient := false // code of the client is running
	caller.current = stepStart{}
	end, err := r.process.do(job{Run: &j}, func(m *message) bool {
		if m.Crossing != nil {
			inClient = m.Crossing.InClient
		}
		return caller.handle(m)
	})
	if end.crash != nil {
		step := max(1, caller.current.Step) // Steps count from 1, but the crash can come before the first.
		spec := scenario.ForSeed(j.Config.Spec, j.Seed)
		end.Result = sim.Result{Seed: j.Seed, Spec: spec, Step: step, Steps: step, At: caller.current.At}
		end.crash.setFailure(&end.Result, end.crash.blame(inClient))
	}
	return end, err
}

// A relay lets the source and the callbacks of a Config see a run that takes place in a worker process.
//
// After a crash the run starts again in a new process, which sends the same messages again. One relay serves all these
// attempts, and passes each message on only once.
type relay struct {
	config    *sim.Config
	delivered int       // the highest message.Index that has been passed on
	current   stepStart // the step that has begun last, if the job is Traced or Shown
}

// handle passes m on to the source or callback that it is for. It is a handler for process.do, and never ends the job.
func (r *relay) handle(m *message) bool {
	if m.Step != nil {
		r.current = *m.Step
	}
	if m.Index <= r.delivered { // An earlier attempt has sent it, or its Index is 0 because it only serves tracing.
		return true
	}

	r.delivered = m.Index
	switch {
	case m.Draw != nil:
		r.config.Source.Choose(m.Draw.Label, m.Draw.N) // It returns the value that the worker's copy has drawn.
	case m.Header != nil:
		r.config.Start(m.Header)
	default:
		r.config.Event(m.Event)
	}
	return true
}
