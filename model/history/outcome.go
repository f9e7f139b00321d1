package history

import (
	"ticketing/model"
	"ticketing/model/trace"
)

// OutcomeOf converts a trace outcome to a history outcome. Several trace outcomes map to the same result, because a
// history records only what an outcome proves about the service. Histories do not include calls to Close, so OutcomeOf
// returns 0 for trace.Closed.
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
