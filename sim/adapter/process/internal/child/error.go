package child

import "errors"

// The kinds of an [Error].
var (
	ErrUnsupported = errors.New("virtual time needs 64-bit Linux with glibc")
	ErrNoCompiler  = errors.New("no working C compiler")
	ErrNoPreload   = errors.New("the program ignores the preload library")
	ErrExited      = errors.New("the process exited")
	ErrKilled      = errors.New("signals from outside keep ending the process")
	ErrSpin        = errors.New("the process spins")
	ErrFlood       = errors.New("the process floods")
	ErrBlocked     = errors.New("the process waits in a call that is not simulated")
)

// An Error says why a process cannot start or go on.
type Error struct {
	Kind   error  // one of the variables of this package
	Detail string // may be empty
	Stderr string // what the compiler wrote there; that of a process is in its Output

	signalled bool // a signal that any program can send has ended the process
}

// Error returns one line, without Stderr.
func (e *Error) Error() string {
	if e.Detail == "" {
		return e.Kind.Error()
	}
	return e.Kind.Error() + ": " + e.Detail
}

// Unwrap returns the kind.
func (e *Error) Unwrap() error { return e.Kind }
