package history

import (
	"ticketing/model"
	"ticketing/model/trace"
)

// OutcomeOf converts a trace outcome to a history outcome, keeping only what it proves about the service. It returns 0
// for the outcome of Close.
func OutcomeOf(o trace.Outcome) model.Outcome {
	switch o {
	case trace.Granted:
		return model.Granted
	case trace.TimedOut:
		return model.TimedOut
	case trace.Busy:
		return model.Busy
	case trace.Released:
		return model.Released
	case trace.NotFound:
		return model.NotFound
	case trace.NotSent, trace.Refused:
		return model.NotSent
	case trace.Expired: // Only a T reply from the server proves that the lock was held.
		return model.NotSent
	case trace.Indeterminate, trace.Failed, trace.Cancelled:
		return model.Indeterminate
	case trace.Declined: // The caller never sees the token.
		return model.Indeterminate
	case trace.OutcomeNone, trace.Closed:
	}
	return 0
}

// WaitMayBeOver reports whether enough time has elapsed for the client's own timer to have ended an acquire's wait.
// Like the "terms" guarantee in client/PROTOCOL.md, it allows one second for rounding.
//
// If it returns false, a [trace.Expired] outcome cannot be due to the client's timer and should be recorded as
// TimedOut.
func WaitMayBeOver(wait, elapsed trace.Time) bool { return elapsed >= wait-trace.Second }
