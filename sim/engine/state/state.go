// Package state has helpers for copying and encoding the state of a simulation.
//
// The model checker treats two states as the same if their encodings are equal. An encoding must therefore be canonical
// and include everything that can affect future behavior. Encodings are never decoded.
//
// # Marks
//
// A test requires every field that is reachable from a simulated cluster to be copied by CopyFrom and to affect
// AppendState. A field that is exempt gives its reason in a struct tag:
//
//	queued int `state:"derived: entries"`
//
// These fields need be neither copied nor encoded:
//
//   - own: belongs to one instance, as do links between its parts, observers and lent buffers
//   - scratch: carries nothing from one step to the next
//
// These must be copied:
//
//   - config: is set for a whole run
//   - report: is a result, or is only used to describe the run
//   - derived: follows from the encoded state that the tag names
//   - neutral: cannot change a verdict, for the reason in the tag
//   - unused: serves the feature that the tag names, which model checking does not use
//
// A mark covers all parts of the field, unless a second tag lists some: only:"start end". The test rejects a mark
// that is not needed. It cannot tell whether the reason is true.
package state

import "encoding/binary"

// Resize returns s with length n. Elements within the old capacity keep their values, so that buffers they own can be
// reused; any others are zero.
func Resize[E any](s []E, n int) []E {
	if n <= cap(s) {
		return s[:n]
	}
	return append(s[:cap(s)], make([]E, n-cap(s))...)
}

// An Encoder appends the canonical encoding of values to Dst. The zero value is ready to use.
type Encoder struct{ Dst []byte }

// Uint appends each value as a varint.
func (e *Encoder) Uint(values ...uint64) {
	dst := e.Dst
	for _, v := range values {
		dst = binary.AppendUvarint(dst, v)
	}
	e.Dst = dst
}

// Bool packs up to eight values into one byte and appends it.
func (e *Encoder) Bool(values ...bool) {
	bits := byte(0)
	for i, v := range values {
		if v {
			bits |= 1 << i
		}
	}
	e.Dst = append(e.Dst, bits)
}

// Bytes appends b, prefixed with its length.
func (e *Encoder) Bytes(b []byte) {
	e.Uint(uint64(len(b)))
	e.Dst = append(e.Dst, b...)
}

// Clear returns an empty map, which is m unless that is nil or large. Clearing takes as long as the map has ever been
// large, so one long run would slow down all later ones.
func Clear[M ~map[K]V, K comparable, V any](m M) M {
	if m == nil || len(m) > 256 {
		return M{}
	}
	clear(m)
	return m
}
