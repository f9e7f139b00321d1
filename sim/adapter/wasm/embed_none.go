//go:build !guest

package wasm

// embeddedFull is nil, so [Full] is compiled on demand.
var embeddedFull []byte
