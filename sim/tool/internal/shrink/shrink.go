// Package shrink minimizes the recorded draws of a failing simulation.
//
// The shrinker generates candidate runs in two ways: it replays an edited recording, or it runs a similar scenario with
// fresh random draws. Either way, it records the draws that the candidate actually makes. A candidate is valid if it
// fails, takes no more steps than the original run, and introduces no new kind of fault. The smallest valid candidate
// so far is called the best run. Runs are compared by the following criteria, in order:
//
//  1. whether they contain Byzantine server faults;
//  2. the number of fault kinds;
//  3. the number of steps;
//  4. the number of nonzero draws;
//  5. the sum of the drawn values;
//  6. the number of draws.
//
// This order is well-founded, so shrinking terminates. The result is a local minimum.
package shrink

import (
	"cmp"
	"errors"
	"math"

	"ticketing/model/fault"
	"ticketing/sim/engine/choice"
)

// Run executes one simulation, drawing from src. It must be deterministic. It may abandon a simulation that exceeds
// stepsMax steps.
type Run func(src choice.Source, stepsMax int64) Outcome

// An Outcome is the result of a [Run].
type Outcome struct {
	Fails  bool
	Step   int64     // step at which the failure occurred
	Steps  int64     // total steps; may exceed Step
	Faults fault.Set // kinds of faults injected

	// Late is set if the run continued past its failure, which was detected only when the final history was checked.
	Late bool
}

// within reports whether the run is no longer than the original, fails no later, and introduces no new kind of fault.
func (o *Outcome) within(original *Outcome) bool {
	return o.Steps <= original.Steps && o.Step <= original.Step && o.Faults.Within(&original.Faults)
}

// Options limits the effort spent on shrinking.
type Options struct {
	Steps      int64 // total step budget across all runs; 0 means unlimited
	StartSteps int64 // setup cost charged to the budget for each run

	// Confirm, if not nil, is called to verify that a smaller recording really fails before the shrinker accepts it.
	// Set Confirm if the Run function can report spurious failures, for example because it reuses clients. Confirmation
	// does not count against the step budget.
	Confirm func(draws []choice.Draw) bool

	// Progress, if not nil, is called between runs with the number of steps used so far. If a smaller failing recording
	// was found since the last call, it is passed as the second argument; otherwise that argument is nil. Progress can
	// return false to stop the search.
	Progress func(steps int64, improved []choice.Draw) bool
}

// Result is the smallest failing run found.
type Result struct {
	Draws   []choice.Draw // a recording that replays without divergence
	Steps   int64
	Minimal bool // true at a local minimum, false if Options stopped the search early
}

// errPasses reports that the run to be shrunk does not fail.
var errPasses = errors.New("shrink: the recorded run does not fail")

// unlimited is a stepsMax that no run reaches.
const unlimited = math.MaxInt64 / 4

// Shrink minimizes a failing run. It does not modify draws. It returns an error if the run does not fail.
func Shrink(draws []choice.Draw, run Run, o Options) (Result, error) {
	s := &search{simulate: run, Options: o}
	s.random.Reset(0)
	s.replay.Reset(draws)
	first := s.run(&s.replay, unlimited)
	if !first.Fails {
		return Result{}, errPasses
	}
	s.first = first
	s.keep(first)
	s.original = activeNames(s.draws)

	for before := (size{}); s.best != before && !s.stopped(); s.round() {
		before = s.best
	}
	return Result{Draws: s.draws, Steps: s.best.steps, Minimal: !s.stopped()}, nil
}

type search struct {
	Options
	simulate  Run
	steps     int64    // total over all runs
	cancelled bool     // Progress returned false
	first     Outcome  // outcome of the original run
	original  []string // activeNames of the original run

	draws []choice.Draw // the smallest failing recording so far
	best  size          // size of the best run
	late  bool          // Outcome.Late of the best run

	candidate []choice.Draw // scratch space for edits
	replay    choice.Replay
	record    choice.Recorder
	random    choice.Seeded
}

// size is the measure that shrinking minimizes. Its fields are compared in order.
type size struct {
	byzantine int // 1 if any Byzantine fault was injected
	kinds     int
	steps     int64
	nonzero   int // number of nonzero draws
	sum       int // sum of the drawn values
	draws     int
}

func (a size) compareFaults(b size) int {
	return cmp.Or(cmp.Compare(a.byzantine, b.byzantine), cmp.Compare(a.kinds, b.kinds))
}

func (a size) less(b size) bool {
	return cmp.Or(a.compareFaults(b), cmp.Compare(a.steps, b.steps), cmp.Compare(a.nonzero, b.nonzero),
		cmp.Compare(a.sum, b.sum), cmp.Compare(a.draws, b.draws)) < 0
}

func sizeOf(o Outcome, draws []choice.Draw) size {
	s := size{steps: o.Steps, draws: len(draws)}
	for f, injected := range o.Faults {
		if injected {
			s.kinds++
		}
		if injected && fault.Fault(f).In(fault.Byzantine) {
			s.byzantine = 1
		}
	}
	for _, d := range draws {
		s.sum += d.Value
		s.nonzero += min(d.Value, 1)
	}
	return s
}

// stopped reports whether the budget is spent or the caller asked to stop.
func (s *search) stopped() bool { return s.cancelled || s.Steps > 0 && s.steps >= s.Steps }

// try replays an edited recording and reports whether it became the new best.
func (s *search) try(draws []choice.Draw) bool {
	before := s.best
	s.steps += int64(len(draws) / 64) // Charge for copying the recording, even if the run ends immediately.
	s.replay.Reset(draws)
	s.consider(&s.replay, s.best.steps)
	return s.best != before
}

// consider runs one simulation and keeps its recording if it is the smallest failing run so far.
//
// It reports whether the run is a good starting point for further attempts, even if it was not kept. A failing run
// qualifies if its faults are at least as simple as those in the best run (see size.compareFaults).
func (s *search) consider(src choice.Source, stepsMax int64) bool {
	if s.stopped() {
		return false
	}
	stepsMax = min(stepsMax, s.first.Steps)
	o := s.run(src, stepsMax)
	if o.Fails && o.Steps > stepsMax && o.Late { // Rerun with only these draws, which lets the workload finish.
		s.candidate = append(s.candidate[:0], s.record.Draws...)
		s.replay.Reset(s.candidate)
		o = s.run(&s.replay, unlimited)
	}
	if !o.Fails || !o.within(&s.first) || s.record.Overflow {
		return false
	}

	found := sizeOf(o, s.record.Draws)
	if found.less(s.best) {
		if s.Confirm != nil && !s.Confirm(s.record.Draws) {
			return false
		}
		s.keep(o)
	}
	return found.compareFaults(s.best) <= 0
}

// run executes and records one simulation.
func (s *search) run(src choice.Source, stepsMax int64) Outcome {
	s.record.Reset(src)
	o := s.simulate(&s.record, stepsMax)
	s.steps += s.StartSteps + o.Steps
	s.report(nil)
	return o
}

// keep saves the latest run as the new best.
func (s *search) keep(o Outcome) {
	s.draws = append(s.draws[:0], s.record.Draws...)
	s.best = sizeOf(o, s.draws)
	s.late = o.Late
	s.report(s.draws)
}

func (s *search) report(improved []choice.Draw) {
	if s.Progress != nil && !s.cancelled {
		s.cancelled = !s.Progress(s.steps, improved)
	}
}
