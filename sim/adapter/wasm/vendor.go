//go:build vendoring

package wasm

// The guest [Full] is compiled on demand, so no package imports it, and go mod vendor would leave it out. No build sets
// the tag of this file, but go mod vendor follows the imports of every file.
import _ "ticketing/sim/adapter/wasm/full"
