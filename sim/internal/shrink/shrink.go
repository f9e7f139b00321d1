// Package shrink makes the record of a run shorter and calmer for as long as the run still fails.
//
// It knows picks and a function that runs a world, but no world and no property. The result is a local minimum: none
// of the changes that it tries makes the run shorter.
//
// A changed record is replayed: where the world asks other questions than before, the replay follows the record as
// far as it can (choice.Replay). What the world asked is recorded anew. The new record is the best if it is smaller:
// fewer steps, then fewer answers other than 0, then smaller answers, then fewer picks. Every change makes it smaller,
// so shrinking ends.
package shrink

import (
	"cmp"
	"errors"

	"ticketing/sim/choice"
)

// Run runs the world whose questions answers answers. It reports whether the run fails, and after how many steps. A
// run of more than stepsMax steps is of no use: Run may end it and report false. Equal answers must give equal
// runs.
type Run func(answers choice.Source, stepsMax int64) (fails bool, steps int64)

type Options struct {
	Steps int64       // steps of all runs after which the search ends; 0: no bound
	Stop  func() bool // end when it returns true; nil: never
}

// Result is the smallest record that was found.
type Result struct {
	Draws   []choice.Draw // a replay of them does not diverge
	Steps   int64
	Minimal bool // no change makes it smaller; false: a bound ended the search
}

// ErrPasses is returned for a record whose run does not fail.
var ErrPasses = errors.New("shrink: the recorded run does not fail")

// Shrink reduces a record. It does not change picks.
func Shrink(picks []choice.Draw, run Run, o Options) (Result, error) {
	s := &search{tryRun: run, Options: o, best: size{steps: 1<<63 - 2}}
	if !s.try(picks) {
		return Result{}, ErrPasses
	}
	for before := s.best; !s.ended(); before = s.best {
		s.round()
		if s.best == before {
			break
		}
	}
	return Result{Draws: s.picks, Steps: s.best.steps, Minimal: !s.ended()}, nil
}

type search struct {
	Options
	tryRun Run
	steps  int64 // of all runs

	picks     []choice.Draw // the best record
	best      size          // of it
	candidate []choice.Draw // for the next try
	replay    choice.Replay
	branch    choice.Branch
	record    choice.Recorder
	branched  uint64 // seed of the last branch
}

// size is what shrinking makes smaller, the first field first.
type size struct {
	steps   int64
	nonzero int // answers other than 0
	sum     int // of the answers
	picks   int
}

func (a size) less(b size) bool {
	return cmp.Or(cmp.Compare(a.steps, b.steps), cmp.Compare(a.nonzero, b.nonzero), cmp.Compare(a.sum, b.sum),
		cmp.Compare(a.picks, b.picks)) < 0
}

func sizeOf(steps int64, picks []choice.Draw) size {
	s := size{steps: steps, picks: len(picks)}
	for _, p := range picks {
		s.sum += p.Value
		if p.Value != 0 {
			s.nonzero++
		}
	}
	return s
}

// ended reports whether a bound was reached.
func (s *search) ended() bool {
	return s.Steps > 0 && s.steps >= s.Steps || s.Stop != nil && s.Stop()
}

// try replays a changed record and keeps what the world asked if that is smaller than the best.
func (s *search) try(picks []choice.Draw) bool {
	s.replay.Reset(picks)
	return s.run(&s.replay)
}

func (s *search) run(answers choice.Source) bool {
	if s.steps > 0 && s.ended() {
		return false
	}
	s.record.Reset(answers)
	fails, steps := s.tryRun(&s.record, s.best.steps)
	s.steps += steps
	if !fails {
		return false
	}
	found := sizeOf(steps, s.record.Draws)
	if !found.less(s.best) {
		return false
	}
	s.best = found
	s.picks = append(s.picks[:0], s.record.Draws...)
	return true
}
