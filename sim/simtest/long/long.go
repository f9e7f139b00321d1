// Package long keeps slow tests out of a plain go test. Set TICKETING_LONG=1 to enable long mode, which runs them.
package long

import (
	"os"
	"testing"
)

// Env is the environment variable that enables long mode.
const Env = "TICKETING_LONG"

// On reports whether long mode is enabled. It reads the environment on every call, because the test cache tracks only
// variables read while a test is running.
func On() bool { return os.Getenv(Env) == "1" }

// N returns many in long mode and few otherwise.
func N[T any](few, many T) T {
	if On() {
		return many
	}
	return few
}

// Only skips the test unless long mode is enabled.
func Only(t testing.TB) {
	if !On() {
		t.Skip("slow: set " + Env + "=1")
	}
}
