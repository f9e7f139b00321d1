package checker

import (
	"slices"

	"github.com/anishathalye/porcupine"

	"ticketing/model"
)

// segmentOps is the number of operations of one key that Porcupine gets at a time. Its memory grows with the square of
// that number. Nearly all simulated histories fit into one segment per key.
const segmentOps = 64

// A search runs Porcupine on [model.Lock], restricted by the reductions.
type search struct {
	*analysis
	newLock    func(model.Header) porcupine.Model // model.Lock; tests substitute a wrong one
	lock       porcupine.Model                    // its result for the current history
	segmentOps int
	budget     int64 // steps remaining for the current history; negative once a step was denied

	// These buffers are reused.
	entries    []entry
	operations []porcupine.Operation
}

// searchState is a state of model.Lock, plus the number of updates that led to it.
type searchState struct {
	lock any
	turn int32
}

// checkKey decides whether the operations of one key are linearizable. Each segment starts from the state in which
// Porcupine's linearization of the previous segment ended.
func (s *search) checkKey(entries []entry) porcupine.CheckResult {
	if len(entries) > s.segmentOps {
		s.sortBySchedule(entries)
	}

	state := searchState{lock: s.lock.Init()}
	remaining := len(entries)
	for segment := range slices.Chunk(entries, s.segmentOps) {
		if remaining -= len(segment); remaining > 0 {
			pinEnd(segment)
		}

		result, info := porcupine.CheckOperationsVerbose(s.modelFrom(state), s.operationsOf(segment), 0)
		if s.budget < 0 {
			return porcupine.Unknown
		}
		if result != porcupine.Ok {
			return result
		}

		// A linearizable history of one partition has one linearization, which is complete. It lists the operations by
		// their index.
		for _, i := range info.PartialLinearizations()[0][0] {
			_, state = s.apply(state, &segment[i])
		}
	}
	return porcupine.Ok
}

// modelFrom returns the model for a segment that starts in the given state. It is model.Lock, except that it also
// rejects the orders that the reductions exclude. Once the budget is exhausted it rejects everything, which ends the
// search.
func (s *search) modelFrom(start searchState) porcupine.Model {
	return porcupine.Model{
		Init: func() any { return start },
		Step: func(state, input, _ any) (bool, any) {
			before, e := state.(searchState), input.(*entry)
			if e.isUpdate() && e.turn != before.turn {
				return false, nil
			}
			if s.budget--; s.budget < 0 {
				return false, nil
			}
			ok, after := s.apply(before, e)
			return ok && !e.deadline.Before(after.lock.(model.State).Now), after
		},
	}
}

// apply reports whether model.Lock lets e take effect in the given state, and returns the state after that.
func (s *search) apply(state searchState, e *entry) (ok bool, next searchState) {
	ok, state.lock = s.lock.Step(state.lock, e.op, e.outcome)
	if e.isUpdate() {
		state.turn++
	}
	return ok, state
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
