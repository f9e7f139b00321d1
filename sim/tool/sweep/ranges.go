package sweep

import (
	"fmt"
	"slices"
	"sort"
	"strings"
)

// A Range is the half-open interval of seeds [From, To). To must not be less than From.
type Range struct{ From, To uint64 }

func (r Range) len() uint64 { return r.To - r.From }

// head returns the first n seeds of r, or all of r if it has fewer.
func (r Range) head(n uint64) Range { return Range{From: r.From, To: r.From + min(r.len(), n)} }

// String formats r as "From..To".
func (r Range) String() string { return fmt.Sprintf("%d..%d", r.From, r.To) }

// MarshalText encodes r like [Range.String].
func (r Range) MarshalText() ([]byte, error) { return []byte(r.String()), nil }

// UnmarshalText parses "From..To", with numbers as in [ParseNumber].
func (r *Range) UnmarshalText(text []byte) error {
	from, to, ok := parsePair(text, "..")
	if !ok {
		return fmt.Errorf("%q is not A..B with 0 <= A <= B < 2^64", text)
	}
	r.From, r.To = from, to
	return nil
}

// parsePair parses two numbers separated by sep and checks that a <= b.
func parsePair(text []byte, sep string) (a, b uint64, ok bool) {
	left, right, _ := strings.Cut(string(text), sep)
	a, errA := ParseNumber(left)
	b, errB := ParseNumber(right)
	return a, b, errA == nil && errB == nil && a <= b
}

// Ranges is a set of seeds. Its ranges are sorted and neither overlap nor touch.
type Ranges []Range

// add adds ranges to the set. They may be unsorted, overlapping or empty.
func (r *Ranges) add(ranges ...Range) {
	for _, x := range ranges {
		if x.len() == 0 {
			continue
		}

		// Merge x with set[i:j], the ranges that it overlaps or touches.
		set := *r
		i := sort.Search(len(set), func(i int) bool { return set[i].To >= x.From })
		j := sort.Search(len(set), func(i int) bool { return set[i].From > x.To })
		if i < j {
			x.From = min(x.From, set[i].From)
			x.To = max(x.To, set[j-1].To)
		}
		*r = slices.Replace(set, i, j, x)
	}
}

// gap returns the first subrange of x that is not in the set. If the set covers all of x, gap returns the empty range
// at x.To.
func (r Ranges) gap(x Range) Range {
	i := sort.Search(len(r), func(i int) bool { return r[i].To > x.From })
	if i < len(r) && r[i].From <= x.From { // x starts inside r[i], so the gap starts at the end of r[i].
		x.From = min(x.To, r[i].To)
		i++
	}
	if i < len(r) { // The gap ends where the next range starts.
		x.To = min(x.To, r[i].From)
	}
	return x
}

// without returns the seeds of r that are not in other.
func (r Ranges) without(other Ranges) (rest Ranges) {
	for _, x := range r {
		for x.From < x.To {
			gap := other.gap(x)
			rest.add(gap)
			x.From = gap.To
		}
	}
	return rest
}

// common returns the seeds that are in both r and other.
func (r Ranges) common(other Ranges) Ranges { return other.without(other.without(r)) }

// Seeds returns the number of seeds in the set.
func (r Ranges) Seeds() (n uint64) {
	for _, x := range r {
		n += x.len()
	}
	return n
}

const shardsMax = 10_000

// A Shard is one machine's portion of a sweep. Chunks are assigned round-robin to Count shards, which are numbered from
// 0 like the pods of a Kubernetes Job. The zero Shard includes every chunk.
type Shard struct{ Number, Count uint64 }

// String formats s as "Number/Count".
func (s Shard) String() string { return fmt.Sprintf("%d/%d", s.Number, s.Count) }

// MarshalText encodes s like [Shard.String].
func (s Shard) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// UnmarshalText parses "Number/Count", where 0 <= Number < Count <= 10,000.
func (s *Shard) UnmarshalText(text []byte) error {
	number, count, ok := parsePair(text, "/")
	if !ok || number == count || count > shardsMax {
		return fmt.Errorf("%q is not I/N with 0 <= I < N <= %d", text, shardsMax)
	}
	s.Number, s.Count = number, count
	return nil
}

// has reports whether the chunk with the given index belongs to the shard.
func (s Shard) has(chunk uint64) bool { return s.Count == 0 || chunk%s.Count == s.Number }
