package choice

import "math/bits"

// Seeded answers at random. It is a plain value: a copy gives the same answers. Its zero value always answers 0.
//
// Each stream has a generator of its own, so that its answers depend on the seed and on its own questions alone.
type Seeded struct{ streams [NumStreams]Generator }

func (s *Seeded) Reset(seed uint64) {
	keys := splitMix(seed)
	for i := range s.streams {
		s.streams[i].Reset(keys.next())
	}
}

// Choose implements Source. It follows the label's odds. Answers of equal odds differ by at most n parts in 2^49.
func (s *Seeded) Choose(label Label, n int) int {
	if n <= 1 {
		checkCount(n)
		return 0
	}
	r := s.streams[label.Stream].Uint64()
	if label.Probability == 0 {
		hi, _ := bits.Mul64(r, uint64(n))
		return int(hi)
	}
	if r&(ProbOne-1) >= uint64(label.Probability) {
		return 0
	}
	// The low bits decided the odds. The high ones are independent of them.
	hi, _ := bits.Mul64(r&^(ProbOne-1), uint64(n-1))
	return 1 + int(hi)
}
