package checker

import (
	"cmp"
	"math"
	"slices"
	"sort"

	"github.com/anishathalye/porcupine"

	"ticketing/model"
)

// stateBytes is about what Porcupine needs to remember a state, besides a bit for each step. While it looks for an
// order, each byte costs a step of the budget.
const stateBytes = 256

// number returns a history whose tokens are numbers. If they were words or missing, they grow from grant to grant now,
// in the order in which the acquires returned. Releases and renewals have the numbers of their grants.
func (gs *grants) number(h *model.History) (*model.History, error) {
	if h.Header.Tokens != model.TokensUnordered {
		return h, nil
	}
	if err := gs.check.Validate(h); err != nil {
		return nil, err
	}
	n, order := *h, make([]int32, len(h.Ops))
	n.Ops, n.Header.Tokens = slices.Clone(h.Ops), model.TokensByKey
	for i := range order {
		order[i] = int32(i)
		if op := &n.Ops[i]; op.Outcome == model.Granted || op.Kind == model.Acquire && op.Token != 0 {
			op.Token = uint64(op.Return.Seq)
		}
	}
	slices.SortFunc(order, func(a, b int32) int {
		return cmp.Or(compareHolders(&h.Ops[a], &h.Ops[b]), cmp.Compare(h.Ops[a].Call.Seq, h.Ops[b].Call.Seq))
	})
	last, doubt := uint64(0), false // of a holder: its last grant, and whether it may have got another one
	for i, o := range order {
		if i == 0 || compareHolders(&h.Ops[order[i-1]], &h.Ops[o]) != 0 {
			last, doubt = 0, false
		}
		op := &n.Ops[o]
		success := op.Outcome == model.Released || op.Outcome == model.Renewed
		switch {
		case op.Kind == model.Acquire && op.Token != 0:
			last = op.Token
		case op.Kind == model.Acquire:
			doubt = doubt || op.Outcome == model.Indeterminate
		case last == 0: // it says nothing of a grant
			if success && !doubt && h.Ops[o].Token == 0 {
				gs.notHeld = append(gs.notHeld, o)
			}
			call, returned := op.Call, op.Return
			*op = model.Op{Kind: model.Acquire, Outcome: model.Indeterminate, Key: op.Key, Call: call, Return: returned}
		default:
			if op.Token = last; success && doubt {
				op.Outcome = model.Indeterminate
			}
		}
	}
	return &n, nil
}

// compareHolders compares what holds the lock after a grant: its token, or the process if there is none.
func compareHolders(a, b *model.Op) int {
	if c := cmp.Or(cmp.Compare(a.Key, b.Key), cmp.Compare(a.Token, b.Token)); c != 0 || a.Token != 0 {
		return c
	}
	return cmp.Compare(a.Client, b.Client)
}

// order looks for a possible order of the grants of each key that is illegal in the order of returns. It returns a key
// for which the budget was not enough, or -1.
func (s *search) order() (undecided int) {
	undecided, s.noOrder, s.apart = -1, make([]bool, len(s.h.Keys)), make([]bool, len(s.h.Ops))
	chains, numbers := make([][]int32, len(s.h.Keys)), map[uint64]uint64{}
	for i := range s.list {
		if key := s.list[i].key; s.found.illegal[key] {
			chains[key] = append(chains[key], int32(i))
		}
	}
	for key, chain := range chains {
		certain := !s.isOrder(slices.DeleteFunc(slices.Clone(chain), s.isMovable), model.Always)
		found := certain || s.orderKey(chain, numbers)
		if s.noOrder[key] = !found && s.left > 0; !found && s.left <= 0 {
			undecided = key
		}
		for _, i := range chain { // no verdict blames a movable grant, nor any grant of a key that is undecided
			s.apart[s.list[i].op] = certain && s.isMovable(i) || undecided == key
		}
	}
	for i := range s.h.Ops {
		s.h.Ops[i].Token = cmp.Or(numbers[s.h.Ops[i].Token], s.h.Ops[i].Token)
	}
	if err := s.load(s.h); err != nil {
		panic(err) // it was loaded before
	}
	s.place()
	return undecided
}

