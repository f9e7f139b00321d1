package client

import "maps"

// burstSize is the number of entries beyond which the I/O loop frees a buffer or table that it no longer needs. Any
// number of holders can release at once, and the memory that they need must not stay allocated.
const burstSize = 4096

// A table is a map that frees its memory after a burst, unlike a built-in map. The zero value is empty.
type table[K comparable, V any] struct {
	entries map[K]V
	peak    int // the most entries that the map has held
}

func (t *table[K, V]) len() int { return len(t.entries) }

func (t *table[K, V]) put(key K, value V) {
	if t.entries == nil {
		t.entries = map[K]V{}
	}
	t.entries[key] = value
	t.peak = max(t.peak, t.len())
}

// take removes key and returns its value.
func (t *table[K, V]) take(key K) V {
	value := t.entries[key]
	delete(t.entries, key)
	if t.peak > burstSize && t.len() < t.peak/4 {
		t.entries, t.peak = maps.Collect(maps.All(t.entries)), t.len()
	}
	return value
}
