package choice

import (
	"hash/fnv"
	"math/bits"
)

// Seeded is a pseudo-random [Source]. Call Reset before use. A copy produces the same values as the original.
//
// Each [Stream] has its own generator, so its values depend only on the seed and on earlier draws from that stream. The
// [Scenario] stream is the exception: a value depends only on the seed and the label's name, so adding, removing or
// reordering a scenario's draws leaves the other values unchanged.
type Seeded struct{ streams [NumStreams]Generator }

// Reset seeds all streams. A seed produces the same values on every platform.
func (s *Seeded) Reset(seed uint64) {
	keys := splitMix(seed)
	for i := range s.streams {
		s.streams[i].Reset(keys.next())
	}
}

// Choose implements [Source], honoring label.Probability. The bias is at most n parts in 2^49.
func (s *Seeded) Choose(label Label, n int) int {
	if n = label.limit(n); n <= 1 {
		checkCount(n)
		return 0
	}

	r := s.bitsFor(label)
	if label.Probability == 0 {
		hi, _ := bits.Mul64(r, uint64(n))
		return int(hi)
	}
	if r&(ProbOne-1) >= uint64(label.Probability) {
		return 0
	}
	// The low bits determined that the value is nonzero. Use the independent high bits to pick the value.
	hi, _ := bits.Mul64(r&^(ProbOne-1), uint64(n-1))
	return 1 + int(hi)
}

// bitsFor returns 64 pseudo-random bits for a draw.
func (s *Seeded) bitsFor(label Label) uint64 {
	if label.Stream != Scenario {
		return s.streams[label.Stream].Uint64()
	}

	name := fnv.New64a()
	name.Write([]byte(label.Name))
	generator := s.streams[Scenario] // The stream itself never advances, so every name is mixed with the same number.
	return Mix(generator.Uint64() ^ name.Sum64())
}
