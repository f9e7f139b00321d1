package clienttest

import (
	"time"

	"ticketing/client"
	"ticketing/client/demux"
	"ticketing/client/internal/testhook"
)

// Hooks instrument a client, to test it or to make it repeatable. Any field may be nil.
type Hooks struct {
	// Tune is called before the core is created. It may change any core option, including ones that client.Options does
	// not expose.
	Tune func(core *demux.Options)
	// Step is called after every step of the core. It must not modify core, or retain in or effects.
	Step func(core *demux.Machine, now demux.Time, in *demux.Input, effects []demux.Effect)
	// Pause is called at each preemption point. It may sleep to let other goroutines run.
	Pause func()
	// Jitter replaces the random part of a pause in [client.Retry]. It returns a duration from 0 to limit.
	Jitter func(key string, limit time.Duration) time.Duration
}

// Set installs the hooks in every client that is later created from o.
func (h Hooks) Set(o *client.Options) { testhook.Set(o, testhook.Hooks(h)) }
