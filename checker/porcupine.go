package checker

import (
	"context"

	"github.com/anishathalye/porcupine"

	"ticketing/model"
)

// segmentGrants is the number of grants per Porcupine run. Memory grows quadratically with it, and with fewer grants
// the cost of starting a run dominates.
const segmentGrants = 32

// A search runs Porcupine on the grants of an analysis, with model.Lock as the model. It splits each chain into
// segments and carries the final state of one segment over to the next.
//
// Ordered tokens allow only one order, which Porcupine tries first, so a segment needs just one attempt per step.
type search struct {
	*analysis
	adapter       porcupine.Model
	segmentGrants int   // maximum size of a segment; tests lower it
	budget        int64 // model steps remaining for this history

	segment    grantIndex // first grant of the current segment
	count      int        // number of grants in the segment
	stepsLeft  int        // model steps remaining for the segment
	steps      []model.Step
	operations []porcupine.Operation
	last       *model.Lock // state after the last accepted step

	// These fields are used only during findOrder.
	parent    map[*model.Lock]*model.Lock // predecessor of each state
	stateCost int64                       // budget charged for the memory of each state
}

func newSearch(a *analysis) *search {
	s := &search{analysis: a, segmentGrants: segmentGrants}
	s.adapter = porcupine.Model{
		Init:        func() any { return s.last },
		StepContext: s.step,
		// Porcupine compares only states reached by the same set of steps. If b is no later than a, it permits
		// everything that a does, so a need not be explored.
		Equal: func(a, b any) bool {
			x, y := a.(*model.Lock), b.(*model.Lock)
			return !x.Now.Before(y.Now) && !x.Until.Before(y.Until)
		},
	}
	return s
}

// step adapts model.Lock to Porcupine. Once the budget is spent it rejects every step, which ends the search.
func (s *search) step(_ context.Context, state, input, _ any) (bool, any) {
	if s.stepsLeft == 0 || s.budget <= 0 {
		return false, state
	}
	s.stepsLeft--
	s.budget--

	lock := *state.(*model.Lock)
	step := input.(*model.Step)
	if step.Effect == model.Grant && step.Previous == 0 {
		lock = model.Lock{Now: model.Always} // the chain of another key starts here
	}
	next, ok := lock.Step(step)
	if !ok {
		return false, state
	}
	s.last = new(next)
	if s.parent != nil {
		s.parent[s.last] = state.(*model.Lock)
		s.budget -= s.stateCost
	}
	return true, s.last
}

// crossCheck reports whether Porcupine confirms the linear pass's verdict on every key. If it disagrees or runs out of
// budget, s.segment is where it stopped.
func (s *search) crossCheck() bool {
	// Keys that passed share segments, because starting Porcupine costs more than checking a short chain.
	s.last = &model.Lock{}
	s.clear()
	for i, g := range s.grants {
		if g.previous == none && !s.failed[g.key] && !s.addChain(grantIndex(i)) {
			return false
		}
	}
	if !s.checkSegment() {
		return false
	}

	// Each key that failed must be rejected on its own.
	for i, g := range s.grants {
		s.clear()
		if g.previous == none && s.failed[g.key] && s.addChain(grantIndex(i)) && s.checkSegment() {
			return false
		}
	}
	return true
}

// addChain adds grant i and its successors. It returns false as soon as a segment is rejected.
func (s *search) addChain(i grantIndex) bool {
	for ; i != none; i = s.grants[i].next {
		if !s.add(i) {
			return false
		}
	}
	return true
}

func (s *search) clear() {
	s.steps = s.steps[:0]
	s.count = 0
}

// add appends grant i to the segment. If the segment is full, add checks it first and returns false if it is rejected.
func (s *search) add(i grantIndex) bool {
	if s.count == s.segmentGrants {
		if !s.checkSegment() {
			return false
		}
		s.clear()
	}
	if s.count == 0 {
		s.segment = i
	}
	s.count++
	s.addGrant(&s.grants[i])
	return true
}

// checkSegment reports whether Porcupine accepts the current segment.
func (s *search) checkSegment() bool {
	s.makeOperations()
	return porcupine.CheckOperations(s.adapter, s.operations)
}

// makeOperations wraps the steps for Porcupine. They are all concurrent, because model.Lock enforces their time
// bounds itself. Porcupine tries them in call order.
func (s *search) makeOperations() {
	s.stepsLeft = len(s.steps)
	s.operations = s.operations[:0]
	for n := range s.steps {
		s.operations = append(s.operations, porcupine.Operation{
			Input: &s.steps[n], Call: int64(n), Return: int64(len(s.steps) + n)})
	}
}

// addGrant appends the steps of g. It omits the End step if g may hold the lock forever.
func (s *search) addGrant(g *grant) {
	start := model.Step{Effect: model.Grant, From: s.called(g.acquire), To: s.returned(g.acquire), Token: g.token,
		Lease: s.lease(g)}
	if g.previous != none {
		start.Previous = s.grants[g.previous].token
	}
	end := model.Step{Effect: model.End, From: g.maybeReleasedAt, To: model.Never, Token: g.token}
	if g.released != none {
		start.Lease = model.Unending
		end.From, end.To = s.called(g.released), s.returned(g.released)
	}
	if g.notFound != none {
		end.To = end.To.Earlier(s.returned(g.notFound))
	}

	s.steps = append(s.steps, start)
	if g.renewal != none {
		r := &s.renewals[g.renewal]
		s.steps = append(s.steps,
			model.Step{Effect: model.Extend, From: r.last, To: model.Never, Until: r.until, Token: g.token})
	}
	if g.next != none || end.To != model.Never {
		s.steps = append(s.steps, end)
	}
	if g.releasedAgain != none {
		s.steps = append(s.steps, end) // the model rejects a second End
	}
}
