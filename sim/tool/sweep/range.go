package sweep

import (
	"fmt"
	"strings"

	"ticketing/sim/spec"
)

// A Range is the half-open interval of seeds [From, To). To must not be less than From.
type Range struct{ From, To uint64 }

// Len returns the number of seeds in r.
func (r Range) Len() uint64 { return r.To - r.From }

// head returns the first n seeds of r, or all of r if it has fewer.
func (r Range) head(n uint64) Range { return Range{From: r.From, To: r.From + min(r.Len(), n)} }

// String formats r as "From..To".
func (r Range) String() string { return fmt.Sprintf("%d..%d", r.From, r.To) }

// MarshalText encodes r like [Range.String].
func (r Range) MarshalText() ([]byte, error) { return []byte(r.String()), nil }

// UnmarshalText parses "From..To", with numbers as in [spec.ParseNumber].
func (r *Range) UnmarshalText(text []byte) error {
	from, to, ok := parsePair(text, "..")
	if !ok {
		return fmt.Errorf("%q is not A..B with A <= B; for the first 100 seeds, write 0..100", text)
	}
	r.From, r.To = from, to
	return nil
}

// parsePair parses two numbers separated by sep and checks that a <= b.
func parsePair(text []byte, sep string) (a, b uint64, ok bool) {
	left, right, _ := strings.Cut(string(text), sep)
	a, errA := spec.ParseNumber(left)
	b, errB := spec.ParseNumber(right)
	return a, b, errA == nil && errB == nil && a <= b
}

const shardsMax = 10_000

// A Shard identifies one of Count sweeps that belong together. Shards are numbered from 0, like the pods of a
// Kubernetes Job. The zero Shard stands for a sweep on its own.
type Shard struct{ Number, Count uint64 }

// String formats s as "Number/Count".
func (s Shard) String() string { return fmt.Sprintf("%d/%d", s.Number, s.Count) }

// MarshalText encodes s like [Shard.String].
func (s Shard) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// UnmarshalText parses "Number/Count", where 0 <= Number < Count <= 10,000.
func (s *Shard) UnmarshalText(text []byte) error {
	number, count, ok := parsePair(text, "/")
	if !ok || number == count || count > shardsMax {
		return fmt.Errorf("%q is not I/N with I < N <= %d; for the first of four, write 0/4", text, shardsMax)
	}
	s.Number, s.Count = number, count
	return nil
}

// Of returns the shard's portion of r. Portions are consecutive, and their lengths differ by at most one seed.
func (s Shard) Of(r Range) Range {
	count := max(1, s.Count)
	start := func(number uint64) uint64 { return r.From + r.Len()/count*number + min(number, r.Len()%count) }
	return Range{From: start(s.Number), To: start(s.Number + 1)}
}
