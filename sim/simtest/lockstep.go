package simtest

import (
	"fmt"

	"ticketing/client/demux"
	"ticketing/sim/internal/reference"
)

// A StepFunc is like the Step method of a [demux.Core], but also returns an error once the core has diverged from the
// reference model.
type StepFunc func(now demux.Time, in *demux.Input) ([]demux.Effect, error)

// Lockstep returns a function that feeds each input to both core and the reference model, and compares their effects
// and deadlines. It is for tests that script their inputs instead of running a simulation. core must be newly created
// with options o. Lockstep returns an error if o is invalid.
func Lockstep(core demux.Core, o demux.Options) (StepFunc, error) {
	model, err := reference.New(o)
	if err != nil {
		return nil, err
	}

	both := reference.NewLockstep(core, model)
	return func(now demux.Time, in *demux.Input) ([]demux.Effect, error) {
		effects := both.Step(now, in)
		if d := both.Divergence(); d != nil {
			return effects, fmt.Errorf("simtest: the core diverges from the reference model: %v", d)
		}
		return effects, nil
	}, nil
}
