package sweep

import (
	"cmp"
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
	Minimal          ShrinkEnd = "minimal"           // the run is short, and the search stopped making progress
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

// Shrink searches for a simpler run that fails the same way as f. A simpler run has fewer steps and fewer kinds of
// fault. The result is never longer than f. It may have other faults and another scenario (see
// [replay.File.ShrunkFrom]), but its server never forges a reply or breaks an assumption in a way that f's did not. If
// ctx is done or the step budget runs out, Shrink returns the simplest failing run found so far.
//
// Only reproducible violations of a client property or server assumption can be shrunk. For anything else, including
// crashes, hangs and seed-only files, Shrink returns f and an error.
func (s *Session) Shrink(ctx context.Context, f *replay.File) (short *replay.File, end ShrinkEnd, err error) {
	if err := checkShrinkable(f); err != nil {
		return f, "", err
	}

	candidate := *f
	var last worker.ShrinkProgress
	budget := s.budget(s.shrinkSteps()) * int64(max(1, s.ShrinkEffort))
	if scenario.IsScope(f.Scenario) {
		// This is a counterexample from the model checker, which already searched for the shortest one.
		budget /= 10
	}
	err = s.runner.Shrink(f, s.Known, budget, func(p worker.ShrinkProgress) bool {
		if last = p; p.Best != nil {
			candidate.Spec, candidate.Draws = scenario.With(f.Spec, p.Best.Scenario), p.Best.Draws
		}
		if s.Progress != nil {
			s.Progress(uint64(p.Steps), uint64(budget))
		}
		return ctx.Err() == nil && s.Err() == nil
	})
	if err != nil {
		return f, "", err
	}

	candidate.ShrunkFrom = cmp.Or(f.ShrunkFrom, f.Scenario)
	if candidate.ShrunkFrom == candidate.Scenario {
		candidate.ShrunkFrom = ""
	}

	// Confirm on a new runner: a client that keeps state in a package variable may fail only after other runs.
	fresh := s.fresh()
	defer fresh.Close()
	short, res, diverged := candidate.Replay(fresh, sim.Config{})
	if diverged != nil || !f.Expects(res) {
		return f, "", errors.New("the failure does not recur in isolation, so it cannot be shrunk")
	}

	switch {
	case last.Minimal:
		return short, Minimal, nil
	case ctx.Err() != nil:
		return short, Interrupted, nil
	case last.Ended:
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
