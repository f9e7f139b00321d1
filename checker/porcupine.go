package checker

import (
	"slices"

	"github.com/anishathalye/porcupine"

	"ticketing/model"
)

// segmentOps is the number of operations of one key that Porcupine gets at a time. Its memory grows with the square of
// that number. Nearly all simulated histories fit into one segment per key.
const segmentOps = 64

// A search runs Porcupine on the lock model, restricted by the reductions.
type search struct {
	*analysis
	model      porcupine.Model
	segmentOps int
	budget     int64        // steps remaining for the current history; negative once a step was denied
	last       *searchState // the result of the latest successful step

	// These buffers are reused.
	entries    []entry
	operations []porcupine.Operation
	states     []searchState
}

// searchState is the state of the lock model, plus the number of updates that led to it.
type searchState struct {
	lock model.State
	turn int32
}

func newSearch(a *analysis) *search {
	s := &search{analysis: a, segmentOps: segmentOps}
	s.model = porcupine.Model{
		Init:  func() any { return s.last },
		Step:  s.step,
		Equal: func(x, y any) bool { return *x.(*searchState) == *y.(*searchState) },
	}
	return s
}

// step is the lock model's step, except that it also rejects the orders that the reductions exclude. Once the budget is
// exhausted it rejects everything, which ends the search.
func (s *search) step(state, input, output any) (bool, any) {
	next, e := *state.(*searchState), input.(*entry)
	if e.isUpdate() {
		if e.turn != next.turn {
			return false, nil
		}
		next.turn++
	}
	if s.budget--; s.budget < 0 {
		return false, nil
	}

	var ok bool
	ok, next.lock = next.lock.Step(&s.h.Header, e.op, output.(model.Outcome))
	if !ok || e.deadline.Before(next.lock.Now) {
		return false, nil
	}
	s.states = append(s.states, next)
	s.last = &s.states[len(s.states)-1]
	return true, s.last
}

// checkKey decides whether the operations of one key are linearizable. Each segment starts from the state in which
// Porcupine's linearization of the previous segment ended.
func (s *search) checkKey(entries []entry) porcupine.CheckResult {
	if len(entries) > s.segmentOps {
		s.sortBySchedule(entries)
	}

	state := searchState{lock: model.InitialState()}
	remaining := len(entries)
	for segment := range slices.Chunk(entries, s.segmentOps) {
		if remaining -= len(segment); remaining > 0 {
			pinEnd(segment)
		}
		s.states = append(s.states[:0], state)
		s.last = &s.states[0]

		switch {
		case porcupine.CheckOperations(s.model, s.operationsOf(segment)):
			// Porcupine stops as soon as all operations are placed, so its latest step ends the linearization.
			state = *s.last
		case s.budget < 0:
			return porcupine.Unknown
		default:
			return porcupine.Illegal
		}
	}
	return porcupine.Ok
}

// operationsOf returns Porcupine's input for a segment. It is valid until the next call.
func (s *search) operationsOf(segment []entry) []porcupine.Operation {
	s.operations = s.operations[:0]
	for i := range segment {
		e := &segment[i]
		from, to := e.window()
		s.operations = append(s.operations,
			porcupine.Operation{Input: e, Output: e.outcome, Call: from.Seq, Return: to.Seq})
	}
	return s.operations
}
