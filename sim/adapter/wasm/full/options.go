package main

import (
	"cmp"

	"ticketing/client"
	"ticketing/client/demux"
)

// The scenario draws the options of the core. As far as users can set them, they take the same way here, through
// client.Options. So a run whose scenario has left them all zero gets what client.New makes of the zero Options.

// publicOptions returns those options of the scenario that client.Options has.
func publicOptions(drawn *demux.Options) client.Options {
	return client.Options{
		MaxAcquires:    drawn.MaxAcquires,
		MaxReleases:    drawn.MaxReleases,
		MaxHeld:        drawn.MaxHeld,
		Grace:          drawn.Grace,
		ReplyStall:     drawn.ReplyStall,
		ReplyStallMax:  drawn.ReplyStallMax,
		ConnectTimeout: drawn.ConnectTimeout,
		DialTimeout:    drawn.DialTimeout,
		DialTimeoutMax: drawn.DialTimeoutMax,
		WriteStall:     drawn.WriteStall,
		CloseGrace:     drawn.CloseGrace,
	}
}

// setPrivateOptions gives core, which client.New has made, those options of the scenario that client.Options lacks.
func setPrivateOptions(core, drawn *demux.Options) {
	// client.New has drawn a random identity. The scenario's is easier to read, and can lie at a boundary.
	core.OwnerBase, core.First, core.Jitter = drawn.OwnerBase, drawn.First, drawn.Jitter

	core.MaxLane = cmp.Or(drawn.MaxLane, core.MaxLane)
	core.MaxClosing = cmp.Or(drawn.MaxClosing, core.MaxClosing)
	core.MaxWrite = cmp.Or(drawn.MaxWrite, core.MaxWrite)
	core.Heartbeat = cmp.Or(drawn.Heartbeat, core.Heartbeat)
	core.LaneTimeout = cmp.Or(drawn.LaneTimeout, core.LaneTimeout)
	core.DialSpacing = cmp.Or(drawn.DialSpacing, core.DialSpacing)
	core.Backoff = cmp.Or(drawn.Backoff, core.Backoff)
}
