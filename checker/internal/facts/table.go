package facts

import "slices"

// A Table maps match keys to values. It is a slice sorted by ID and then by lock key, so unlike a map it is ordered and
// cheap to copy.
//
// Lookups use binary search because a table can grow for a whole run. Most insertions are appends, since the IDs are
// usually tokens or owners, which tend to increase.
type Table[V any] []Entry[V]

// An Entry is a row of a Table.
type Entry[V any] struct {
	Name
	Value V
}

// search returns the index of key in the table, or the index where it would be inserted.
func (t Table[V]) search(what Name) int {
	low, high := 0, len(t)
	for low < high {
		middle := (low + high) / 2
		if e := &t[middle]; e.ID < what.ID || e.ID == what.ID && e.Key < what.Key {
			low = middle + 1
		} else {
			high = middle
		}
	}
	return low
}

// Find returns a pointer to the value for key, or nil. The pointer is valid until the next Add or Delete.
func (t Table[V]) Find(what Name) *V {
	if i := t.search(what); i < len(t) && t[i].Name == what {
		return &t[i].Value
	}
	return nil
}

// Add is like Find, but inserts a zero value if key is missing.
func (t *Table[V]) Add(what Name) *V {
	i := t.search(what)
	if i == len(*t) || (*t)[i].Name != what {
		*t = slices.Insert(*t, i, Entry[V]{Name: what})
	}
	return &(*t)[i].Value
}

// Delete removes the entry for key, if any.
func (t *Table[V]) Delete(what Name) {
	if i := t.search(what); i < len(*t) && (*t)[i].Name == what {
		*t = slices.Delete(*t, i, i+1)
	}
}

// Remove deletes element, which must point into list, and returns the shortened list.
func Remove[E any](list []E, element *E) []E {
	i := 0
	for &list[i] != element {
		i++
	}
	return slices.Delete(list, i, i+1)
}

// First returns a pointer to the first matching element of list, or nil. Unlike slices.IndexFunc, it does not copy the
// elements.
func First[E any](list []E, fits func(*E) bool) *E {
	for i := range list {
		if fits(&list[i]) {
			return &list[i]
		}
	}
	return nil
}
