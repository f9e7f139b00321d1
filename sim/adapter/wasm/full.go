package wasm

import (
	"reflect"

	"ticketing/client/demux"
	"ticketing/model/trace"
	"ticketing/sim/adapter/core"
	"ticketing/sim/adapter/wasm/internal/abi"
)

// Full names the guest that runs this module's whole client. Unlike other guests, it takes its timeouts and table sizes
// from the scenario.
const Full = "full"

// fullEnv names the compiled code of [Full] on a machine without Go, as in .ci/deploy/Containerfile.
const fullEnv = "TICKETING_FULL_WASM"

// The import paths of two packages below this one.
var (
	fullPackage  = reflect.TypeFor[client]().PkgPath() + "/full"
	guestPackage = reflect.TypeFor[client]().PkgPath() + "/guest"
)

// withCoreLimits completes the traits that [Full] declares for its I/O loop with those of its core.
func withCoreLimits(t trace.Traits, tuning any) trace.Traits {
	limits := core.Traits(tuning)
	_, retryPause := abi.FullRetries(tuning.(*demux.Options))
	limits.Slack = t.Slack + retryPause
	return limits
}
