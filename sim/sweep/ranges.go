package sweep

import (
	"fmt"
	"slices"
	"sort"
	"strings"
)

// Range is the seeds From..To-1. Its text is "From..To".
type Range struct{ From, To uint64 }

func (r Range) MarshalText() ([]byte, error) { return []byte(r.String()), nil }

func (r Range) String() string { return fmt.Sprintf("%d..%d", r.From, r.To) }

func (r *Range) UnmarshalText(text []byte) error {
	from, to, _ := strings.Cut(string(text), "..")
	a, err := ParseNumber(from)
	b, err2 := ParseNumber(to)
	if err != nil || err2 != nil || a > b {
		return fmt.Errorf("%q is not A..B, two numbers below 2^64, the second not smaller", text)
	}
	*r = Range{a, b}
	return nil
}

// Ranges is a set of seeds. The ranges are sorted, and there are seeds between any two of them.
type Ranges []Range

func (r *Ranges) Add(x Range) {
	have := *r
	if x.From == x.To {
		return
	}
	i := sort.Search(len(have), func(i int) bool { return have[i].To >= x.From })
	j := sort.Search(len(have), func(i int) bool { return have[i].From > x.To })
	if i < j {
		x = Range{min(x.From, have[i].From), max(x.To, have[j-1].To)}
	}
	*r = slices.Replace(have, i, j, x)
}

func (r *Ranges) addAll(all Ranges) {
	for _, x := range all {
		r.Add(x)
	}
}

// Gap returns the first seeds of a range that the set lacks and that follow each other. If it has all, Gap is empty.
func (r Ranges) Gap(x Range) Range {
	i := sort.Search(len(r), func(i int) bool { return r[i].To > x.From })
	if i < len(r) && r[i].From <= x.From {
		x.From = min(x.To, r[i].To)
		i++
	}
	if i < len(r) {
		x.To = min(x.To, r[i].From)
	}
	return x
}

// Seeds is the number of seeds in the set.
func (r Ranges) Seeds() (n uint64) {
	for _, x := range r {
		n += x.To - x.From
	}
	return n
}

const shardsMax = 10_000

// Shard is the share of one machine: each Count-th chunk, beginning with chunk Number-1. Its text is "Number/Count".
// The zero Shard has all chunks.
type Shard struct{ Number, Count uint64 }

func (s Shard) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

func (s Shard) String() string { return fmt.Sprintf("%d/%d", s.Number, s.Count) }

func (s *Shard) UnmarshalText(text []byte) error {
	number, count, _ := strings.Cut(string(text), "/")
	i, err := ParseNumber(number)
	n, err2 := ParseNumber(count)
	if err != nil || err2 != nil || i < 1 || i > n || n > shardsMax {
		return fmt.Errorf("%q is not I/N, shard I of N, from 1/N to N/N, with N up to %d", text, shardsMax)
	}
	*s = Shard{i, n}
	return nil
}

// has reports whether a chunk belongs to the shard.
func (s Shard) has(chunk uint64) bool { return s.Count == 0 || chunk%s.Count == s.Number-1 }
