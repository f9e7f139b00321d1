package history

import (
	"ticketing/model"
	"ticketing/model/trace"
)

// OutcomeOf returns what the outcome of a call proves about the service, for a history. It returns 0 for Close.
func OutcomeOf(o trace.Outcome) model.Outcome { return outcomes[o] }

var outcomes = [...]model.Outcome{
	trace.Granted:       model.Granted,
	trace.TimedOut:      model.TimedOut,
	trace.Busy:          model.Busy,
	trace.NotSent:       model.NotSent,
	trace.Indeterminate: model.Indeterminate,
	trace.Released:      model.Released,
	trace.NotFound:      model.NotFound,
	trace.Closed:        0,
	trace.Expired:       model.NotSent, // without a T, there is no proof that the lock was held
	trace.Refused:       model.NotSent,
	trace.Declined:      model.Indeterminate, // the caller learns no token
	trace.Failed:        model.Indeterminate,
	trace.Cancelled:     model.Indeterminate,
}
