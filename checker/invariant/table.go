package invariant

import "slices"

// A table maps names to values. It is a slice that is sorted by id and then by key, so unlike a map it has an order and
// is cheap to copy. It holds what a rule must remember for a whole run, which is why it uses binary search. The ids are
// mostly tokens or owners, which tend to rise during a run, so most entries are added at the end.
type table[V any] []entry[V]

type entry[V any] struct {
	name
	value V
}

// search returns the index at which what is in the table, or would be inserted.
func (t table[V]) search(what name) int {
	low, high := 0, len(t)
	for low < high {
		middle := (low + high) / 2
		if e := &t[middle]; e.id < what.id || e.id == what.id && e.key < what.key {
			low = middle + 1
		} else {
			high = middle
		}
	}
	return low
}

// find returns a pointer to the value of a name, or nil. The pointer is valid until the next add.
func (t table[V]) find(what name) *V {
	if i := t.search(what); i < len(t) && t[i].name == what {
		return &t[i].value
	}
	return nil
}

// add is like find, but adds a zero value if there is none.
func (t *table[V]) add(what name) *V {
	i := t.search(what)
	if i == len(*t) || (*t)[i].name != what {
		*t = slices.Insert(*t, i, entry[V]{name: what})
	}
	return &(*t)[i].value
}

// remove returns list without the element that element points to.
func remove[E any](list []E, element *E) []E {
	i := 0
	for &list[i] != element {
		i++
	}
	return slices.Delete(list, i, i+1)
}

// first returns the first element of list that fits, or nil. Unlike slices.IndexFunc it copies no element.
func first[E any](list []E, fits func(*E) bool) *E {
	for i := range list {
		if fits(&list[i]) {
			return &list[i]
		}
	}
	return nil
}
