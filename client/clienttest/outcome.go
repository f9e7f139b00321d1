package clienttest

import (
	"errors"

	"ticketing/client"
	"ticketing/model"
)

// AcquireOutcome converts the error from an unsuccessful acquire to the outcome to record in a history. It returns 0 if
// err does not describe an outcome, as with an invalid argument.
func AcquireOutcome(err error) model.Outcome {
	switch {
	case err == nil, errors.Is(err, client.ErrHeld):
		return model.TimedOut
	case errors.Is(err, client.ErrBusy):
		return model.Busy
	case errors.Is(err, client.ErrNotSent):
		return model.NotSent
	case errors.Is(err, client.ErrIndeterminate):
		return model.Indeterminate
	}
	return 0
}

// ReleaseOutcome converts the results of Grant.Release to the outcome to record in a history. The client does not
// report how many times it sent the release, so attempts is an estimate: 0 (never), 1 (once) or 2 (possibly more than
// once). This is precise enough for the checker.
func ReleaseOutcome(ending client.Ending, err error) (outcome model.Outcome, attempts uint8) {
	switch {
	case ending == client.Released:
		return model.Released, 1
	case ending == client.Lost:
		return model.NotFound, 1
	case ending == client.Gone:
		return model.NotFound, 2
	case errors.Is(err, client.ErrNotSent):
		return model.NotSent, 0
	}
	return model.Indeterminate, 2
}
