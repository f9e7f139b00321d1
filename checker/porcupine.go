package checker

import (
	"slices"

	"github.com/anishathalye/porcupine"

	"ticketing/model"
)

// segmentOps is the maximum number of operations passed to Porcupine at a time. The limit is needed because Porcupine's
// memory use grows quadratically. Nearly all simulated histories fit in one segment per key.
const segmentOps = 64

// A search runs Porcupine on [model.Lock], using the reductions in reduce.go to prune candidate orderings.
type search struct {
	*analysis
	newLock    func(model.Header) porcupine.Model // model.Lock, unless a test substitutes a broken model
	lock       porcupine.Model                    // the model for the current history
	segmentOps int
	budget     int64 // steps remaining for the current history; negative once exceeded

	// These buffers are reused.
	entries    []entry
	operations []porcupine.Operation
}

// searchState is a state of model.Lock, plus the number of updates that led to it.
type searchState struct {
	lock any
	turn int32
}

// checkKey determines whether the operations on one key are linearizable. It splits them into segments and checks each
// segment starting from the state in which the previous one ended.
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

		// Replay the linearization to get the segment's final state. After a successful check of a single partition,
		// Porcupine returns exactly one complete linearization, as a list of operation indices.
		for _, i := range info.PartialLinearizations()[0][0] {
			_, state = s.apply(state, &segment[i])
		}
	}
	return porcupine.Ok
}

// modelFrom returns the Porcupine model for a segment that starts in the given state. The model wraps model.Lock and
// prunes the search using the reductions in reduce.go. Once the budget runs out, the model ends the search by rejecting
// every step.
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

// apply reports whether model.Lock allows e in the given state and returns the resulting state.
func (s *search) apply(state searchState, e *entry) (ok bool, next searchState) {
	ok, state.lock = s.lock.Step(state.lock, e.op, e.outcome)
	if e.isUpdate() {
		state.turn++
	}
	return ok, state
}

// operationsOf converts a segment to Porcupine operations. The result is valid until the next call.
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
