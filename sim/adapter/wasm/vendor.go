//go:build vendoring

package wasm

// This import makes go mod vendor include the [Full] guest, which is compiled on demand and not otherwise imported. The
// file's build tag is never set, but go mod vendor follows imports regardless of tags.
import _ "ticketing/sim/internal/full"
