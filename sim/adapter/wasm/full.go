package wasm

import "reflect"

// Full names the guest that runs this module's whole client. Unlike other guests, it takes its timeouts and table sizes
// from the scenario.
const Full = "full"

// fullEnv is the environment variable that points to a precompiled [Full] guest, for machines without Go. See
// .ci/deploy/Containerfile for an example.
const fullEnv = "TICKETING_FULL_WASM"

// Import paths of the full and guest subpackages.
var (
	fullPackage  = reflect.TypeFor[client]().PkgPath() + "/full"
	guestPackage = reflect.TypeFor[client]().PkgPath() + "/guest"
)
