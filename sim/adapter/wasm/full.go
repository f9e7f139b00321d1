package wasm

import (
	"reflect"
	"strings"
)

// Full names the guest that runs this module's whole client. Unlike other guests, it takes its timeouts and table sizes
// from the scenario.
const Full = "full"

// fullEnv is the environment variable that points to a precompiled [Full] guest, for machines without Go. See
// .ci/deploy/Containerfile for an example.
const fullEnv = "TICKETING_FULL_WASM"

// Import paths of the [Full] guest, and of the library that every guest uses.
var (
	fullPackage  = module + "/sim/internal/full"
	guestPackage = module + "/sim/adapter/wasm/guest"
)

// module is the path of this module.
var module = strings.TrimSuffix(reflect.TypeFor[client]().PkgPath(), "/sim/adapter/wasm")
