package sweep

import (
	"context"
	"errors"
	"fmt"

	"ticketing/sim"
	"ticketing/sim/internal/scenario"
	"ticketing/sim/internal/worker"
	"ticketing/sim/property"
	"ticketing/sim/replay"
)

// ShrinkSteps is the budget of one Shrink, about 10 seconds of CPU time. It counts simulation steps so that every
// machine gets the same result. A slow client gets fewer. The further runs of [Session.Replay] get a tenth. Change it
// only before either is called.
var ShrinkSteps = 3_000_000

// Shrink searches for the run with the failure of f that has the fewest kinds of faults, all of which f has, and then
// the fewest steps, which are never more than those of f. If ctx is done or its budget of steps runs out, it returns
// the best run so far. The result is minimal if no single change to its draws shortens it.
//
// Shrink returns f and an error if f is not a reproducible violation, is [sim.Result.Crashed], or has no draws.
func (s *Session) Shrink(ctx context.Context, f *replay.File) (short *replay.File, minimal bool, err error) {
	switch {
	case f.Verdict == sim.Pass:
		return f, false, errors.New("the run passes, so there is nothing to shrink")
	case f.Verdict != sim.Violation && f.Verdict != sim.Assumption:
		return f, false, fmt.Errorf("the verdict is %v: only a violation can be shrunk", f.Verdict)
	case property.NeedsRepeat(f.Property):
		return f, false, errors.New("a difference between two runs cannot be shrunk")
	case property.IsCrash(f.Property):
		return f, false, errors.New("a run that crashes or hangs cannot be shrunk")
	case f.Seeded:
		return f, false, errors.New("the run is too long to shrink; look for the failure with fewer --ops")
	}

	best := worker.Shrinking{Draws: f.Draws}
	budget := s.budget(ShrinkSteps)
	if scenario.IsScope(f.Scenario) {
		budget /= 10 // the model checker has shortened it already
	}
	err = s.runner.Shrink(f, budget, func(p worker.Shrinking) bool {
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

	// Confirm on a new runner: a client that keeps state in a package variable may fail only after other runs.
	candidate := *f
	candidate.Draws = best.Draws
	fresh := NewSession(s.runner.Adapter)
	defer fresh.Close()
	short, res, diverged := candidate.Replay(fresh, sim.Config{})
	if diverged != nil || !f.Expects(res) {
		return f, false, errors.New("the failure does not recur by itself, so it cannot be shrunk")
	}
	return short, best.Minimal, nil
}
