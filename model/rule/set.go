package rule

import (
	"math/bits"
	"slices"
)

// A Set is a bit set of up to 64 invariants. Bit i represents Invariant(i).
type Set uint64

// Predefined sets: the contract invariants, the policy invariants, and their union.
const (
	OfContract Set = 1<<NumContract - 1
	OfPolicy       = Every &^ OfContract
	Every      Set = 1<<NumInvariants - 1
)

// Set returns the set whose only element is i.
func (i Invariant) Set() Set { return 1 << i }

// SetOf returns a set containing only the invariant with the given ID, or the empty set if there is no such invariant.
func SetOf(id string) Set {
	if i := slices.IndexFunc(Invariants, func(r Rule) bool { return r.ID == id }); i >= 0 {
		return 1 << i
	}
	return 0
}

// Has reports whether i is in s.
func (s Set) Has(i Invariant) bool { return s&i.Set() != 0 }

// All yields the elements of s in increasing order.
func (s Set) All(yield func(Invariant) bool) {
	for ; s != 0 && yield(Invariant(bits.TrailingZeros64(uint64(s)))); s &= s - 1 {
	}
}

// Len returns the number of invariants in s.
func (s Set) Len() int { return bits.OnesCount64(uint64(s)) }
