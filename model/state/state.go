// Package state provides helpers for copying and encoding simulation state.
//
// The model checker treats two states as the same if their encodings are equal. An encoding must therefore be canonical
// and include everything that can affect future behavior. Encodings are never decoded.
//
// # Exempting fields
//
// A test verifies that every field reachable from a simulated cluster is copied by CopyFrom and affects the output of
// AppendState. To exempt a field, mark it with a struct tag that gives the reason:
//
//	queued int `state:"derived: entries"`
//
// Fields with these tags do not need to be copied or encoded:
//
//   - own: specific to one instance, such as internal links, observers and borrowed buffers
//   - scratch: holds no state between steps
//
// Fields with these tags must be copied but do not need to be encoded:
//
//   - config: constant for the whole run
//   - report: holds a result or is used only to describe the run
//   - derived: computed from the encoded state named in the tag
//   - neutral: cannot affect a verdict, for the reason given in the tag
//   - unexplored: matters only in a situation that no scope of the model checker reaches, as the tag explains
//
// An exemption covers all subfields unless a second tag, such as only:"start end", restricts it. The test rejects
// unnecessary exemptions but cannot verify that the stated reason is true.
package state

import "encoding/binary"

// Resize returns s resized to length n. Elements within the old capacity are not cleared, so the caller can reuse any
// buffers they hold. Elements beyond the old capacity are zero.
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

// Bool packs up to eight values into one byte and appends it. It panics if there are more.
func (e *Encoder) Bool(values ...bool) {
	if len(values) > 8 {
		panic("state: more than eight flags")
	}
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

// Clear returns an empty map, reusing m unless it is nil or large. Clearing a map takes time proportional to its peak
// size, so reusing a map that grew large in one run would slow down every later run.
func Clear[M ~map[K]V, K comparable, V any](m M) M {
	if m == nil || len(m) > 256 {
		return M{}
	}
	clear(m)
	return m
}
