package checker

import (
	"cmp"
	"slices"
	"sort"

	"github.com/anishathalye/porcupine"

	"ticketing/model"
)

const (
	// stateBytes approximates the memory that Porcupine needs to cache a state, excluding its one bit per grant.
	stateBytes = 256
	// orderMemoryMax bounds the memory of one search for an order, in bytes.
	orderMemoryMax = 500 << 20
)

// reorder searches for a linearizable order of the grants of each key that failed in return order, and rebuilds the
// grants in the orders that it finds.
func (s *search) reorder() {
	chains := make([][]grantIndex, len(s.h.Keys))
	for i, g := range s.grants {
		if s.failed[g.key] {
			chains[g.key] = append(chains[g.key], grantIndex(i))
		}
	}

	s.undecided = make([]bool, len(s.h.Keys))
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
		case s.budget >= 0 && !s.outOfMemory:
			s.noOrder[key] = true
		default:
			// An order may still exist, so no conflict between these grants may be reported.
			s.undecided[key] = true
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

// A placement is a grant at the end of a partial order.
type placement struct {
	token    uint64
	end      model.Stamp
	previous *placement
}

// findOrder returns the tokens of a region in an order that the linear pass accepts, or nil if there is none or the
// budget ran out. Porcupine serves as a backtracking search over whole grants here. The lock model then verifies the
// order that it found.
func (s *search) findOrder(r region) (tokens []uint64) {
	// The call and return times are ranks. They say that A precedes B if B cannot have ended when A returns.
	operations := make([]porcupine.Operation, len(r.grants))
	for rank, i := range r.grants {
		end := s.earliestEnd(i)
		predecessors := sort.Search(rank, func(n int) bool {
			return !s.returned(s.grants[r.grants[n]].acquire).Before(end)
		})
		operations[rank] = porcupine.Operation{Input: i, Call: int64(2 * predecessors), Return: int64(2*rank + 1)}
	}

	last := &placement{end: r.freeAt}
	memory := 0
	found := porcupine.CheckOperations(porcupine.Model{
		Init: func() any { return last },
		Step: func(state, input, _ any) (bool, any) {
			previous, i := state.(*placement), input.(grantIndex)
			if s.budget--; s.budget < 0 || memory > orderMemoryMax || !s.fitsInOrder([]grantIndex{i}, previous.end) {
				return false, nil
			}
			memory += stateBytes + len(operations)/8
			last = &placement{token: s.grants[i].token, end: s.grants[i].end, previous: previous}
			return true, last
		},
		// Porcupine asks whether a new state x repeats an explored state y with the same grants. If y frees the lock no
		// later than x, then x cannot succeed where y failed.
		Equal: func(x, y any) bool { return !x.(*placement).end.Before(y.(*placement).end) },
	}, operations)
	if !found {
		s.outOfMemory = memory > orderMemoryMax
		if s.outOfMemory {
			s.budget -= int64(memory) // such a search takes seconds, so the budget must limit how many there are
		}
		return nil
	}

	for p := last; p.previous != nil; p = p.previous {
		tokens = append(tokens, p.token)
	}
	slices.Reverse(tokens)
	return tokens
}
