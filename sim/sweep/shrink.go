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

// shrinkSteps bounds the steps of all runs of one Shrink. It is some fifteen seconds of one processor, and ends alike
// everywhere.
const shrinkSteps = 20_000_000

// Shrink looks for the shortest run that violates the same property, with the same fact. It returns the best one that
// it finds until ctx ends or its bound is reached; minimal reports whether no single change makes that one shorter.
func (s *Session) Shrink(ctx context.Context, c *replay.File) (short *replay.File, minimal bool, err error) {
	if c.Scenario == sim.FullClient {
		return c, false, errors.New("a world of the whole client cannot be shrunk")
	}
	switch c.Verdict {
	case sim.Violation, sim.Assumption:
		if c.Property == sim.Hang {
			return c, false, errors.New("a run that does not end cannot be shrunk")
		}
	case sim.Pass:
		return c, false, errors.New("the run passes, so there is nothing to shrink")
	default:
		return c, false, fmt.Errorf("the verdict is %v: only a violation can be shrunk", c.Verdict)
	}
	steps := int64(0)
	fails := func(answers choice.Source, stepsMax int64) (bool, int64) {
		// A run that ends by itself after stepsMax steps needs one more step to notice that.
		res, err := s.Run(c.Seed, sim.Config{Scenario: c.Scenario, Source: answers, StepsMax: stepsMax + 1})
		steps += res.Steps
		s.progress(steps, shrinkSteps)
		return err == nil && c.Expects(res), res.Steps
	}
	bounds := shrink.Options{Steps: shrinkSteps, Stop: func() bool { return ctx.Err() != nil || s.lost }}
	small, err := shrink.Shrink(c.Draws, fails, bounds)
	if err != nil {
		return c, false, err
	}
	shorter := *c
	shorter.Draws = small.Draws
	// A client that carries something from one world to the next may fail only after other worlds.
	short, res, diverged := shorter.Replay(NewSession(s.newRunner), sim.Config{})
	if diverged != nil || !c.Expects(res) {
		return c, false, errors.New("the failure depends on the worlds that ran before: it cannot be shrunk")
	}
	return short, small.Minimal, nil
}
