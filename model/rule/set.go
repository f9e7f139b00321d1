package rule

import (
	"math/bits"
	"slices"
)

// A Set is a set of invariants, with room for 64. Bit i stands for Invariant(i).
type Set uint64

// The invariants of the contract, those of the policy, and both together.
const (
	OfContract Set = 1<<NumContract - 1
	OfPolicy       = Every &^ OfContract
	Every      Set = 1<<NumInvariants - 1
)

// Set returns the set whose only element is i.
func (i Invariant) Set() Set { return 1 << i }

// SetOf returns the set with the invariant of the given ID. It is empty if there is no such invariant.
func SetOf(id string) Set {
	if i := slices.IndexFunc(Invariants, func(r Rule) bool { return r.ID == id }); i >= 0 {
		return 1 << i
	}
	return 0
}

// Has reports whether i is in s.
func (s Set) Has(i Invariant) bool { return s&i.Set() != 0 }

// All yields the elements of s in the order of the table.
func (s Set) All(yield func(Invariant) bool) {
	for ; s != 0 && yield(Invariant(bits.TrailingZeros64(uint64(s)))); s &= s - 1 {
	}
}
