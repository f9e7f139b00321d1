// Package seedtest finds a seed for a test that needs a particular situation.
//
// Any change to the client or simulator can change what a seed does, so tests must not rely on specific seeds.
// Construct the situation directly if possible, and otherwise search for it with [Find].
package seedtest

import "testing"

// Find returns the first seed in [0, limit) for which fits(seed) is true. If there is none, it fails the test. The
// "what" argument completes the failure message and should be a verb phrase such as "loses a grant".
//
// The callback should check only that a seed produces the situation the test needs. If it also checked the behavior
// under test, the search would skip the very seeds that reveal a bug.
//
// Set limit to at least 20 times the expected number of attempts, which keeps the odds of a spurious failure to about
// two in a billion. A high limit costs nothing when the search succeeds.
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
