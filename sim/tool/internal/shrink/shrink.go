// Package shrink minimizes the recorded draws of a failing simulation.
//
// The shrinker generates candidate runs in two ways: it runs a scenario with fresh random draws (walk.go), or it
// replays an edited recording (edit.go). Fresh draws do nearly all of the shortening, because an edit to a long run
// changes everything after it. Edits then remove whatever the short run does not need.
//
// Either way, the shrinker records the draws that the candidate actually makes. A candidate is valid if it fails, takes
// no more steps than the original run, and its server misbehaves in no new way. The smallest valid candidate so far is
// called the best run. Runs are compared by the following criteria, in order:
//
//  1. whether the server misbehaves;
//  2. the cost: the number of steps, plus a fixed number for each kind of fault;
//  3. the number of nonzero draws;
//  4. the sum of the drawn values;
//  5. the number of draws.
//
// This order is well-founded, so shrinking terminates.
package shrink

import (
	"cmp"
	"errors"
	"math"

	"ticketing/model/fault"
	"ticketing/sim/engine/choice"
)

// A Recording determines a run.
type Recording struct {
	Scenario string
	Draws    []choice.Draw
}

// Run executes one simulation of a scenario, drawing from src. It must be deterministic. It may abandon a simulation
// that exceeds stepsMax steps.
type Run func(scenario string, src choice.Source, stepsMax int64) Outcome

// An Outcome is the result of a [Run].
type Outcome struct {
	Fails    bool      // the run fails in the same way as the original
	Violates bool      // the run violates any property
	Step     int64     // step at which the failure occurred
	Steps    int64     // total steps; may exceed Step
	Faults   fault.Set // kinds of faults injected

	// Late is set if the run continued past its failure, which was detected only when the final history was checked.
	Late bool
}

// within reports whether the run is no longer than the original and fails no later.
func (o *Outcome) within(original *Outcome) bool {
	return o.Steps <= original.Steps && o.Step <= original.Step
}

// addsMisbehavior reports whether the server misbehaved in a way that it did not in the original run.
func (o *Outcome) addsMisbehavior(original *Outcome) bool {
	for f := range fault.All {
		if o.Faults[f] && !original.Faults[f] && isMisbehavior(f) {
			return true
		}
	}
	return false
}

// isMisbehavior reports whether f makes the server send a forged or malformed frame, or break an assumption. A reader
// who sees such a fault in a report may conclude that the failure cannot happen with a correct server.
func isMisbehavior(f fault.Fault) bool {
	return f.In(fault.Byzantine) || f == fault.BadChallenge || f.Row().Breaks != ""
}

// Options configure a search. Steps is required.
type Options struct {
	Steps      int64 // total step budget across all runs
	StartSteps int64 // setup cost charged to the budget for each run

	// Scenarios lists the scenarios to try besides the original one.
	Scenarios []string

	// Progress, if not nil, is called between runs with the number of steps used so far. If a smaller failing recording
	// was found since the last call, it is passed as the second argument; otherwise that argument is nil. Progress can
	// return false to stop the search.
	Progress func(steps int64, improved *Recording) bool
}

// Result is the smallest failing run found.
type Result struct {
	Recording // replays without divergence
	Steps     int64
	Minimal   bool // the run is short, and the search stopped making progress
}

// ErrPasses reports that the run to be shrunk does not fail.
var ErrPasses = errors.New("the failure does not recur in isolation, so it cannot be shrunk")

// unlimited is a stepsMax that no run reaches.
const unlimited = math.MaxInt64 / 4

// Shrink minimizes a failing run. It does not modify the original. It returns [ErrPasses] if the run does not fail.
func Shrink(original Recording, run Run, o Options) (Result, error) {
	s := &search{simulate: run, Options: o}
	s.random.Reset(0)
	s.replay.Reset(original.Draws)
	s.first = s.run(original.Scenario, &s.replay, unlimited)
	if !s.first.Fails {
		return Result{}, ErrPasses
	}
	s.keep(original.Scenario, s.first)
	s.original = activeNames(s.best.Draws)

	if s.first.Late {
		s.try(original.Draws) // Drop the part after the failure.
	}

	exhausted := false
	for !s.stopped() {
		exhausted = s.walk()
		walked := s.size
		s.edit()
		// The edits did not lower the cost, so another walk would start where the last one gave up.
		if s.size.compareCost(walked) == 0 {
			break
		}
	}
	return Result{Recording: s.best, Steps: s.size.steps, Minimal: exhausted && !s.stopped()}, nil
}

