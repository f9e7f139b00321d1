package sweep

import (
	"context"
	"errors"
	"fmt"

	"ticketing/sim"
	"ticketing/sim/choice"
	"ticketing/sim/internal/shrink"
	"ticketing/sim/replay"
)

// shrinkSteps is the budget of one Shrink, about 15 seconds of CPU time. It counts simulation steps so that every
// machine gets the same result. For a slow client it is divided by the cost.
const shrinkSteps = 20_000_000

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
	case sim.NeedsRepeat(f.Property):
		return f, false, errors.New("a difference between two runs cannot be shrunk")
	case IsCrash(f.Property):
		return f, false, errors.New("a run that crashes or hangs cannot be shrunk")
	}

	var steps int64
	budget := int64(shrinkSteps / s.cost())
	fails := func(src choice.Source, stepsMax int64) (bool, int64) {
		// A run of exactly stepsMax steps needs one more step to find that it has finished.
		res, err := s.Run(f.Seed, f.Apply(sim.Config{Source: src, StepsMax: stepsMax + 1, FailFast: true}))
		steps += startSteps + res.Steps
		s.progress(steps, budget)
		return err == nil && f.Expects(res), res.Steps
	}
	best, err := shrink.Shrink(f.Draws, fails, shrink.Options{
		Steps:      budget,
		StartSteps: startSteps,
		Stop:       func() bool { return ctx.Err() != nil || s.crashed },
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
		return f, false, errors.New("the failure depends on earlier runs, so it cannot be shrunk")
	}
	return short, best.Minimal, nil
}
