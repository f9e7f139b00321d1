package session

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"ticketing/sim/adapter/host"
	"ticketing/sim/internal/scenario"
	"ticketing/sim/tool/internal/shrink"
	"ticketing/sim/tool/internal/worker"
	"ticketing/sim/tool/replay"
)

var errTooLong = errors.New("the run is too long to shrink; look for the failure with fewer --ops")

// shrink replaces the reported run with a simpler one that fails the same way, if that is requested. A simpler run has
// fewer steps and fewer kinds of fault, and is never longer. It may have other faults and another scenario (see
// [replay.File.ShrunkFrom]), but its server never forges a reply or breaks an assumption in a new way.
func (x *investigation) shrink(ctx context.Context) error {
	if x.want.Shrink == 0 {
		return nil
	}
	if shrink.Check(&x.Result) == nil && x.File.Seeded && x.whyNoDraws == "" {
		if _, err := x.again(worker.Simulation{Draws: worker.Always}); err != nil {
			return err
		}
	}
	switch x.NotShrunk = shrink.Check(&x.Result); {
	case x.NotShrunk != nil:
		return nil
	case x.File.Seeded && x.whyNoDraws == tooLong:
		x.NotShrunk = errTooLong
		return nil
	case x.File.Seeded:
		x.NotShrunk = shrink.ErrPasses
		return nil
	}

	x.session.Linger() // After a signal, the shortest run so far is still worth showing.
	candidate, note, err := x.search(ctx)
	if host.Reached(err) {
		return err
	}
	if x.NotShrunk = err; err != nil {
		return nil
	}

	// A client that keeps state in a package variable may fail only after other runs, so start a new process.
	if err := x.session.Close(); err != nil {
		return err
	}
	short, err := x.simulate(worker.Simulation{File: candidate, Draws: worker.Always})
	switch {
	case err != nil:
		return err
	case short.Diverged != nil || !candidate.Expects(short.Result):
		x.shrinkNote = "this run is not shrunk: the shorter run did not repeat its failure in isolation, " +
			"so look for a package variable or nondeterminism"
	default:
		x.Original, x.shrinkNote = new(x.Result), note
		x.report(short)
	}
	return nil
}

// search returns the simplest failing run that the shrinker finds within its budget, or until ctx is done. The note
// says why a simpler run may still exist, unless the search has stopped making progress.
func (x *investigation) search(ctx context.Context) (_ *replay.File, note string, err error) {
	s, f := x.session, x.File
	budget := s.budget(s.shrinkSteps()) * int64(x.want.Shrink)
	if scenario.IsScope(f.Scenario) {
		// This is a counterexample from the model checker, which already searched for the shortest one.
		budget /= 10
	}

	candidate := *f
	candidate.Comment = "" // It describes the original run.
	var last worker.ShrinkProgress
	err = s.runner.Shrink(f, s.Known, budget, func(p worker.ShrinkProgress) bool {
		if last = p; p.Best != nil {
			candidate.Spec, candidate.Draws = scenario.With(f.Spec, p.Best.Scenario), p.Best.Draws
		}
		if x.want.Progress != nil {
			x.want.Progress(uint64(p.Steps), uint64(budget))
		}
		return ctx.Err() == nil
	})
	candidate.ShrunkFrom = cmp.Or(f.ShrunkFrom, f.Scenario)
	if candidate.ShrunkFrom == candidate.Scenario {
		candidate.ShrunkFrom = ""
	}

	switch {
	case last.Minimal:
	case ctx.Err() != nil:
		note = "the shrinker was stopped early, so there may be a shorter run"
	case last.Ended:
		note = fmt.Sprintf("the shrinker ran out of budget; run --shrink-effort %d searches longer", 10*x.want.Shrink)
	default:
		note = "the shrinker stopped because a candidate run crashed or hung, so there may be a shorter run"
	}
	return &candidate, note, err
}
