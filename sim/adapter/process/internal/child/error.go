package child

import (
	"errors"
	"fmt"
)

// Possible values of [Error.Kind].
var (
	ErrUnsupported = errors.New("virtual time needs 64-bit Linux with glibc")
	ErrNoCompiler  = errors.New("no working C compiler")
	ErrNoPreload   = errors.New("the program does not use the preload library")
	ErrExited      = errors.New("the process exited")
	ErrSpin        = errors.New("the process is stuck in a busy loop")
	ErrFlood       = errors.New("the process produced too much output")
	ErrBlocked     = errors.New("the process is blocked in a call that is not simulated")
)

// A FullError means that a process wants more threads or sockets than the preload library supports, or more
// descriptors than the host allows. The caller must decide whether that is a leak.
type FullError struct {
	What string // "threads", "sockets" or "descriptors"
	Max  int
}

// Error names the limit.
func (e *FullError) Error() string {
	return fmt.Sprintf("the driver needs more than %d %s", e.Max, e.What)
}

// An Error describes why a process cannot start or continue.
type Error struct {
	Kind   error  // one of this package's Err variables, or a host.Limit
	Detail string // may be empty
	Stderr string // the compiler's error output; a process's stderr is in its Output instead

	signaled bool // the process was killed by a signal that may have come from another program
}

// Error returns a one-line message that omits Stderr.
func (e *Error) Error() string {
	if e.Detail == "" {
		return e.Kind.Error()
	}
	return e.Kind.Error() + ": " + e.Detail
}

// Unwrap returns e.Kind.
func (e *Error) Unwrap() error { return e.Kind }
