package invariant

import (
	"slices"

	"ticketing/model/rule"
)

// A Set is a set of invariants. Bit i stands for rule.Invariant(i).
type Set uint32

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

// exempt reports whether the exemption with a name applies, given its condition.
func (r *run) exempt(name string, condition bool) bool { return condition && name != r.config.disabled }
