package checker

import (
	"cmp"
	"math"
	"slices"
	"sort"

	"github.com/anishathalye/porcupine"

	"ticketing/model"
)

// stateBytes approximates the memory that Porcupine needs to cache a state, excluding its one bit per step.
// findOrder charges one step per byte, so that the budget bounds memory as well as time.
const stateBytes = 256

// reorder searches for a linearizable order of the grants of each key that failed in return order, and rebuilds the
// grants in the orders that it finds. It returns a key on which the budget ran out, or none.
func (s *search) reorder() (undecidedKey int) {
	chains := make([][]grantIndex, len(s.h.Keys))
	for i, g := range s.grants {
		if s.failed[g.key] {
			chains[g.key] = append(chains[g.key], grantIndex(i))
		}
	}

	undecidedKey = none
	s.noOrder = make([]bool, len(s.h.Keys))
	s.detached = make([]bool, len(s.h.Ops))
	newTokens := map[uint64]uint64{}
	for key, chain := range chains {
		immovable := slices.DeleteFunc(slices.Clone(chain), s.isMovable)
		switch {
		case !s.fitsInOrder(immovable, model.Always):
			// No order can help. Keep movable grants out of the explanation, because their place is a guess.
			for _, i := range chain {
				s.detached[s.grants[i].acquire] = s.isMovable(i)
			}
		case s.reorderKey(chain, newTokens):
			// The key is linearizable.
		case s.budget > 0:
			s.noOrder[key] = true
		default:
			// An order may still exist, so no conflict between these grants may be reported.
			undecidedKey = key
			for _, i := range chain {
				s.detached[s.grants[i].acquire] = true
			}
		}
	}

	for i := range s.h.Ops {
		op := &s.h.Ops[i]
		op.Token = cmp.Or(newTokens[op.Token], op.Token)
	}
	if err := s.buildGrants(); err != nil {
		panic(err) // permuting tokens cannot make a history malformed
	}
	return undecidedKey
}

// earliestEnd returns the earliest instant at which grant i can end in any order.
func (a *analysis) earliestEnd(i grantIndex) model.Stamp {
	g := a.grants[i]
	a.scheduleAlone(&g)
	return g.end
}

// isMovable reports whether grant i may have ended before its acquire returned. All other grants hold the lock when
// they return, so they must be linearized in return order.
func (a *analysis) isMovable(i grantIndex) bool {
	return !a.returned(a.grants[i].acquire).Before(a.earliestEnd(i))
}

// fitsInOrder reports whether the grants can hold a lock one after another, if it is free from freeAt on.
func (a *analysis) fitsInOrder(grants []grantIndex, freeAt model.Stamp) bool {
	for _, i := range grants {
		g := &a.grants[i]
		a.schedule(g, freeAt.Later(a.called(g.acquire)))
		if !a.fits(i) {
			return false
		}
		freeAt = g.end
	}
	return true
}

// reorderKey reports whether it found a linearizable order for the grants of one key. It records that order in
// newTokens, as a permutation of their tokens.
func (s *search) reorderKey(chain []grantIndex, newTokens map[uint64]uint64) bool {
	for _, r := range s.splitRegions(chain) {
		if s.fitsInOrder(r.grants, r.freeAt) {
			continue
		}
		order := s.findOrder(r)
		if order == nil {
			return false
		}
		for n, token := range order {
			newTokens[token] = s.grants[r.grants[n]].token
		}
	}
	return true
}

// A region is a run of grants that can be ordered independently of the other grants of their key.
type region struct {
	grants []grantIndex
	freeAt model.Stamp // when the previous region has freed the lock
}

// splitRegions splits the grants of one key, given in return order, into regions. This makes the cost of the search
// depend on the concurrency of a history and not on its length.
func (a *analysis) splitRegions(chain []grantIndex) (regions []region) {
	// nextStart[n] and nextEnd[n] are the earliest instants at which any grant after chain[n] can start and end.
	nextStart := slices.Repeat([]model.Stamp{model.Never}, len(chain))
	nextEnd := slices.Clone(nextStart)
	for n := len(chain) - 1; n > 0; n-- {
		nextStart[n-1] = nextStart[n].Earlier(a.called(a.grants[chain[n]].acquire))
		nextEnd[n-1] = nextEnd[n].Earlier(a.earliestEnd(chain[n]))
	}

	first := 0
	freeAt := model.Always
	allEnded := model.Always // by this instant, all grants so far can have ended, whatever their order
	for n, i := range chain {
		late := a.grants[i] // a copy that starts as late as possible
		a.schedule(&late, a.returned(late.acquire))
		allEnded = allEnded.Later(late.end)

		r := region{grants: chain[first : n+1], freeAt: freeAt}
		switch {
		case !nextStart[n].Before(allEnded):
			// The lock is idle before any later acquire is called.
			freeAt = allEnded
		case !a.isMovable(i) && late.start.Before(nextEnd[n]) && late.end == a.earliestEnd(i):
			// This grant is a barrier: no other grant can move across it, and its end does not depend on its start.
			freeAt = late.end
		default:
			continue
		}
		regions = append(regions, r)
		first = n + 1
	}
	return regions
}

// findOrder runs Porcupine on a region. It returns the tokens in a linearizable order, or nil if there is no such order
// or the budget ran out.
func (s *search) findOrder(r region) (tokens []uint64) {
	s.loadRegion(r.grants)
	s.last = &model.Lock{Now: r.freeAt}
	s.stepsLeft = math.MaxInt
	s.stateCost = int64(stateBytes + len(s.steps)/8)
	s.parent = map[*model.Lock]*model.Lock{}
	defer func() { s.parent = nil }()

	budget := s.budget
	found := porcupine.CheckOperations(s.adapter, s.operations)
	if s.budget > 0 {
		s.budget = budget - int64(math.MaxInt-s.stepsLeft) // refund the memory, and charge only the steps
	}
	if !found {
		return nil
	}

	for state := s.last; s.parent[state] != nil; state = s.parent[state] {
		if state.Held && !s.parent[state].Held {
			tokens = append(tokens, state.Token)
		}
	}
	slices.Reverse(tokens)
	return tokens
}

// loadRegion fills s.operations with the steps of grants that may be linearized in any order. Their call and return
// times are ranks that prune the search: a grant that returned before another can end must precede it.
func (s *search) loadRegion(grants []grantIndex) {
	s.clear()
	s.operations = s.operations[:0]
	for rank, i := range grants {
		end := s.earliestEnd(i)
		predecessors := sort.Search(rank, func(n int) bool {
			return !s.returned(s.grants[grants[n]].acquire).Before(end)
		})

		first := len(s.steps)
		g := s.grants[i]
		g.next = i // any grant may have a successor, so each needs an End step
		s.addGrant(&g)
		s.steps[first].Previous = model.AnyToken

		for _, step := range s.steps[first:] {
			s.operations = append(s.operations,
				porcupine.Operation{Input: &step, Call: int64(2 * predecessors), Return: int64(2*rank + 1)})
		}
	}
}
