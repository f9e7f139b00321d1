// Package testhook lets package clienttest instrument a client without adding to the API of package client.
package testhook

import (
	"time"

	"ticketing/client/demux"
)

// Hooks instrument a client. See clienttest.Hooks for the meaning of the fields.
type Hooks struct {
	Tune   func(core *demux.Options)
	Step   func(core *demux.Machine, now demux.Time, in *demux.Input, effects []demux.Effect)
	Pause  func()
	Jitter func(key string, limit time.Duration) time.Duration
}

// Set stores h in options, which must be a *client.Options. Naming that type here would create an import cycle. Package
// client assigns Set during initialization.
var Set func(options any, h Hooks)
