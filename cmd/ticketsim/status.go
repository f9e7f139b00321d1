package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"ticketing/sim/adapter/host"
)

// A status is a process exit status.
type status int

// Every nonzero status comes with a reason, which is printed as the last line on stderr.
const (
	statusPassed     status = 0   // everything requested ran and passed
	statusViolation  status = 1   // a violation was found
	statusUsage      status = 2   // bad argument or file
	statusUnknown    status = 3   // a budget or a resource of the host ran out, or nothing was checked
	statusInternal   status = 4   // internal error: checkers disagree, or the simulator is nondeterministic or panics
	statusSkip       status = 125 // only with run --bisect: this build cannot be tested
	statusInterrupt  status = 130 // SIGINT; results so far are kept
	statusKilled     status = 137 // SIGKILL, as a shell reports it
	statusTerminated status = 143 // SIGTERM or SIGHUP; results so far are kept
)

// severity lists the statuses, most severe first. If several apply, the most severe one wins.
var severity = []status{
	statusViolation, statusInternal, statusUsage, statusInterrupt, statusTerminated, statusUnknown, statusPassed,
}

// A statusError is an error with an exit status. A limit of the host maps to statusUnknown, and all other errors to
// statusUsage.
type statusError struct {
	status status
	reason string
}

// Error returns the reason for the status.
func (e *statusError) Error() string { return e.reason }

// exitWith returns an error that makes the process exit with status s. Combine several with errors.Join.
func exitWith(s status, format string, args ...any) error {
	return &statusError{status: s, reason: fmt.Sprintf(format, args...)}
}

// statusOf returns the exit status for err, and all of its reasons on one line.
func statusOf(err error) (status, string) {
	s, reasons := explainStatus(err)
	return s, strings.Join(reasons, "; ")
}

// explainStatus returns the exit status for err, and its reasons, one line each and most severe first. A reason that
// repeats the previous one is left out.
func explainStatus(err error) (status, []string) {
	reasons := reasonsOf(err)
	if len(reasons) == 0 {
		return statusPassed, nil
	}

	slices.SortStableFunc(reasons, func(a, b *statusError) int {
		return slices.Index(severity, a.status) - slices.Index(severity, b.status)
	})
	var lines []string
	for _, r := range reasons {
		lines = append(lines, strings.ReplaceAll(strings.TrimSpace(r.reason), "\n", "; "))
	}
	return reasons[0].status, slices.Compact(lines)
}

// isHostLimit reports whether err is due to a limit of the host.
func isHostLimit(err error) bool { return host.Reached(host.Explain(err)) }

// limitHint returns a reason to append to a limit of the host. The command repeats the runs that the limit interrupted.
func limitHint(command string) error {
	return exitWith(statusUnknown, "to see whether the client is the cause: %s", command)
}

// reasonsOf flattens joined errors and assigns a status to each.
func reasonsOf(err error) []*statusError {
	switch e := err.(type) {
	case nil:
		return nil
	case *statusError:
		return []*statusError{e}
	case interface{ Unwrap() []error }:
		var all []*statusError
		for _, one := range e.Unwrap() {
			all = append(all, reasonsOf(one)...)
		}
		return all
	}

	reason := &statusError{status: statusUsage}
	if err = host.Explain(err); host.Reached(err) {
		reason.status = statusUnknown
	}
	errors.As(err, &reason)
	return []*statusError{{status: reason.status, reason: err.Error()}}
}
