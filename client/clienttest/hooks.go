package clienttest

import (
	"ticketing/client"
	"ticketing/client/demux"
	"ticketing/client/internal/testhook"
)

// Hooks instrument a client's I/O loop, for tests of the client itself. Either field may be nil.
type Hooks struct {
	// Step is called after every step of the core. It also receives the core's options, without the secret.
	// It must not retain in or effects.
	Step func(core *demux.Options, now demux.Time, in *demux.Input, effects []demux.Effect)
	// Pause is called at each preemption point. It may sleep to let other goroutines run.
	Pause func()
}

// Set installs the hooks in every client that is later created from o.
func (h Hooks) Set(o *client.Options) { testhook.Set(o, testhook.Hooks(h)) }
