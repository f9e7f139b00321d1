//go:build guest

package wasm

import _ "embed"

// embeddedFull is the code of [Full], for machines without Go. Compile it first, as .ci/deploy/Containerfile does.
//
//go:embed full.wasm
var embeddedFull []byte
