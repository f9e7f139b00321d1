package sweep

import (
	"context"
	"errors"
	"fmt"

	"ticketing/sim"
	"ticketing/sim/choice"
	"ticketing/sim/internal/shrink"
	"ticketing/sim/property"
	"ticketing/sim/replay"
)

// ShrinkSteps is the budget of one Shrink, about 15 seconds of CPU time. It counts simulation steps so that every
// machine gets the same result. For a slow client it is divided by the cost. Change it only before shrinking.
var ShrinkSteps = 20_000_000

// startSteps is what starting a run costs, in steps. It outweighs the steps of a run that is nearly minimal.
const startSteps = 32

// Shrink searches for the shortest run with the same signature as f. If ctx is done or its budget of steps
// runs out, it returns the best run so far. The result is minimal if no single change to its draws shortens it.
//
// Shrink returns f and an error if f is not a reproducible violation, or is [Crashed].
func (s *Session) Shrink(ctx context.Context, f *replay.File) (short *replay.File, minimal bool, err error) {
	switch {
	case f.Verdict == sim.Pass:
		return f, false, errors.New("the run passes, so there is nothing to shrink")
	case f.Verdict != sim.Violation && f.Verdict != sim.Assumption:
		return f, false, fmt.Errorf("the verdict is %v: only a violation can be shrunk", f.Verdict)
	case property.NeedsRepeat(f.Property):
		return f, false, errors.New("a difference between two runs cannot be shrunk")
	case IsCrash(f.Property):
		return f, false, errors.New("a run that crashes or hangs cannot be shrunk")
	}

	search := s.search
	if s.process != nil {
		search = s.searchIsolated
	}
	best := shrinking{Draws: f.Draws}
	budget := int64(ShrinkSteps / s.cost())
	err = search(f, budget, func(p shrinking) bool {
		best = p
		s.progress(p.Steps, budget)
		return ctx.Err() == nil
	})
	if err != nil {
		return f, false, err
	}

	// Confirm on a new runner: a client that leaks state between runs may fail only after other runs.
	candidate := *f
	candidate.Draws = best.Draws
	fresh := NewSession(s.adapter)
	defer fresh.Close()
	short, res, diverged := candidate.Replay(fresh, sim.Config{})
	if diverged != nil || !f.Expects(res) {
		return f, false, errors.New("the failure does not recur by itself, so it cannot be shrunk")
	}
	return short, best.Minimal, nil
}

// shrinking is the progress of a search for a shorter run.
type shrinking struct {
	Draws   []choice.Draw // the best run so far
	Steps   int64         // the part of the budget that is spent
	Minimal bool          // the search has ended at a local minimum
}

// shrinkReports is how often a search reports its progress if it spends its whole budget.
const shrinkReports = 200

// search shrinks f in this process. It reports its progress now and then, and at the end. It stops early once report
// returns false. The reported draws are valid until the next report.
func (s *Session) search(f *replay.File, budget int64, report func(shrinking) bool) error {
	var (
		p          shrinking
		nextReport int64
		stopped    bool
	)
	fails := func(src choice.Source, stepsMax int64) (bool, int64) {
		// A run of exactly stepsMax steps needs one more step to find that it has finished.
		res := s.run(f.Seed, sim.Config{Spec: f.Spec, Source: src, StepsMax: stepsMax + 1, FailFast: true})
		p.Steps += startSteps + s.adapter.StartSteps + res.Steps
		return f.Expects(res), res.Steps
	}
	best, err := shrink.Shrink(f.Draws, fails, shrink.Options{
		Steps:      budget,
		StartSteps: startSteps + s.adapter.StartSteps,
		Improved:   func(draws []choice.Draw) { p.Draws = draws },
		Stop: func() bool {
			if !stopped && p.Steps >= nextReport {
				nextReport = p.Steps + budget/shrinkReports
				stopped = !report(p)
			}
			return stopped
		},
	})
	if err == nil {
		p.Minimal = best.Minimal
		report(p)
	}
	return err
}

// searchIsolated is like search, but runs in the worker process. If a candidate crashes that, the last report stands.
func (s *Session) searchIsolated(f *replay.File, budget int64, report func(shrinking) bool) error {
	_, err := s.process.do(job{Shrink: &shrinkJob{File: f.Text(), Budget: budget}}, report)
	return err
}