type search struct {
	Options
	simulate  Run
	steps     int64    // total over all runs
	cancelled bool     // Progress returned false
	first     Outcome  // outcome of the original run
	original  []string // activeNames of the original run

	best Recording // the smallest failing run so far
	size size      // size of the best run

	candidate []choice.Draw // scratch space for edits
	replay    choice.Replay
	record    choice.Recorder
	random    choice.Seeded
}

// size is the measure that shrinking minimizes.
type size struct {
	misbehavior int // 1 if the server misbehaved
	kinds       int // number of kinds of fault
	steps       int64
	nonzero     int // number of nonzero draws
	sum         int // sum of the drawn values
	draws       int
}

// stepsPerKind is the number of extra steps that we accept to remove one kind of fault.
const stepsPerKind = 20

func (a size) cost() int64 { return a.steps + stepsPerKind*int64(a.kinds) }

func (a size) compareCost(b size) int {
	return cmp.Or(cmp.Compare(a.misbehavior, b.misbehavior), cmp.Compare(a.cost(), b.cost()))
}

func (a size) hasNoMoreFaults(b size) bool {
	return a.misbehavior <= b.misbehavior && a.kinds <= b.kinds
}

func (a size) less(b size) bool {
	return cmp.Or(a.compareCost(b), cmp.Compare(a.nonzero, b.nonzero), cmp.Compare(a.sum, b.sum),
		cmp.Compare(a.draws, b.draws)) < 0
}

func sizeOf(o Outcome, draws []choice.Draw) size {
	s := size{steps: o.Steps, draws: len(draws)}
	for f := range fault.All {
		if o.Faults[f] {
			s.kinds++
		}
		if o.Faults[f] && isMisbehavior(f) {
			s.misbehavior = 1
		}
	}
	for _, d := range draws {
		s.sum += d.Value
		s.nonzero += min(d.Value, 1)
	}
	return s
}

// stopped reports whether the budget is spent or the caller asked to stop.
func (s *search) stopped() bool { return s.cancelled || s.steps >= s.Steps }

// consider runs one simulation and keeps its recording if it is the smallest failing run so far. It returns the run's
// outcome, or the zero Outcome if the search cannot use the run. The run's draws remain in s.record.
func (s *search) consider(scenario string, src choice.Source, stepsMax int64) Outcome {
	if s.stopped() {
		return Outcome{}
	}
	o := s.run(scenario, src, stepsMax)
	if o.Fails && o.Late && sizeOf(Outcome{Steps: o.Step, Faults: o.Faults}, nil).compareCost(s.size) <= 0 {
		// The run could be the best if it ended with its failure. Cut it short there to drop the later draws, and then
		// let it finish: a replay returns 0 for the missing draws, which ends the workload quickly.
		s.rerun(scenario, o.Step)
		o = s.rerun(scenario, unlimited)
	}
	if o.addsMisbehavior(&s.first) || s.record.Overflow {
		return Outcome{}
	}

	if o.Fails && o.within(&s.first) && sizeOf(o, s.record.Draws).less(s.size) {
		s.keep(scenario, o)
	}
	return o
}

// run executes and records one simulation.
func (s *search) run(scenario string, src choice.Source, stepsMax int64) Outcome {
	s.record.Reset(src)
	o := s.simulate(scenario, &s.record, stepsMax)
	s.steps += s.StartSteps + o.Steps
	s.report(nil)
	return o
}

// rerun replays the latest run's draws.
func (s *search) rerun(scenario string, stepsMax int64) Outcome {
	s.candidate = append(s.candidate[:0], s.record.Draws...)
	s.replay.Reset(s.candidate)
	return s.run(scenario, &s.replay, stepsMax)
}

// keep saves the latest run as the new best.
func (s *search) keep(scenario string, o Outcome) {
	s.best = Recording{scenario, append(s.best.Draws[:0], s.record.Draws...)}
	s.size = sizeOf(o, s.best.Draws)
	s.report(&s.best)
}

func (s *search) report(improved *Recording) {
	if s.Progress != nil && !s.cancelled {
		s.cancelled = !s.Progress(s.steps, improved)
	}
}
