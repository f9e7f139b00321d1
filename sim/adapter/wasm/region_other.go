//go:build !linux || !(amd64 || arm64)

package wasm

import "bytes"

// A region is the backing store for a [memory]. Its snapshot is a plain copy.
type region struct{ current, copied []byte }

func newRegion() (region, error) { return region{}, nil }

func (r *region) resize(size int) []byte {
	r.current = append(r.current, make([]byte, size-len(r.current))...)
	return r.current
}

// snapshot saves the first size bytes.
func (r *region) snapshot(size int) error {
	r.copied = bytes.Clone(r.current[:size])
	return nil
}

// revert restores the first size bytes from the snapshot, zeroing any that lie beyond it.
func (r *region) revert(size int) error {
	n := copy(r.current, r.copied)
	clear(r.current[n:size])
	return nil
}

// Free releases the storage. Further calls do nothing.
func (r *region) Free() { *r = region{} }
