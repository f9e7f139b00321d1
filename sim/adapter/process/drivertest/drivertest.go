// Package drivertest decides whether this module's tests can run drivers, because go test must pass with only Go.
package drivertest

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"sync"
	"testing"

	"ticketing/sim/adapter/process/internal/child"
)

// CC returns a command that runs the C compiler that builds the preload library.
func CC(args ...string) *exec.Cmd {
	compiler := child.Compiler()
	return exec.Command(compiler[0], append(compiler[1:], args...)...)
}

// obstacle returns the reason why the preload library cannot be built here, or nil.
var obstacle = sync.OnceValue(func() error {
	// Another compiler may have left the library in the cache, and the tests compile programs of their own.
	probe := CC("-std=gnu23", "-fsyntax-only", "-xc", os.DevNull)
	if err := probe.Run(); err != nil {
		return fmt.Errorf("%v: %w", probe, err)
	}
	_, err := child.Library(context.Background())
	return err
})

// Need skips the test if the preload library cannot be built here. If TICKETING_NEED_DRIVERS is set, as it is in CI,
// the test fails instead.
func Need(t testing.TB) {
	stop := t.Skipf
	if os.Getenv("TICKETING_NEED_DRIVERS") != "" {
		stop = t.Fatalf
	}
	if err := obstacle(); err != nil {
		stop("drivers need 64-bit Linux, glibc, and a C23 compiler in CC or as cc: %v", err)
	}
}
