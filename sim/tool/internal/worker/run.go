package worker

import (
	"fmt"
	"strings"

	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/engine/choice"
	"ticketing/sim/property"
	"ticketing/sim/tool/replay"
)

// This file implements a single run in a worker process: first the parent's side, and then the worker's.

// A runJob asks a worker process for one run. The reply holds its [Outcome], and most jobs send nothing else.
type runJob struct {
	Simulation

	// Steps makes the worker report the start of each step, so that the parent knows the step of each printed line.
	Steps bool
	// Events makes the worker send the run's header and events, and leave its timeline to the parent.
	Events bool
	// Traced makes the worker also report every draw, and every transfer of control to or from the client. That is
	// slow, but after a crash, the messages show what led to it.
	Traced bool

	print     func(line string) // if not nil, receives the job's printed output
	forwarded *int              // how many events Simulation.Event has got, because no attempt may pass one on again
}

// simulateInWorker runs s in the worker process. If the process crashes, the result shows which step crashed and
// whether the client or the simulator is at fault.
func (r *Runner) simulateInWorker(s Simulation) (Outcome, error) {
	isExpected := s.Timeline && !s.Config.Repeat && property.IsCrash(s.File.Property)
	j := runJob{Simulation: s, Traced: isExpected, forwarded: new(int)}
	out, crash, err := r.attempt(j)
	if crash != nil && !j.Traced {
		out, err = r.locateCrash(j, crash)
	}
	if err != nil {
		// The worker process failed for a reason unrelated to the seed, so the client could not be tested.
		res, err := untested(unfinished(s.File.Seed, s.Config), err)
		if err != nil {
			return Outcome{}, err
		}
		out = Outcome{Result: res, File: replay.OfSeed(&res)}
	}
	r.reportFailure(&out.Result)
	return out, nil
}

// locateCrash reruns a crashed job with tracing enabled.
//
// If [sim.Config.Repeat] is set, the job runs its simulation many times to check for determinism. A crash in the first
// run is an ordinary crash, whereas a crash in a later run indicates nondeterminism. To tell them apart, locateCrash
// first reruns the job without Repeat, and enables Repeat only if that run passes.
func (r *Runner) locateCrash(j runJob, first *crash) (Outcome, error) {
	j.Traced = true
	j.Print = nil            // The first attempt has shown the same lines.
	j.Config.FailFast = true // Stop at the first failed check, so that a later crash cannot mask it.
	once := j
	once.File = new(*j.File)
	once.Config.Repeat, once.File.Property = false, "" // Some properties imply Repeat.
	out, _, err := r.attempt(once)

	if err == nil && !out.Result.Fails() && j.Config.Repeat {
		var again *crash
		if out, again, err = r.attempt(j); again != nil && out.Result.Verdict == sim.Violation {
			// The client crashed only when the run was repeated, perhaps because of a bug in its CopyFrom method.
			// Running the seed once would not reproduce the crash, so report it as nondeterminism.
			const note = "the run passes on its own, but fails when repeated after other seeds " +
				"or on a copy of the client"
			res := out.Result
			SetFailure(&res, sim.Violation, adapter.PropertyDeterminism, append([]string{note}, res.Evidence...)...)
			out = Outcome{Result: res, File: replay.OfSeed(&res)}
		}
	}

	switch seen := first.result(unfinished(j.File.Seed, j.Config), blameClient); {
	case err != nil:
		r.reportFailure(seen)
	case !out.Result.Fails() || out.Result.Verdict == sim.Unknown:
		evidence := strings.Join(seen.Evidence, "\n")
		err = fmt.Errorf("%w during this run, but not during a rerun:\n%s", ErrProcess, evidence)
	}
	return out, err
}

// attempt sends j to the worker process once. If a traced job crashes the process, the outcome describes the crash.
func (r *Runner) attempt(j runJob) (Outcome, *crash, error) {
	var (
		c        = j.newCollector()
		current  stepStart
		inClient bool // whether client code is running
		draws    replay.Draws
		events   int
	)
	j.Steps = j.Traced || j.Print != nil
	j.Events = j.Event != nil || j.Timeline && (j.Traced || j.Print != nil && j.PrintsInTimeline)
	if j.Print != nil {
		j.print = func(line string) {
			c.print(trace.LogLine{Step: current.Step, At: current.At, Client: trace.None, Text: line})
		}
	}
	if show := j.Event; show != nil {
		j.Event = func(e *trace.Event) {
			if events++; events > *j.forwarded {
				*j.forwarded++
				show(e)
			}
		}
	}

	end, err := r.process.do(job{Run: &j}, func(m *message) bool {
		switch {
		case m.Began: // If a signal kills the process, the job begins again.
			c, events, draws = j.newCollector(), 0, nil
		case m.Header != nil:
			c.config.Start(m.Header)
		case m.Step != nil:
			current = *m.Step
		case m.Crossing != nil:
			inClient = m.Crossing.InClient
		case m.Draw != nil && len(draws) <= choice.MaxDraws:
			draws = append(draws, *m.Draw)
		}
		for i := range m.Events {
			c.config.Event(&m.Events[i])
		}
		return true
	})

	out := end.Outcome
	if end.crash != nil && j.Traced {
		out.Result = *end.crash.result(unfinished(j.File.Seed, j.Config), end.crash.blame(inClient))
		step := max(1, current.Step) // Attribute a crash during setup to step 1.
		out.Result.Step, out.Result.Steps, out.Result.At = step, step, current.At
		if out.File = replay.OfSeed(&out.Result); len(draws) <= choice.MaxDraws || !j.File.Seeded {
			out.File.Seeded, out.File.Draws = false, draws[:min(len(draws), choice.MaxDraws)]
		}
	}
	if out.File != nil && (j.Events || end.crash != nil) {
		c.finish(&out)
	}
	return out, end.crash, err
}

// eventsMax is the number of events at which a worker sends them, unless the parent needs each one immediately.
const eventsMax = 1 << 10

// run runs j inside the worker process.
func (s *server) run(j *runJob) (Outcome, error) {
	if j.Traced || j.Events {
		s.send(message{Began: true})
	}
	c := j.newCollector()
	if j.Events {
		var pending []trace.Event
		flush := func() {
			s.send(message{Events: pending})
			pending = pending[:0]
		}
		defer flush()
		c.recorder = nil
		c.config.Start = func(h *trace.Header) { s.send(message{Header: h}) }
		c.config.Event = func(e *trace.Event) {
			if pending = append(pending, e.Clone()); j.Steps || len(pending) == eventsMax {
				flush()
			}
		}
	}
	return c.run(s)
}

// A sendingSource reports each draw of a traced job to the parent.
type sendingSource struct {
	choice.Source
	*sender
}

// Choose implements [choice.Source].
func (s sendingSource) Choose(label choice.Label, n int) int {
	value := s.Source.Choose(label, n)
	if n > 1 { // A draw with only one possible value is not recorded.
		s.send(message{Draw: &choice.Draw{Name: label.Name, N: n, Value: value}})
	}
	return value
}

// Run implements [replay.Runner].
func (s *server) Run(seed uint64, c sim.Config) (sim.Result, error) {
	if s.traced && c.Source != nil {
		c.Source = sendingSource{c.Source, s.sender}
	}
	return s.primary.runHere(seed, c)
}
