package sweep

import (
	"context"
	"math/bits"
	"slices"

	"ticketing/sim"
	"ticketing/sim/choice"
	"ticketing/sim/property"
	"ticketing/sim/replay"
)

const (
	branchRuns     = 64 // random continuations per estimate
	branchRunsMin  = 16 // the same for a slow client; with fewer, hardly any rise would be significant
	causeIntervals = 16 // equal intervals into which FindCause divides a run before it bisects one
)

// An Estimate measures how likely the failure has become after a step. Of Runs runs that replay the draws up to that
// step and continue at random, Failures fail in the same way.
type Estimate struct {
	Step         int64 `json:"step"`
	At           int64 `json:"at_ns"`
	Failures     int   `json:"failures"`
	Runs         int   `json:"runs"`
	TurningPoint bool  `json:"turning_point,omitempty"` // whether this step raises the probability most
}

func (s *Session) branchRuns() int { return max(branchRuns/s.cost(), branchRunsMin) }

// FindCause searches for the step that makes the failure in f likely. It estimates the probability of the failure
// after evenly spaced steps, by replaying up to the step and continuing at random, and then bisects the interval in
// which the probability rises most.
//
// The estimates are sorted by step. The turning point is marked only if the evidence is clear: after that single step
// the probability exceeds every earlier estimate by a third or more, and by more than sampling noise. If ctx is done,
// FindCause returns the estimates so far. There are none for a run that is [Crashed], not deterministic, or without
// draws.
func (s *Session) FindCause(ctx context.Context, f *replay.File) (estimates []Estimate) {
	if f.Seeded || IsCrash(f.Property) || property.NeedsRepeat(f.Property) {
		return nil
	}
	estimatesMax := causeIntervals + 1 + bits.Len64(uint64(f.Step/causeIntervals))
	insert := func(i int, step int64) {
		s.progress(int64(len(estimates)*s.branchRuns()), int64(estimatesMax*s.branchRuns()))
		estimates = slices.Insert(estimates, i, s.estimate(f, step, s.branchRuns()))
	}

	for i := range int64(causeIntervals + 1) {
		step := f.Step * i / causeIntervals
		if ctx.Err() == nil && (i == 0 || step > estimates[len(estimates)-1].Step) {
			insert(len(estimates), step)
		}
	}

	for {
		i := largestRise(estimates)
		if i == 0 || ctx.Err() != nil {
			return estimates
		}
		from, to := estimates[i-1].Step, estimates[i].Step
		if to-from == 1 {
			estimates[i].TurningPoint = true
			return estimates
		}
		insert(i, (from+to)/2)
	}
}

// estimate counts how many of some runs reproduce the failure in f when they replay it up to step and then draw at
// random.
func (s *Session) estimate(f *replay.File, step int64, runs int) Estimate {
	e := Estimate{Step: step, Runs: runs}
	prefix := f.Draws[:choice.ScenarioDraws(f.Draws)]
	if step > 0 {
		partial, res, _ := f.Replay(s, sim.Config{StepsMax: step})
		prefix = partial.Draws
		e.At = int64(res.At)
	}

	var src choice.Branch
	for i := range uint64(e.Runs) {
		src.Reset(prefix, uint64(step)<<32|i)
		// The rest of a long run says nothing about this step.
		res, err := s.Run(f.Seed, sim.Config{Spec: f.Spec, Source: &src, FailFast: true, StepsMax: f.Step + 5000})
		if err == nil && f.Expects(res) {
			e.Failures++
		}
		if Crashed(&res) {
			break // Each further crash could take seconds.
		}
	}
	return e
}

// largestRise returns the index of the estimate that clearly exceeds all earlier ones by most, or 0 if there is none.
// Comparing neighbors only would mistake the recovery from a low estimate for a cause.
func largestRise(estimates []Estimate) (index int) {
	largest, highest := 0, 0
	for i, e := range estimates {
		rise := e.Failures - highest
		if i > 0 && rise > max(largest, e.Runs/3) && significant(highest, e.Failures, e.Runs) {
			index = i
			largest = rise
		}
		highest = max(highest, e.Failures)
	}
	return index
}

// significant reports whether two failure counts, each out of runs, differ by at least three standard errors.
// It is the pooled two-proportion z-test, squared so that it needs only integers.
func significant(a, b, runs int) bool {
	diff, sum := a-b, a+b
	return 2*runs*diff*diff >= 9*sum*(2*runs-sum)
}
