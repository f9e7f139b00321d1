package checker

import (
	"slices"

	"ticketing/model"
)

// checkTimeouts reports acquires that timed out even though their key was definitely free for the whole call. It must
// run after the grants are scheduled, and skips keys that already failed.
func (a *analysis) checkTimeouts() {
	if !a.h.Header.CheckTimeouts {
		return
	}

	// unknownFrom[key] is the earliest time at which the key may be held by a grant that no caller saw.
	unknownFrom := slices.Repeat([]model.Stamp{model.Never}, len(a.h.Keys))
	for _, t := range a.h.Taints {
		unknownFrom[t.Key] = model.Always
	}
	var timeouts []opIndex
	for i := range opIndex(len(a.h.Ops)) {
		switch op := &a.h.Ops[i]; {
		case op.Outcome == model.TimedOut && !a.failed[op.Key]:
			timeouts = append(timeouts, i)
		case op.Outcome == model.Indeterminate && op.Kind == model.Acquire && op.Token == 0:
			unknownFrom[op.Key] = unknownFrom[op.Key].Earlier(a.called(i))
		}
	}

	// Visit the timed-out acquires from newest to oldest. For each key, latest[key] tracks the last grant that could
	// have started before the current acquire returned.
	slices.SortFunc(timeouts, func(i, j opIndex) int { return a.h.Ops[j].Return.Compare(a.h.Ops[i].Return) })
	latest := slices.Clone(a.tails)
	var violations []violation
	for _, i := range timeouts {
		key := a.h.Ops[i].Key
		for latest[key] != none && a.returned(i).Before(a.grants[latest[key]].start) {
			latest[key] = a.grants[latest[key]].previous
		}

		v := violation{property: TimedOutWhileFree, op: i, other: none, holder: latest[key]}
		if v.holder != none {
			v.other = a.provenEnded(&a.grants[v.holder], a.called(i))
		}
		if (v.holder == none || v.other != none) && a.returned(i).Before(unknownFrom[key]) {
			violations = append(violations, v)
			a.failed[key] = true
		}
	}
	for _, v := range slices.Backward(violations) {
		a.report(v)
	}
}

// provenEnded returns an operation proving that g ended before the given instant, or none.
func (a *analysis) provenEnded(g *grant, before model.Stamp) opIndex {
	for _, i := range []opIndex{g.released, g.notFound} {
		if i != none && a.returned(i).Before(before) {
			return i
		}
	}
	return none
}
