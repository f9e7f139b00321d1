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
	model       porcupine.Model
	segmentOps  int
	budget      int64        // steps remaining for the current history; negative once a step was denied
	outOfMemory bool         // whether the latest failed search for an order reached orderMemoryMax
	last        *searchState // the result of the latest successful step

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
	ok, next.lock = e.apply(&s.h.Header, next.lock, output.(model.Outcome))
	if !ok || e.deadline.Before(next.lock.Now) {
		return false, nil
	}
	s.states = append(s.states, next)
	s.last = &s.states[len(s.states)-1]
	return true, s.last
}

// apply steps the lock model by e.
//
// With uncertain clocks, the call point of an Indeterminate release can precede its own grant. It has no effect there,
// so it is applied again directly after the grant, which is the first instant at which it can have one.
func (e *entry) apply(h *model.Header, lock model.State, outcome model.Outcome) (bool, model.State) {
	ok, lock := lock.Step(h, e.op, outcome)
	if r := e.unknownRelease; ok && r != nil && !lock.Now.Before(h.Earliest(r.Call)) {
		return lock.Step(h, r, model.Indeterminate)
	}
	return ok, lock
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
		from, to := e.window(&s.h.Header)
		s.operations = append(s.operations,
			porcupine.Operation{Input: e, Output: e.outcome, Call: from.Seq, Return: to.Seq})
	}
	if s.h.Header.UncertaintyNanos > 0 {
		s.renumber(segment)
	}
	return s.operations
}

// renumber gives s.operations new positions, for windows that clock uncertainty has widened. Nanoseconds would not do:
// Porcupine treats equal times as concurrent, and would try every order of the points that share one.
func (s *search) renumber(segment []entry) {
	type endpoint struct {
		at       model.Stamp
		position *int64
	}
	endpoints := make([]endpoint, 0, 2*len(segment))
	for i := range segment {
		from, to := segment[i].window(&s.h.Header)
		o := &s.operations[i]
		endpoints = append(endpoints, endpoint{at: from, position: &o.Call}, endpoint{at: to, position: &o.Return})
	}

	slices.SortStableFunc(endpoints, func(x, y endpoint) int { return x.at.Compare(y.at) })
	for n, p := range endpoints {
		*p.position = int64(n)
	}
}
