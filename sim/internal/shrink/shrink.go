// Package shrink minimizes the recorded draws of a failing simulation.
//
// It edits the recording, replays it with [choice.Replay], and records the draws that the run actually made. It keeps
// the new recording if the run still fails and is smaller. Runs are ordered by steps, then by the number of nonzero
// draws, the sum of their values, and the number of draws. That order is well-founded, so shrinking terminates. The
// result is a local minimum.
package shrink

import (
	"cmp"
	"errors"
	"math"

	"ticketing/sim/choice"
)

// Run executes one simulation, drawing from src, and reports whether it failed and how many steps it took. It must be
// deterministic. It may abandon a simulation that exceeds stepsMax steps and report false.
type Run func(src choice.Source, stepsMax int64) (fails bool, steps int64)

// Options limits the effort spent on shrinking.
type Options struct {
	Steps      int64       // budget of steps over all runs; 0 means unlimited
	StartSteps int64       // charged to the budget for each run, besides its steps
	Stop       func() bool // optional; polled between runs, and stops the search by returning true

	// Improved, if not nil, is called with each new best recording, which stays valid until the next call.
	Improved func([]choice.Draw)
}

// Result is the smallest failing run found.
type Result struct {
	Draws   []choice.Draw // a recording that replays without divergence
	Steps   int64
	Minimal bool // true at a local minimum, false if Options stopped the search early
}

// errPasses reports that the run to be shrunk does not fail.
var errPasses = errors.New("shrink: the recorded run does not fail")

// Shrink minimizes a failing run. It does not modify draws. It returns an error if the run does not fail.
func Shrink(draws []choice.Draw, run Run, o Options) (Result, error) {
	s := &search{simulate: run, Options: o, best: size{steps: math.MaxInt64 - 1}}
	if !s.try(draws) {
		return Result{}, errPasses
	}

	for before := s.best; !s.stopped(); before = s.best {
		s.round()
		if s.best == before {
			break
		}
	}
	return Result{Draws: s.draws, Steps: s.best.steps, Minimal: !s.stopped()}, nil
}

type search struct {
	Options
	simulate Run
	steps    int64 // total over all runs

	draws      []choice.Draw // the smallest failing recording so far
	best       size          // the size of that recording
	candidate  []choice.Draw // scratch space for edits
	replay     choice.Replay
	branch     choice.Branch
	record     choice.Recorder
	branchSeed uint64 // seed of the most recent restart
}

// size is the measure that shrinking minimizes. Its fields are compared in order.
type size struct {
	steps   int64
	nonzero int // number of nonzero draws
	sum     int // sum of the drawn values
	draws   int
}

func (a size) less(b size) bool {
	return cmp.Or(cmp.Compare(a.steps, b.steps), cmp.Compare(a.nonzero, b.nonzero), cmp.Compare(a.sum, b.sum),
		cmp.Compare(a.draws, b.draws)) < 0
}

func sizeOf(steps int64, draws []choice.Draw) size {
	s := size{steps: steps, draws: len(draws)}
	for _, d := range draws {
		s.sum += d.Value
		if d.Value != 0 {
			s.nonzero++
		}
	}
	return s
}

// stopped reports whether the budget is spent or the caller asked to stop.
func (s *search) stopped() bool {
	return s.Steps > 0 && s.steps >= s.Steps || s.Stop != nil && s.Stop()
}

// try replays an edited recording and reports whether it became the new best.
func (s *search) try(draws []choice.Draw) bool {
	s.replay.Reset(draws)
	return s.run(&s.replay)
}

// run executes one simulation and keeps its recording if it fails and is the smallest so far.
func (s *search) run(src choice.Source) bool {
	if s.steps > 0 && s.stopped() {
		return false
	}

	s.record.Reset(src)
	fails, steps := s.simulate(&s.record, s.best.steps)
	s.steps += s.StartSteps + steps
	if !fails {
		return false
	}

	found := sizeOf(steps, s.record.Draws)
	if !found.less(s.best) {
		return false
	}
	s.best = found
	s.draws = append(s.draws[:0], s.record.Draws...)
	if s.Improved != nil {
		s.Improved(s.draws)
	}
	return true
}
