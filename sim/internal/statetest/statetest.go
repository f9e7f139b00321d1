// Package statetest checks that CopyFrom and AppendState cover every field of a state. It walks sample states by
// reflection, changes one value at a time, and watches the copy and the encoding. Package state describes the marks
// that exempt a field.
//
// One sample in which a field changes the encoding is enough, because encodings leave out values that no longer matter.
// A field that is encoded under too narrow a condition therefore passes.
package statetest

import (
	"bytes"
	"reflect"
)

const (
	elementsMax = 4  // elements of an array or slice that are changed
	trialsMin   = 20 // changes of each field, even if the first shows all that is required of it
)

// A State is a pointer to a struct that can be copied and encoded.
type State[S any] interface {
	CopyFrom(src S)
	AppendState(dst []byte) []byte
}

// An Audit collects what samples show about each field.
type Audit struct {
	state, clone reflect.Value
	copy         func()
	encode       func(dst []byte) []byte

	root    *field
	marks   map[string]*mark // by the declaration of the marked field
	samples int
	route   []int // leads from state to the value being visited; see child
	lent    int   // slices on the route that visitElements has replaced
}

// New returns an audit of state, which overwrites clone.
func New[S State[S]](state, clone S) *Audit {
	return &Audit{
		state:  reflect.ValueOf(state).Elem(),
		clone:  reflect.ValueOf(clone).Elem(),
		copy:   func() { clone.CopyFrom(state) },
		encode: state.AppendState,
		root:   &field{path: reflect.TypeFor[S]().Elem().Name()},
		marks:  map[string]*mark{},
	}
}

// Sample examines the current state, and leaves it as it was. Nothing else may use memory that the state refers to
// in the meantime.
func (a *Audit) Sample() {
	a.samples++
	a.visit(a.root, a.state)
}

// thorough reports whether the current sample includes marked fields and empty slices.
func (a *Audit) thorough() bool { return a.samples%64 == 1 }

// visit examines v, which is an instance of f.
func (a *Audit) visit(f *field, v reflect.Value) {
	if v.Type() == bufferType {
		a.descend(f.element(0, ""), v, 0)
		return
	}

	switch v.Kind() {
	case reflect.Struct:
		if f.parts == nil {
			a.declare(f, v.Type())
		}
		for i, part := range f.parts {
			a.descend(part, v, i)
		}
	case reflect.Array, reflect.Slice:
		a.visitElements(f, v)
	case reflect.Pointer, reflect.Interface:
		if f.mark == nil && !v.IsNil() {
			a.descend(f.element(0, ""), v, 0)
			return
		}
		fallthrough
	default:
		a.examine(f, v)
	}
}

func (a *Audit) descend(f *field, parent reflect.Value, i int) {
	// A marked field has nothing left to show but a stale mark, so a fraction of the samples will do.
	if f.mark != nil && !a.thorough() {
		return
	}
	a.route = append(a.route, i)
	a.visit(f, child(parent, i))
	a.route = a.route[:len(a.route)-1]
}

// visitElements treats all elements as one field, except those of a pair, which code tends to handle one by one.
// It lends an empty slice a zero element, because some are empty between the steps of every correct run.
// It does the same for scratch space, which may point into another field.
func (a *Audit) visitElements(f *field, v reflect.Value) {
	if v.Kind() == reflect.Array && v.Len() == 2 {
		a.descend(f.element(0, "[0]"), v, 0)
		a.descend(f.element(1, "[1]"), v, 1)
		return
	}

	element := f.element(0, "[]")
	scratch := f.mark != nil && f.mark.reason == "scratch"
	if v.Kind() == reflect.Slice && (v.Len() == 0 || scratch) && v.CanSet() && a.thorough() {
		a.lent++
		defer func() { a.lent-- }()
		defer v.Set(snapshot(v))
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
	}
	for i := range min(v.Len(), elementsMax) {
		a.descend(element, v, i)
	}
}

// examine tries other values for v, unless enough is known about f.
func (a *Audit) examine(f *field, v reflect.Value) {
	if f.trials >= trialsMin && f.copied && (f.encoded || f.mark != nil && f.sample == a.samples) {
		return
	}
	f.sample = a.samples
	for _, other := range alternatives(v) {
		f.trials++
		encoded := a.changesEncoding(v, other)
		copied, shared := a.changesCopy(v, other)
		f.encoded = f.encoded || encoded
		f.copied = f.copied || copied
		f.shared = f.shared || shared && (f.mark == nil || a.lent == 0) // a marked slice may always be empty
	}
}

// changesEncoding reports whether the encoding is different while v is other.
func (a *Audit) changesEncoding(v, other reflect.Value) bool {
	defer ignorePanic()
	defer v.Set(snapshot(v))
	before := a.encode(nil)
	v.Set(other)
	return !bytes.Equal(before, a.encode(make([]byte, 0, len(before))))
}

// changesCopy reports whether the clone follows v to other and back, and whether it has v at the same address.
func (a *Audit) changesCopy(v, other reflect.Value) (copied, shared bool) {
	defer ignorePanic()
	old := snapshot(v)
	defer v.Set(old)

	var twin reflect.Value
	for _, value := range []reflect.Value{old, other, old} {
		v.Set(value)
		a.copy()
		twin = a.clone
		for _, i := range a.route {
			twin = child(twin, i)
		}
		if !same(twin, value) {
			return false, false
		}
	}
	return true, twin.UnsafeAddr() == v.UnsafeAddr()
}

// ignorePanic ends a trial that has made the state inconsistent. Such a trial shows nothing. It must be deferred.
func ignorePanic() { _ = recover() }
