package facts

import "slices"

// A Table maps names to values. It is a slice that is sorted by ID and then by key, so unlike a map it has an order and
// is cheap to copy. It holds what a rule must remember for a whole run, which is why it uses binary search. The IDs are
// mostly tokens or owners, which tend to rise during a run, so most entries are added at the end.
type Table[V any] []Entry[V]

// An Entry is a row of a Table.
type Entry[V any] struct {
	Name
	Value V
}

// search returns the index at which what is in the table, or would be inserted.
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

// Find returns a pointer to the value of a name, or nil. The pointer is valid until the next Add.
func (t Table[V]) Find(what Name) *V {
	if i := t.search(what); i < len(t) && t[i].Name == what {
		return &t[i].Value
	}
	return nil
}

// Add is like Find, but adds a zero value if there is none.
func (t *Table[V]) Add(what Name) *V {
	i := t.search(what)
	if i == len(*t) || (*t)[i].Name != what {
		*t = slices.Insert(*t, i, Entry[V]{Name: what})
	}
	return &(*t)[i].Value
}

// Delete removes a name, if the table has it.
func (t *Table[V]) Delete(what Name) {
	if i := t.search(what); i < len(*t) && (*t)[i].Name == what {
		*t = slices.Delete(*t, i, i+1)
	}
}

// Remove returns list without the element that element points to.
func Remove[E any](list []E, element *E) []E {
	i := 0
	for &list[i] != element {
		i++
	}
	return slices.Delete(list, i, i+1)
}

// First returns the first element of list that fits, or nil. Unlike slices.IndexFunc it copies no element.
func First[E any](list []E, fits func(*E) bool) *E {
	for i := range list {
		if fits(&list[i]) {
			return &list[i]
		}
	}
	return nil
}
