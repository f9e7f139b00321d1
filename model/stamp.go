package model

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
)

// A Stamp is an instant in a history: a call, a return, or an instant computed from them.
type Stamp struct {
	Seq int64 // position in the history, unique to each call and return
	At  int64 // nanoseconds on the recorder's clock; never decreases as Seq increases
}

// Always precedes every other stamp, and Never follows every other stamp.
var (
	Always = Stamp{Seq: math.MinInt64, At: math.MinInt64}
	Never  = Stamp{Seq: math.MaxInt64, At: math.MaxInt64}
)

// Before reports whether s precedes t. Stamps with equal times are ordered by position.
func (s Stamp) Before(t Stamp) bool { return s.At < t.At || s.At == t.At && s.Seq < t.Seq }

// Compare returns -1 if s precedes t, +1 if t precedes s, and 0 if they are equal.
func (s Stamp) Compare(t Stamp) int {
	return cmp.Or(cmp.Compare(s.At, t.At), cmp.Compare(s.Seq, t.Seq))
}

// Earlier returns the earlier of s and t.
func (s Stamp) Earlier(t Stamp) Stamp {
	if t.Before(s) {
		return t
	}
	return s
}

// Later returns the later of s and t.
func (s Stamp) Later(t Stamp) Stamp {
	if s.Before(t) {
		return t
	}
	return s
}

// After returns the earliest stamp that is at least nanos nanoseconds after s.
func (s Stamp) After(nanos int64) Stamp {
	return s.Later(Stamp{Seq: math.MinInt64, At: s.At + nanos})
}

// String formats s as in a history file: "5@1000" is position 5 at 1,000 ns.
func (s Stamp) String() string { return fmt.Sprintf("%d@%d", s.Seq, s.At) }

// Among formats s's time like [Seconds]. If one of the other stamps has the same time, only their positions show which
// came first, so it adds s's position: "1.500000 s (position 5)". A stamp from [Stamp.After] has none.
func (s Stamp) Among(others []Stamp) string {
	if s.Seq != Always.Seq && slices.ContainsFunc(others, func(t Stamp) bool { return t.At == s.At && t != s }) {
		return fmt.Sprintf("%s (position %d)", Seconds(s.At), s.Seq)
	}
	return Seconds(s.At)
}

// Seconds formats ns as seconds with six decimal places, as traces do: "1.500000 s". It uses nine if six would lose
// precision.
func Seconds(ns int64) string {
	if ns < 0 {
		return "-" + Seconds(-max(ns, -math.MaxInt64))
	}
	return strings.TrimSuffix(fmt.Sprintf("%d.%09d", ns/1e9, ns%1e9), "000") + " s"
}
