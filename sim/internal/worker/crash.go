package worker

import (
	"errors"
	"fmt"
	"regexp"

	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/choice"
	"ticketing/sim/internal/scenario"
	"ticketing/sim/internal/stack"
	"ticketing/sim/property"
)

// A crash is the end of a worker process that its job has caused.
type crash struct {
	hang   bool          // the process exceeded a limit
	reason string        // one line
	frames []stack.Frame // empty after os.Exit
}

// fatalError matches the line in which the Go runtime says why it ends a process.
var fatalError = regexp.MustCompile(`(?m)^(?:fatal error: (?:runtime: )?(.{1,100})|(panic): )`)

func newCrash(status int, stderr string) *crash {
	c := &crash{frames: stack.Top(stderr), reason: fmt.Sprint("exit status ", status)}
	if status == statusLimit && c.frames != nil {
		// Which limit an endless loop reaches first depends on the machine, so it must not affect the result.
		c.hang = true
		c.reason = "the step does not return within its limits of CPU time and memory"
	} else if m := fatalError.FindStringSubmatch(stderr); m != nil {
		c.reason = m[1] + m[2]
	}
	return c
}

// A relay lets the source and the callbacks of a Config see a run that takes place in a worker process.
type relay struct {
	*sim.Config
	delivered int // the highest message.Index so far; a run that is repeated sends its messages again

	// How far a traced run has come.
	step     int64
	at       trace.Time
	inClient bool
}

func (r *relay) handle(m *message) bool {
	if m.Crossing != nil {
		r.inClient = m.Crossing.InClient
	} else if m.Event != nil {
		r.step, r.at = m.Event.Step, m.Event.At
	}
	if m.Index <= r.delivered {
		return true
	}

	r.delivered = m.Index
	switch {
	case m.Draw != nil:
		r.Source.Choose(m.Draw.Label, m.Draw.N)
	case m.Header != nil:
		r.Start(m.Header)
	default:
		r.Event(m.Event)
	}
	return true
}

// crashResult returns the result of a traced run that has ended with c.
func (r *relay) crashResult(seed uint64, c *crash) sim.Result {
	step := max(1, r.step)
	res := sim.Result{Seed: seed, Spec: scenario.ForSeed(r.Spec, seed), Step: step, Steps: step, At: r.at}
	verdict, crashed, hung := sim.Violation, property.Crash, adapter.PropertyHang
	if !r.inClient && c.frames != nil { // The simulator never calls os.Exit, but a goroutine of the client may.
		verdict, crashed, hung = sim.InternalError, property.SimulatorCrash, property.SimulatorHang
	}
	if c.hang {
		SetFailure(&res, verdict, hung, c.reason)
	} else {
		SetFailure(&res, verdict, crashed, "the step ends the process: "+c.reason)
		res.Symptom = trace.Slug(c.reason)
	}
	res.Evidence = append(res.Evidence, stack.Lines(c.frames)...)
	return res
}

// runInWorker is Run in the worker process. The Spec of c must be canonical.
func (r *Runner) runInWorker(seed uint64, c sim.Config) (sim.Result, error) {
	j := runJob{Seed: seed, Config: c, Start: c.Start != nil, Events: c.Event != nil}
	_, branches := c.Source.(*choice.Branch) // It keeps no record, and sending the draws takes longer than the run.
	j.Draws = c.Source != nil && !branches
	j.Config.Source = nil
	if j.Source = choice.TakeSnapshot(c.Source); j.Source == nil && c.Source != nil {
		return sim.Result{}, errors.New("worker: this kind of source cannot be sent to a worker process")
	}

	seen := &relay{Config: &c}
	x, err := r.process.do(job{Run: &j}, seen.handle)
	if x.crash != nil {
		x, err = r.retrace(j, seen)
	}
	if err != nil {
		res := sim.Result{Seed: seed, Spec: scenario.ForSeed(c.Spec, seed)}
		SetFailure(&res, sim.InternalError, property.AdapterError, err.Error())
		return res, nil
	}
	return x.Result, nil
}

// retrace repeats a run that has crashed, to find out where. If a check fails before the crash, the run ends there
// instead.
func (r *Runner) retrace(j runJob, seen *relay) (exchange, error) {
	run := func(repeat bool) (exchange, error) {
		j.Traced = true
		seen.step, seen.at, seen.inClient = 0, 0, false
		j.Config.FailFast, j.Config.Repeat = true, repeat
		x, err := r.process.do(job{Run: &j}, seen.handle)
		if x.crash != nil {
			x.Result = seen.crashResult(j.Seed, x.crash)
		}
		return x, err
	}

	repeat := j.Config.Repeat
	once, err := run(false)
	if err != nil || !repeat || once.Result.Fails() {
		return once, err
	}
	repeated, err := run(true)
	if res := &repeated.Result; repeated.crash != nil && res.Verdict == sim.Violation {
		const note = "the run passes, but not its repetitions, which follow other seeds or continue on copies"
		SetFailure(res, sim.Violation, adapter.PropertyDeterminism, append([]string{note}, res.Evidence...)...)
	}
	return repeated, err
}
