package checker

import (
	"context"

	"github.com/anishathalye/porcupine"

	"ticketing/model"
)

const (
	// segmentGrants is how many grants Porcupine judges at once. Its memory grows with the square of that; fewer
	// cost more to start than to search.
	segmentGrants = 32
	// DefaultBudget is how many steps Porcupine takes for a history unless a judge has another one. No legal history takes
	// more. Steps are counted because a time limit would not end twice in the same place.
	DefaultBudget = 1_000_000_000
)

// search is the second judge: Porcupine looks for an order of the begins and ends of a key's grants that model.Lock
// allows. It gets segments of consecutive grants: of what was before, only the last state matters.
//
// Only one order can be possible, and Porcupine tries that one first. So it gets no more tries than there are steps.
type search struct {
	*grants
	segmentGrants int
	segment       int32                       // the first grant of the segment
	count         int                         // of its grants
	left          int64                       // steps of the budget
	tries         int                         // steps of the segment
	cost          int64                       // steps of the budget that a possible step takes besides
	last          *model.Lock                 // after the last step that was possible
	before        map[*model.Lock]*model.Lock // the state before each, while an order is searched for
	steps         []model.Step
	operations    []porcupine.Operation
	states        []model.Lock
	adapter       porcupine.Model
}

func newSearch(gs *grants) *search {
	s := &search{grants: gs, segmentGrants: segmentGrants}
	s.adapter = porcupine.Model{
		Init:        func() any { return s.last },
		StepContext: s.step,
		// The same steps led to both states. If b is no later than a, it allows whatever a allows.
		Equal: func(a, b any) bool {
			x, y := a.(*model.Lock), b.(*model.Lock)
			return !x.Now.Before(y.Now) && !x.Until.Before(y.Until)
		},
	}
	return s
}

// step is the adapter from Porcupine to model.Lock. Without tries left it refuses, which soon ends the search.
func (s *search) step(_ context.Context, state, input, _ any) (bool, any) {
	if s.tries == 0 || s.left <= 0 {
		return false, state
	}
	s.tries--
	s.left--
	lock, step := *state.(*model.Lock), input.(*model.Step)
	if step.Effect == model.Grant && step.Previous == 0 {
		lock = model.Lock{Now: model.Always} // of the next key
	}
	next, ok := lock.Step(step)
	if !ok {
		return false, state
	}
	s.last = s.store(next)
	if s.before != nil {
		s.before[s.last] = state.(*model.Lock)
		s.left -= s.cost
	}
	return true, s.last
}

// store stores a state. It allocates many at once, which saves a twentieth of the time.
func (s *search) store(l model.Lock) *model.Lock {
	if len(s.states) == cap(s.states) {
		s.states = make([]model.Lock, 0, 256)
	}
	s.states = append(s.states, l)
	return &s.states[len(s.states)-1]
}

// run judges each key, and compares the verdict with that of the greedy judge. It returns Pass if they agree, and
// otherwise the first grant of the segment that decides.
//
// To start Porcupine takes longer than to judge a short key, so keys that should be legal share their segments.
func (s *search) run() (Verdict, int32) {
	s.last = &model.Lock{}
	for _, illegal := range []bool{false, true} {
		s.clear()
		for first := range s.list {
			g := &s.list[first]
			if g.previous >= 0 || s.found.illegal[g.key] != illegal {
				continue
			}
			legal := true
			for i := int32(first); legal && i >= 0; i = s.list[i].next {
				legal = s.add(i)
			}
			if illegal {
				legal = legal && s.judge()
				s.clear()
			}
			if legal == illegal {
				return s.undecided(), s.segment
			}
		}
		if !s.judge() {
			return s.undecided(), s.segment
		}
	}
	return Pass, -1
}

func (s *search) undecided() Verdict {
	if s.left <= 0 {
		return Unknown
	}
	return InternalError
}

func (s *search) clear() { s.steps, s.count = s.steps[:0], 0 }

// add adds a grant to the segment. If that is full, it is judged first, and add says whether it is legal.
func (s *search) add(i int32) bool {
	if s.count == s.segmentGrants {
		if !s.judge() {
			return false
		}
		s.clear()
	}
	if s.count == 0 {
		s.segment = i
	}
	s.count++
	s.addGrant(&s.list[i])
	return true
}

// judge says whether the segment is legal.
func (s *search) judge() bool {
	s.makeOperations()
	return porcupine.CheckOperations(s.adapter, s.operations)
}

// makeOperations makes operations of the steps. model.Lock knows the instants, so Porcupine gets all operations as
// concurrent. It tries them in the order of their calls.
func (s *search) makeOperations() {
	s.tries, s.operations = len(s.steps), s.operations[:0]
	for n := range s.steps {
		s.operations = append(s.operations, porcupine.Operation{
			Input: &s.steps[n], Call: int64(n), Return: int64(len(s.steps) + n)})
	}
}

// addGrant adds the begin of a grant, and its end unless it may be held for ever.
func (s *search) addGrant(g *grant) {
	begin := model.Step{Effect: model.Grant, From: s.called(g.op), To: s.returned(g.op), Token: g.token,
		Lease: s.lease(g)}
	if g.previous >= 0 {
		begin.Previous = s.list[g.previous].token
	}
	end := model.Step{Effect: model.End, From: g.mayEnd, To: model.Never, Token: g.token}
	if g.released >= 0 {
		begin.Lease = model.Unending
		end.From, end.To = s.called(g.released), s.returned(g.released)
	}
	if g.notFound >= 0 && s.returned(g.notFound).Before(end.To) {
		end.To = s.returned(g.notFound)
	}
	s.steps = append(s.steps, begin)
	if g.renewal >= 0 {
		r := &s.renewals[g.renewal]
		s.steps = append(s.steps,
			model.Step{Effect: model.Extend, From: r.last, To: model.Never, Until: r.until, Token: g.token})
	}
	if g.next >= 0 || end.To != model.Never {
		s.steps = append(s.steps, end)
	}
	if g.releasedAgain >= 0 {
		s.steps = append(s.steps, end) // which is one too many
	}
}
