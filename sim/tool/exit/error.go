package exit

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"ticketing/sim"
	"ticketing/sim/adapter/host"
)

// severity lists the statuses, most severe first. If several apply, the most severe one wins.
var severity = []Status{Violation, Internal, Usage, Interrupt, Terminated, Unknown, Passed}

// A statusError is an error with an exit status.
type statusError struct {
	status Status
	reason string
}

// Error returns the reason for the status.
func (e *statusError) Error() string { return e.reason }

// With returns an error that makes the process exit with status s. Combine several with errors.Join.
func With(s Status, format string, args ...any) error {
	return &statusError{status: s, reason: fmt.Sprintf(format, args...)}
}

// WithVerdict returns an error with the exit status of a run's verdict, or nil for a pass.
func WithVerdict(v sim.Verdict, reason string) error {
	switch v {
	case sim.Pass:
		return nil
	case sim.Violation:
		return With(Violation, "%s", reason)
	case sim.InternalError:
		return With(Internal, "%s", reason)
	}
	return With(Unknown, "%s", reason)
}

// Of returns the exit status for err, and all of its reasons on one line. Unless it comes from [With], a limit of the
// host is Unknown, and any other error is Usage.
func Of(err error) (Status, string) {
	s, reasons := Explain(err)
	return s, strings.Join(reasons, "; ")
}

// Explain is like [Of], but returns one line for each reason, most severe first. A reason that repeats the previous one
// is left out.
func Explain(err error) (Status, []string) {
	reasons := reasonsOf(err)
	if len(reasons) == 0 {
		return Passed, nil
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

	reason := &statusError{status: Usage}
	if err = host.Explain(err); host.Reached(err) {
		reason.status = Unknown
	}
	errors.As(err, &reason)
	return []*statusError{{status: reason.status, reason: err.Error()}}
}
