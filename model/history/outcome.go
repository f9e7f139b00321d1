package history

import (
	"ticketing/model"
	"ticketing/model/trace"
)

// OutcomeOf returns what the outcome of a call proves about the service, for a history. It returns 0 for Close.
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
	case trace.Expired: // Without a reply T, there is no proof that the lock was held.
		return model.NotSent
	case trace.Indeterminate, trace.Failed, trace.Cancelled:
		return model.Indeterminate
	case trace.Declined: // The caller learns no token.
		return model.Indeterminate
	case trace.OutcomeNone, trace.Closed:
	}
	return 0
}

// WaitMayBeOver reports whether a client's own timer may have ended an acquire's wait after the elapsed time. It allows
// for one second of rounding, as the "terms" guarantee in client/PROTOCOL.md does.
//
// If it returns false, the timer cannot explain [trace.Expired], so a recorder should enter that outcome as TimedOut.
func WaitMayBeOver(wait, elapsed trace.Time) bool { return elapsed >= wait-trace.Second }
