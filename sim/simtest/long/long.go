// Package long keeps slow repetition out of a plain go test. With TICKETING_LONG=1, tests run in their long form.
package long

import (
	"os"
	"testing"
)

// Env is the environment variable that selects the long form.
const Env = "TICKETING_LONG"

// On reports whether tests run in their long form. It reads the variable each time, since the cache of go test notices
// only what is read during a test.
func On() bool { return os.Getenv(Env) == "1" }

// N returns many in the long form, and otherwise few.
func N[T any](few, many T) T {
	if On() {
		return many
	}
	return few
}

// Only skips a test, except in the long form.
func Only(t testing.TB) {
	if !On() {
		t.Skip("slow: set " + Env + "=1")
	}
}