// isMovable says whether grant i may have ended before its acquire returned. The order of all other grants of a key is
// certain: that of their returns.
func (s *search) isMovable(i int32) bool {
	g := &s.list[i]
	s.endAfter(g, s.called(g.op))
	return !s.returned(g.op).Before(g.end)
}

// isOrder says whether some grants of a key are possible one after another.
func (s *search) isOrder(grants []int32, now model.Stamp) bool {
	for _, i := range grants {
		g := &s.list[i]
		s.endAfter(g, now.Later(s.called(g.op)))
		if s.returned(g.op).Before(g.start) || s.compareReleases(i).property != "" {
			return false
		}
		now = g.end
	}
	return true
}

// orderKey finds an order for the grants of a key, if there is one, and notes their new numbers. It cuts them into
// regions: where the lock is idle until the next call, or after a grant that ends at the same instant wherever it
// begins, and later than any grant before can begin.
func (s *search) orderKey(chain []int32, numbers map[uint64]uint64) bool {
	later := make([]grant, len(chain)+1) // the earliest instants of the grants from one on
	later[len(chain)].start, later[len(chain)].end = model.Never, model.Never
	for n := len(chain) - 1; n >= 0; n-- {
		s.isMovable(chain[n])
		if later[n] = s.list[chain[n]]; later[n+1].start.Before(later[n].start) {
			later[n].start = later[n+1].start
		}
		if later[n+1].end.Before(later[n].end) {
			later[n].end = later[n+1].end
		}
	}
	first, now, latest := 0, model.Always, model.Always
	for n, i := range chain {
		g, returned := &s.list[i], s.returned(s.list[i].op)
		fixed, end := !s.isMovable(i), g.end
		s.endAfter(g, returned)
		fixed = fixed && end == g.end && returned.Before(later[n+1].end)
		if latest = latest.Later(g.end); !later[n+1].start.Before(latest) {
			end = latest
		} else if !fixed {
			continue
		}
		if region := chain[first : n+1]; !s.isOrder(region, now) {
			order := s.findOrder(region, now)
			if order == nil {
				return false
			}
			for at, token := range order {
				numbers[token] = s.list[region[at]].token
			}
		}
		first, now = n+1, end
	}
	return true
}

// findOrder lets Porcupine look for an order of some grants. It returns their tokens in that order, or nothing.
func (s *search) findOrder(region []int32, now model.Stamp) []uint64 {
	s.clear()
	var times [][2]int64 // by step, the call and the return
	for at, i := range region {
		// A grant that must begin before this one can end comes before it.
		s.isMovable(i)
		end := s.list[i].end
		before := sort.Search(at, func(n int) bool { return !s.returned(s.list[region[n]].op).Before(end) })
		g := s.list[i]
		g.next = i // any other grant may come next, so this one ends
		s.addGrant(&g)
		s.steps[len(times)].Previous = model.AnyToken
		for len(times) < len(s.steps) {
			times = append(times, [2]int64{int64(2 * before), int64(2*at + 1)})
		}
	}
	s.makeOperations()
	for n, t := range times {
		s.operations[n].Call, s.operations[n].Return = t[0], t[1]
	}
	s.last, s.tries, s.cost = &model.Lock{Now: now}, math.MaxInt, int64(stateBytes+len(times)/8)
	left := s.left
	s.before = map[*model.Lock]*model.Lock{}
	found := porcupine.CheckOperations(s.adapter, s.operations)
	before := s.before
	if s.before = nil; s.left > 0 {
		s.left = left - int64(math.MaxInt-s.tries) // the memory is free again
	}
	if !found {
		return nil
	}
	var tokens []uint64
	for state := s.last; before[state] != nil; state = before[state] {
		if state.Held && !before[state].Held {
			tokens = append(tokens, state.Token)
		}
	}
	slices.Reverse(tokens)
	return tokens
}
