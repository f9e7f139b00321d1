package facts

import (
	"slices"
	"sort"
)

// A Table maps match keys to values. It is a slice sorted by ID and then by lock key, so unlike a map it is ordered and
// cheap to copy.
//
// Lookups use binary search because a table can grow for a whole run. Most insertions are appends, since the IDs are
// usually tokens or owners, which tend to increase.
type Table[V any] []Entry[V]

// An Entry is a row of a Table.
type Entry[V any] struct {
	MatchKey
	Value V
}

// search returns the index of key in the table, or the index where it would be inserted.
func (t Table[V]) search(key MatchKey) int {
	// slices.BinarySearchFunc would copy each entry and is not inlined, which costs a sweep several percent.
	return sort.Search(len(t), func(i int) bool { return t[i].ID > key.ID || t[i].ID == key.ID && t[i].Key >= key.Key })
}

// Find returns a pointer to the value for key, or nil. The pointer is valid until the next Add or Delete.
func (t Table[V]) Find(key MatchKey) *V {
	if i := t.search(key); i < len(t) && t[i].MatchKey == key {
		return &t[i].Value
	}
	return nil
}

// Add is like Find, but inserts a zero value if key is missing.
func (t *Table[V]) Add(key MatchKey) *V {
	i := t.search(key)
	if i == len(*t) || (*t)[i].MatchKey != key {
		*t = slices.Insert(*t, i, Entry[V]{MatchKey: key})
	}
	return &(*t)[i].Value
}

// Delete removes the entry for key, if any.
func (t *Table[V]) Delete(key MatchKey) {
	if i := t.search(key); i < len(*t) && (*t)[i].MatchKey == key {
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

// RemoveAll deletes the matching elements of list, and returns the shortened list. Unlike slices.DeleteFunc, it does
// not copy each element to test it.
func RemoveAll[E any](list []E, matches func(*E) bool) []E {
	kept := 0
	for i := range list {
		if matches(&list[i]) {
			continue
		}
		if kept != i {
			list[kept] = list[i]
		}
		kept++
	}
	return list[:kept]
}

// First returns a pointer to the first matching element of list, or nil. Unlike slices.IndexFunc, it does not copy the
// elements.
func First[E any](list []E, matches func(*E) bool) *E {
	for i := range list {
		if matches(&list[i]) {
			return &list[i]
		}
	}
	return nil
}

// Any reports whether any element of list matches.
func Any[E any](list []E, matches func(*E) bool) bool { return First(list, matches) != nil }
