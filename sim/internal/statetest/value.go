package statetest

import (
	"bytes"
	"errors"
	"fmt"
	"reflect"
)

var bufferType = reflect.TypeFor[bytes.Buffer]()

// child returns a value contained in v: field i of a struct, element i of an array or slice, the target of a pointer,
// or the contents of a buffer. A struct field is settable even if it is unexported.
func child(v reflect.Value, i int) reflect.Value {
	switch {
	case v.Type() == bufferType:
		return reflect.ValueOf(v.Addr().Interface().(*bytes.Buffer).Bytes())
	case v.Kind() == reflect.Struct:
		f := v.Field(i)
		return reflect.NewAt(f.Type(), f.Addr().UnsafePointer()).Elem()
	case v.Kind() == reflect.Array, v.Kind() == reflect.Slice:
		return v.Index(i)
	}
	return v.Elem()
}

// snapshot returns a shallow copy of v.
func snapshot(v reflect.Value) reflect.Value {
	s := reflect.New(v.Type()).Elem()
	s.Set(v)
	return s
}

// same is like ==, but compares functions by address and maps by content.
func same(v, w reflect.Value) bool {
	switch v.Kind() {
	case reflect.Func:
		return v.Pointer() == w.Pointer()
	case reflect.Map:
		return fmt.Sprint(v) == fmt.Sprint(w) // unlike DeepEqual, this treats nil and empty maps as equal
	}
	return v.Equal(w)
}

// alternatives returns up to two values that differ from v.
func alternatives(v reflect.Value) []reflect.Value {
	var all []reflect.Value
	if !v.IsZero() {
		all = append(all, reflect.Zero(v.Type()))
	}

	other := snapshot(v)
	switch {
	case v.CanInt():
		other.SetInt(v.Int() ^ flip(v.Type()))
	case v.CanUint():
		other.SetUint(v.Uint() ^ uint64(flip(v.Type())))
	case v.Kind() == reflect.String:
		other.SetString(v.String() + "x")
	case !v.IsZero():
		return all
	case v.Kind() == reflect.Bool:
		other.SetBool(true)
	case v.Kind() == reflect.Pointer:
		other.Set(reflect.New(v.Type().Elem()))
	case v.Type() == reflect.TypeFor[error]():
		other.Set(reflect.ValueOf(errors.ErrUnsupported))
	default:
		return nil
	}
	return append(all, other)
}

// flip returns the bits to invert when mutating an integer of type t. The mask includes a high bit to make the change
// large: a time moves into the future, and an index goes out of range. A small change to an index could create a cycle
// in a linked list, and the encoder would then loop forever.
func flip(t reflect.Type) int64 { return 1<<(t.Bits()-2) | 1 }
