package invariant

import (
	"slices"

	"ticketing/model/rule"
	"ticketing/model/trace"
)

// A Set is a set of invariants, with room for 64. Bit i stands for rule.Invariant(i).
type Set uint64

// Every is the set of all invariants.
const Every Set = 1<<rule.NumInvariants - 1

// only returns the set that has just i.
func only(i rule.Invariant) Set { return 1 << i }

// SetOf returns the set with the invariant of the given ID. It is empty if there is no such invariant.
func SetOf(id string) Set {
	if i := slices.IndexFunc(rule.Invariants, func(r rule.Rule) bool { return r.ID == id }); i >= 0 {
		return 1 << i
	}
	return 0
}

// A Score says what one run showed about each invariant.
type Score struct {
	Exercised    Set // there was an occasion without an exemption, so the client could have broken the invariant
	Broken       Set // a subset of Exercised
	Unobservable Set // the client's traits rule out any occasion

	Occasions [rule.NumInvariants]uint32 // how often the invariant required something, exempt or not
	Exempt    [rule.NumInvariants]uint32 // how many of those occasions were exempt

	BrokenAt [rule.NumInvariants]trace.Time // the time of the latest violation, or 0 if there was none
}

// count records an occasion of an invariant.
func (r *run) count(i rule.Invariant, exempt bool) {
	r.score.Occasions[i]++
	if exempt {
		r.score.Exempt[i]++
	} else {
		r.score.Exercised |= only(i)
	}
}

// excuse applies where the client has done what i forbids, unless an exemption applies. It returns exempt, and counts
// the occasion if that is true.
func (r *run) excuse(i rule.Invariant, exempt bool) bool {
	if exempt {
		r.count(i, true)
	}
	return exempt
}

// excuseOnce is excuse for something that is overdue, and therefore checked again in every step. excused has the
// invariants for which that call or orphan has been counted already.
func (r *run) excuseOnce(excused *Set, i rule.Invariant, exempt bool) bool {
	if exempt && *excused&only(i) == 0 {
		*excused |= only(i)
		r.count(i, true)
	}
	return exempt
}

// countUnlessExcused counts an occasion at its end, unless excuseOnce has counted it before.
func (r *run) countUnlessExcused(excused Set, i rule.Invariant, exempt bool) {
	if excused&only(i) == 0 {
		r.count(i, exempt)
	}
}

// allows is excuse for a judgment that mixes exemptions with reasons which the invariant itself names, such as a cancel
// for a failure. It returns the judgment, and counts an exempt occasion only if an exemption has had a part in it.
func (r *run) allows(i rule.Invariant, isLegal func() bool) bool {
	r.exempted = false
	legal := isLegal()
	r.excuse(i, legal && r.exempted)
	return legal
}

// exempt reports whether the exemption with a name applies, given its condition.
func (r *run) exempt(name string, condition bool) bool {
	if !condition || name == r.config.disabled {
		return false
	}
	r.exempted = true
	return true
}
