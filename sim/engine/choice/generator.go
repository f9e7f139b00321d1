package choice

import "math/bits"

// Generator is a pseudo-random number generator that implements Blackman and Vigna's xoshiro256** 1.0. It must be
// seeded with Reset before use. A copy produces the same sequence as the original.
//
// Simulation packages use Generator because they are not allowed to import math/rand/v2, whose randomly seeded
// top-level functions would make runs irreproducible. Changing the algorithm would change the run that each seed
// produces.
type Generator struct{ s [4]uint64 }

// Reset seeds g with four outputs of SplitMix64, as the authors of xoshiro256** recommend.
func (g *Generator) Reset(seed uint64) {
	mix := splitMix(seed)
	for i := range g.s {
		g.s[i] = mix.next()
	}
}

// Uint64 returns the next pseudo-random number.
func (g *Generator) Uint64() uint64 {
	r := bits.RotateLeft64(g.s[1]*5, 7) * 9
	t := g.s[1] << 17
	g.s[2] ^= g.s[0]
	g.s[3] ^= g.s[1]
	g.s[1] ^= g.s[2]
	g.s[0] ^= g.s[3]
	g.s[2] ^= t
	g.s[3] = bits.RotateLeft64(g.s[3], 45)
	return r
}

// splitMix is the SplitMix64 generator (Steele, Lea and Flood, 2014).
type splitMix uint64

func (m *splitMix) next() uint64 {
	*m += 0x9e3779b97f4a7c15
	return Mix(uint64(*m))
}

// Mix is the SplitMix64 finalizer: a bijection that maps similar inputs to unrelated outputs.
func Mix(z uint64) uint64 {
	z = (z ^ z>>30) * 0xbf58476d1ce4e5b9
	z = (z ^ z>>27) * 0x94d049bb133111eb
	return z ^ z>>31
}
