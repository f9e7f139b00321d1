package clienttest

import (
	"ticketing/client"
	"ticketing/client/demux"
	"ticketing/client/internal/testhook"
)

// Hooks instrument a client's I/O loop, for tests of the client itself. Any field may be nil.
type Hooks struct {
	// Tune is called before the core is created. It may change any core option, including ones that client.Options does
	// not expose.
	Tune func(core *demux.Options)
	// Step is called after every step of the core. It must not modify core, or retain in or effects.
	Step func(core *demux.Machine, now demux.Time, in *demux.Input, effects []demux.Effect)
	// Pause is called at each preemption point. It may sleep to let other goroutines run.
	Pause func()
}

// Set installs the hooks in every client that is later created from o.
func (h Hooks) Set(o *client.Options) { testhook.Set(o, testhook.Hooks(h)) }
