package sweep

import (
	"context"
	"errors"
	"fmt"

	"ticketing/sim"
	"ticketing/sim/internal/scenario"
	"ticketing/sim/property"
	"ticketing/sim/tool/internal/worker"
	"ticketing/sim/tool/replay"
)

// A ShrinkEnd is the reason shrinking stopped.
type ShrinkEnd string

// Reasons for shrinking to stop. For all but Minimal, further shrinking might find a simpler run.
const (
	Minimal          ShrinkEnd = "minimal"           // no single change to the draws shortens the run
	OutOfBudget      ShrinkEnd = "out of budget"     // see Session.ShrinkEffort
	Interrupted      ShrinkEnd = "interrupted"       // the context was done
	CandidateCrashed ShrinkEnd = "candidate crashed" // a candidate run crashed or hung the worker process
)

// Note returns a one-sentence message that tells ticketsim users why shrinking stopped early, or "" if it ran to
// completion. The argument is the [Session.ShrinkEffort] that was used.
func (e ShrinkEnd) Note(effort int) string {
	switch e {
	case OutOfBudget:
		return fmt.Sprintf("the shrinker ran out of budget; "+
			"'run' with --shrink-effort %d gives it ten times as long", 10*max(1, effort))
	case Interrupted:
		return "the shrinker was stopped early, so there may be a shorter run"
	case CandidateCrashed:
		return "the shrinker stopped because a candidate run crashed or hung, so there may be a shorter run"
	}
	return ""
}

// Shrink searches for a simpler run that fails the same way as f. It minimizes the number of fault kinds first, then
// the number of steps. The result is never longer than f and never introduces a new kind of fault. If ctx is done or
// the step budget runs out, Shrink returns the simplest failing run found so far.
//
// Only reproducible violations of a client property or server assumption can be shrunk. For anything else, including
// crashes, hangs and seed-only files, Shrink returns f and an error.
func (s *Session) Shrink(ctx context.Context, f *replay.File) (short *replay.File, end ShrinkEnd, err error) {
	if err := checkShrinkable(f); err != nil {
		return f, "", err
	}

	best := worker.ShrinkProgress{Draws: f.Draws}
	budget := s.budget(s.shrinkSteps()) * int64(max(1, s.ShrinkEffort))
	if scenario.IsScope(f.Scenario) {
		// This is a counterexample from the model checker, which already searched for the shortest one.
		budget /= 10
	}
	err = s.runner.Shrink(f, s.Known, budget, func(p worker.ShrinkProgress) bool {
		if p.Draws != nil { // Draws is nil if the best run has not changed.
			best.Draws = p.Draws
		}
		best.Ended, best.Minimal = p.Ended, p.Minimal
		if s.Progress != nil {
			s.Progress(uint64(p.Steps), uint64(budget))
		}
		return ctx.Err() == nil
	})
	if err != nil {
		return f, "", err
	}

	// Confirm on a new runner: a client that keeps state in a package variable may fail only after other runs.
	candidate := *f
	candidate.Draws = best.Draws
	fresh := s.fresh()
	defer fresh.Close()
	short, res, diverged := candidate.Replay(fresh, sim.Config{})
	if diverged != nil || !f.Expects(res) {
		return f, "", errors.New("the failure does not recur in isolation, so it cannot be shrunk")
	}

	switch {
	case best.Minimal:
		return short, Minimal, nil
	case ctx.Err() != nil:
		return short, Interrupted, nil
	case best.Ended:
		return short, OutOfBudget, nil
	}
	return short, CandidateCrashed, nil
}

// checkShrinkable returns an error explaining why f cannot be shrunk, or nil if shrinking is worth trying.
func checkShrinkable(f *replay.File) error {
	switch {
	case f.Verdict == sim.Pass:
		return errors.New("the run passes, so there is nothing to shrink")
	case f.Verdict != sim.Violation && f.Verdict != sim.Assumption:
		return fmt.Errorf("the verdict is %v: only a violation can be shrunk", f.Verdict)
	case property.NeedsRepeat(f.Property):
		return errors.New("a difference between two runs cannot be shrunk")
	case property.IsCrash(f.Property):
		return errors.New("a run that crashes or hangs cannot be shrunk")
	case f.Seeded:
		// Callers record a run before shrinking it, so a seed-only file means that there were too many draws to record.
		return errors.New("the run is too long to shrink; look for the failure with fewer --ops")
	}
	return nil
}
