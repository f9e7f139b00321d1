package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"ticketing/sim/adapter/host"
	"ticketing/sim/tool/exit"
)

// severity lists the statuses, most severe first. If several apply, the most severe one wins.
var severity = []exit.Status{
	exit.Violation, exit.Internal, exit.Usage, exit.Interrupt, exit.Terminated, exit.Unknown, exit.Passed,
}

// A statusError is an error with an exit status. A limit of the host maps to exit.Unknown, and all other errors to
// exit.Usage.
type statusError struct {
	status exit.Status
	reason string
}

// Error returns the reason for the status.
func (e *statusError) Error() string { return e.reason }

// exitWith returns an error that makes the process exit with status s. Combine several with errors.Join.
func exitWith(s exit.Status, format string, args ...any) error {
	return &statusError{status: s, reason: fmt.Sprintf(format, args...)}
}

// statusOf returns the exit status for err, and all of its reasons on one line.
func statusOf(err error) (exit.Status, string) {
	s, reasons := explainStatus(err)
	return s, strings.Join(reasons, "; ")
}

// explainStatus returns the exit status for err, and its reasons, one line each and most severe first. A reason that
// repeats the previous one is left out.
func explainStatus(err error) (exit.Status, []string) {
	reasons := reasonsOf(err)
	if len(reasons) == 0 {
		return exit.Passed, nil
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
	return exitWith(exit.Unknown, "to see whether the client is the cause: %s", command)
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

	reason := &statusError{status: exit.Usage}
	if err = host.Explain(err); host.Reached(err) {
		reason.status = exit.Unknown
	}
	errors.As(err, &reason)
	return []*statusError{{status: reason.status, reason: err.Error()}}
}
