// Package demuxtest builds deliberately faulty client cores, for testing the tools that should detect them.
package demuxtest

import "ticketing/client/demux"

// Step replaces the Step method of a core. It typically calls the correct core and alters the input or the effects.
type Step func(core demux.Core, now demux.Time, in *demux.Input) []demux.Effect

// New returns a constructor like [demux.New] whose cores route every input through step.
func New(step Step) func(demux.Options) (demux.Core, error) {
	return func(o demux.Options) (demux.Core, error) {
		machine, err := demux.New(o)
		return &core{Machine: machine, step: step}, err
	}
}

type core struct {
	*demux.Machine
	step Step
}

func (c *core) Step(now demux.Time, in *demux.Input) []demux.Effect {
	return c.step(c.Machine, now, in)
}

func (c *core) CopyFrom(src demux.Core) { c.Machine.CopyFrom(src.(*core).Machine) }

// BusyForTimedOut is a Step that reports Busy for acquires that timed out.
func BusyForTimedOut(core demux.Core, now demux.Time, in *demux.Input) []demux.Effect {
	effects := core.Step(now, in)
	for i := range effects {
		if effects[i].Outcome == demux.TimedOut {
			effects[i].Outcome = demux.Busy
		}
	}
	return effects
}
