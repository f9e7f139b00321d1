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

// A ShrinkEnd says why the search for a simpler run has ended.
type ShrinkEnd string

// The ends of a search. After all but the first, there may be a simpler run.
const (
	Minimal          ShrinkEnd = "minimal"           // no single change to the draws shortens the run
	OutOfBudget      ShrinkEnd = "out of budget"     // see Session.ShrinkEffort
	Interrupted      ShrinkEnd = "interrupted"       // the context was done
	CandidateCrashed ShrinkEnd = "candidate crashed" // another run crashed or hung, which ended the worker process
)

// Note says in a sentence what e means for a user of ticketsim, after a search with the given
// [Session.ShrinkEffort]. It returns "" unless there may be a simpler run.
func (e ShrinkEnd) Note(effort int) string {
	switch e {
	case OutOfBudget:
		return fmt.Sprintf("the shrinker has used up its budget; "+
			"'run' with --shrink-effort %d gives it ten times as long", 10*max(1, effort))
	case Interrupted:
		return "the shrinker was stopped early, so there may be a shorter run"
	case CandidateCrashed:
		return "the shrinker has stopped at a similar run that crashes or hangs, so there may be a shorter run"
	}
	return ""
}

// Shrink searches for a simpler run with the failure of f. It prefers the fewest kinds of faults, and then the fewest
// steps. The result never has more steps than f, or a kind of fault that f lacks. If ctx is done or the budget of steps
// runs out, Shrink returns the best run so far.
//
// Shrink returns f and an error if f is not a reproducible violation, of a property by the client or of an assumption
// by the server. It does the same if f is a crash or a hang, or holds only a seed.
func (s *Session) Shrink(ctx context.Context, f *replay.File) (short *replay.File, end ShrinkEnd, err error) {
	if err := checkShrinkable(f); err != nil {
		return f, "", err
	}

	best := worker.Shrinking{Draws: f.Draws}
	budget := s.budget(s.shrinkSteps()) * int64(max(1, s.ShrinkEffort))
	if scenario.IsScope(f.Scenario) {
		// A run of a scope is a counterexample of package explore, which has already searched for the shortest one.
		budget /= 10
	}
	err = s.runner.Shrink(f, budget, func(p worker.Shrinking) bool {
		if p.Draws != nil { // A report without draws only tells of the steps that are spent.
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
	fresh := NewSession(s.runner.Adapter)
	defer fresh.Close()
	short, res, diverged := candidate.Replay(fresh, sim.Config{})
	if diverged != nil || !f.Expects(res) {
		return f, "", errors.New("the failure does not recur by itself, so it cannot be shrunk")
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

// checkShrinkable returns an error that says why f cannot be shrunk, or nil if it is worth trying.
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
		// Callers record a run before they shrink it, and a recording holds only the seed if it has too many draws.
		return errors.New("the run is too long to shrink; look for the failure with fewer --ops")
	}
	return nil
}
