package session

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"ticketing/sim"
	"ticketing/sim/adapter/host"
	"ticketing/sim/internal/scenario"
	"ticketing/sim/property"
	"ticketing/sim/tool/internal/shrink"
	"ticketing/sim/tool/internal/worker"
	"ticketing/sim/tool/replay"
)

var errTooLong = errors.New("the run is too long to shrink; look for the failure with fewer --ops")

// A ShrinkEnd is the reason shrinking stopped.
type ShrinkEnd string

// Reasons for shrinking to stop. For all but Minimal, further shrinking might find a simpler run.
const (
	Minimal          ShrinkEnd = "minimal"           // the run is short, and the search stopped making progress
	OutOfBudget      ShrinkEnd = "out of budget"     // see Session.ShrinkEffort
	Interrupted      ShrinkEnd = "interrupted"       // the context was done
	CandidateCrashed ShrinkEnd = "candidate crashed" // a candidate run crashed or hung the worker process
	Unconfirmed      ShrinkEnd = "unconfirmed"       // the shorter run did not recur, so the original is kept
)

// Note returns a one-sentence message that tells ticketsim users why shrinking stopped early, or "" if it ran to
// completion. The argument is the [Session.ShrinkEffort] that was used.
func (e ShrinkEnd) Note(effort int) string {
	switch e {
	case OutOfBudget:
		return fmt.Sprintf("the shrinker ran out of budget; run --shrink-effort %d searches longer", 10*max(1, effort))
	case Interrupted:
		return "the shrinker was stopped early, so there may be a shorter run"
	case CandidateCrashed:
		return "the shrinker stopped because a candidate run crashed or hung, so there may be a shorter run"
	case Unconfirmed:
		return "this run is not shrunk: the shorter run did not repeat its failure in isolation, " +
			"so look for a package variable or nondeterminism"
	}
	return ""
}

// Shrink searches for a simpler run that fails the same way as the given one. A simpler run has fewer steps and fewer
// kinds of fault. The result is never longer than the original. It may have other faults and another scenario (see
// [replay.File.ShrunkFrom]), but its server never forges a reply or breaks an assumption in a new way. If ctx is done
// or the step budget runs out, Shrink returns the simplest failing run found so far. If that run does not recur in a
// new session, Shrink returns the original run and [Unconfirmed].
//
// Shrink returns an error if the run's file has only a seed, or if [CheckShrinkable] does.
func (s *Session) Shrink(ctx context.Context, run replay.Recording) (short replay.Recording, end ShrinkEnd, err error) {
	f := run.File
	if err := CheckShrinkable(&run.Result); err != nil {
		return replay.Recording{}, "", err
	}
	// Callers record a run just before shrinking it, so a seed-only file means that it had too many draws to record.
	if f.Seeded {
		return replay.Recording{}, "", errTooLong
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
		return ctx.Err() == nil
	})
	if err != nil {
		return replay.Recording{}, "", err
	}

	candidate.ShrunkFrom = cmp.Or(f.ShrunkFrom, f.Scenario)
	if candidate.ShrunkFrom == candidate.Scenario {
		candidate.ShrunkFrom = ""
	}

	// A client that keeps state in a package variable may fail only after other runs.
	short, err = s.replayAlone(&candidate)
	isUnconfirmed := errors.Is(err, shrink.ErrPasses)
	if isUnconfirmed {
		short, err = s.replayAlone(f)
	}

	switch {
	case err != nil:
		return replay.Recording{}, "", err
	case isUnconfirmed:
		return short, Unconfirmed, nil
	case last.Minimal:
		return short, Minimal, nil
	case ctx.Err() != nil:
		return short, Interrupted, nil
	case last.Ended:
		return short, OutOfBudget, nil
	}
	return short, CandidateCrashed, nil
}

// ShrinkSeed records the failing run of res's seed, and shrinks it as "ticketsim run SEED --shrink" does. If the run
// cannot be shrunk, it returns the recording, and an empty ShrinkEnd. Any error wraps a host.Limit.
func (s *Session) ShrinkSeed(ctx context.Context, res *sim.Result) (run replay.Recording, end ShrinkEnd, err error) {
	if run.File, run.Result, err = replay.Record(s, res.Seed, ConfigOf(res)); err != nil {
		return run, "", err
	}
	short, end, err := s.Shrink(ctx, run)
	if err != nil && !host.Reached(err) {
		return run, "", nil
	}
	return short, end, err
}

// replayAlone replays f in a new session. It returns [shrink.ErrPasses] unless the run is exact and fails as recorded.
func (s *Session) replayAlone(f *replay.File) (replay.Recording, error) {
	fresh := s.Fresh()
	defer fresh.Close()
	run, err := f.Replay(fresh, sim.Config{})
	if err == nil && (run.Diverged != nil || !f.Expects(run.Result)) {
		err = shrink.ErrPasses
	}
	return run, err
}

// CheckShrinkable returns an error explaining why res cannot be shrunk, or nil if shrinking is worth trying. Only
// reproducible violations of a client property or server assumption can be shrunk.
func CheckShrinkable(res *sim.Result) error {
	switch {
	case res.Verdict == sim.Pass:
		return errors.New("the run passes, so there is nothing to shrink")
	case res.Verdict != sim.Violation && res.Verdict != sim.Assumption:
		return fmt.Errorf("the verdict is %v: only a violation can be shrunk", res.Verdict)
	case property.NeedsRepeat(res.Property):
		return errors.New("a difference between two runs cannot be shrunk")
	case res.Crashed():
		return errors.New("a run that crashes, hangs or runs out of memory cannot be shrunk")
	}
	return nil
}
