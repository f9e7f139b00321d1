// Package shrink minimizes the recorded draws of a failing simulation.
//
// It edits the recording and replays it, or runs a similar scenario at random, and records the draws that the run
// actually made. It keeps the new recording if the run fails, has neither more steps than the original nor a kind of
// fault that the original lacks, and is smaller than the best so far. A run with an honest server is smaller than one
// without. Runs are then ordered by their kinds of faults, their steps, the number of nonzero draws, the sum of their
// values, and the number of draws. That order is well-founded, so shrinking terminates. The result is a local minimum.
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
	Step   int64     // the step of the failure
	Steps  int64     // all steps, which may be more
	Faults fault.Set // the kinds that were injected

	// Late says that the run went on after its failure, which shows only in the history at the end.
	Late bool
}

// within reports whether the run is no longer than the original, fails no later, and has no other kind of fault.
func (o *Outcome) within(original *Outcome) bool {
	return o.Steps <= original.Steps && o.Step <= original.Step && o.Faults.Within(&original.Faults)
}

// Options limits the effort spent on shrinking.
type Options struct {
	Steps      int64 // budget of steps over all runs; 0 means unlimited
	StartSteps int64 // charged to the budget for each run, besides its steps

	// Confirm, if not nil, is asked whether a recording really fails before that becomes the best one. It is for a Run
	// that saves time in a way that can spoil its result. Its steps are not charged to the budget.
	Confirm func(draws []choice.Draw) bool

	// Progress, if not nil, is called between runs with the steps spent and with the best recording, if that has
	// changed since the last call. It stops the search by returning false.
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
	cancelled bool     // Progress has returned false
	first     Outcome  // of the original run
	original  []string // its activeNames

	draws []choice.Draw // the smallest failing recording so far
	best  size          // the size of that recording
	late  bool          // its Outcome.Late

	candidate []choice.Draw // scratch space for edits
	replay    choice.Replay
	record    choice.Recorder
	random    choice.Seeded
}

// size is the measure that shrinking minimizes. Its fields are compared in order.
type size struct {
	byzantine int // 1 if a fault is of that group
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
	s.steps += int64(len(draws) / 64) // an edit copies the recording, even if its run ends at once
	s.replay.Reset(draws)
	s.consider(&s.replay, s.best.steps)
	return s.best != before
}

// consider executes one simulation, and keeps its recording if it is the smallest failure so far. It reports whether
// the run fails with no worse faults than the best one.
func (s *search) consider(src choice.Source, stepsMax int64) bool {
	if s.stopped() {
		return false
	}
	stepsMax = min(stepsMax, s.first.Steps)
	o := s.run(src, stepsMax)
	if o.Fails && o.Steps > stepsMax && o.Late { // without further draws, the workload comes to an end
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

// keep makes the latest run the best one.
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
