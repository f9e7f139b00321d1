// Package seedtest finds a seed for a test that needs a particular situation.
//
// Any change to the client or the simulator can change what a seed does, so a test must not rely on a seed's number.
// It should construct the situation if it can, and otherwise search for it with [Find].
package seedtest

import "testing"

// Find returns the first seed in [0, limit) for which fits returns true. If there is none, it fails the test with a
// message that ends in what, a verb phrase such as "loses a grant".
//
// fits should recognize the situation, and leave the behavior under test to the caller's assertions. Otherwise the
// search would skip the very seeds that reveal a bug. Choose a limit of at least 20 times the expected number of
// attempts: the search then fails by chance about twice in a billion times, and a high limit costs nothing on success.
func Find(t testing.TB, limit uint64, what string, fits func(seed uint64) bool) uint64 {
	t.Helper()
	for seed := range limit {
		if fits(seed) {
			return seed
		}
	}
	t.Fatalf("no seed in 0..%d %s", limit, what)
	return 0
}
