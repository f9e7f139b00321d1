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
	Exercised    Set // the client was in a situation in which it could have broken the invariant
	Broken       Set // a subset of Exercised
	Unobservable Set // the client's traits rule out such situations
	Partial      Set // the client's design kept a part of the invariant from being checked; see [rule.Rule.Unchecked]
}
