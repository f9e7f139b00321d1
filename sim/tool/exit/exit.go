// Package exit defines the exit statuses of ticketsim, which result files also store, and errors that carry them.
package exit

// A Status is a process exit status.
type Status int

// Every nonzero status comes with a reason, which is printed as the last line on stderr.
const (
	// A command that finishes has one of these.
	Passed    Status = iota // everything requested ran and passed
	Violation               // a violation was found
	Usage                   // bad argument or file
	Unknown                 // a budget or a resource of the host ran out, or nothing was checked
	Internal                // checkers disagree, or the simulator is nondeterministic or panics

	Skip       Status = 125 // only with run --bisect: this build cannot be tested
	Interrupt  Status = 130 // SIGINT; results so far are kept
	Killed     Status = 137 // SIGKILL, as a shell reports it
	Terminated Status = 143 // SIGTERM or SIGHUP; results so far are kept
)
