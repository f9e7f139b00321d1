package sweep

import (
	"context"
	"errors"
	"fmt"

	"ticketing/sim"
	"ticketing/sim/choice"
	"ticketing/sim/internal/scenario"
	"ticketing/sim/internal/shrink"
	"ticketing/sim/property"
	"ticketing/sim/replay"
)

// ShrinkSteps is the budget of one Shrink, about 10 seconds of CPU time. It counts simulation steps so that every
// machine gets the same result. A slow client gets fewer. Change it only before shrinking.
var ShrinkSteps = 3_000_000

// startSteps is what starting a run costs, in steps. It outweighs the steps of a run that is nearly minimal.
const startSteps = 24

// Shrink searches for the run with the failure of f that has the fewest kinds of faults, all of which f has, and then
// the fewest steps. If ctx is done or its budget of steps runs out, it returns the best run so far. The result is
// minimal if no single change to its draws shortens it.
//
// Shrink returns f and an error if f is not a reproducible violation, is [Crashed], or has no draws.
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
	case f.Seeded:
		return f, false, errors.New("the run is too long to shrink; look for the failure with fewer --ops")
	}

	search := s.search
	if s.process != nil {
		search = s.searchIsolated
	}
	best := shrinking{Draws: f.Draws}
	budget := int64(ShrinkSteps / max(1, s.cost()/4)) // with the core, most of the time goes to recording and editing
	if scenario.IsScope(f.Scenario) {
		budget /= 10 // the model checker has shortened it already
	}
	err = search(f, budget, func(p shrinking) bool {
		if p.Draws != nil {
			best.Draws = p.Draws
		}
		best.Minimal = p.Minimal
		if s.Progress != nil {
			s.Progress(uint64(p.Steps), uint64(budget))
		}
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
	Draws   []choice.Draw // the best run so far, or nil if that has been reported
	Steps   int64         // the part of the budget that is spent
	Minimal bool          // the search has ended at a local minimum
}

// shrinkReports is how often a search reports its progress if it spends its whole budget.
const shrinkReports = 200

// search shrinks f in this process. It reports its progress now and then, and at the end. It stops early once report
// returns false. The reported draws are valid until others are reported.
func (s *Session) search(f *replay.File, budget int64, report func(shrinking) bool) error {
	run := func(src choice.Source, stepsMax int64) shrink.Outcome {
		// A run of exactly stepsMax steps needs one more step to find that it has finished.
		res := s.run(f.Seed, sim.Config{Spec: f.Spec, Source: src, StepsMax: stepsMax + 1, FailFast: true})
		return shrink.Outcome{Fails: f.Expects(res), Steps: res.Steps, Faults: res.Injected, Late: res.Failure == nil}
	}

	var reported int64
	best, err := shrink.Shrink(f.Draws, run, shrink.Options{
		Steps:      budget,
		StartSteps: startSteps + s.adapter.StartSteps,
		Progress: func(steps int64, improved []choice.Draw) bool {
			if improved == nil && steps < reported+budget/shrinkReports {
				return true
			}
			reported = steps
			return report(shrinking{Draws: improved, Steps: steps})
		},
	})
	if err == nil {
		report(shrinking{Draws: best.Draws, Steps: reported, Minimal: best.Minimal})
	}
	return err
}

// searchIsolated is like search, but runs in the worker process. If a candidate crashes that, the last report stands.
func (s *Session) searchIsolated(f *replay.File, budget int64, report func(shrinking) bool) error {
	_, err := s.process.do(job{Shrink: &shrinkJob{File: f, Budget: budget}}, func(m *message) bool {
		return report(*m.Progress)
	})
	return err
}
