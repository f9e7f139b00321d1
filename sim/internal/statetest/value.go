package statetest

import (
	"bytes"
	"errors"
	"fmt"
	"reflect"
)

var bufferType = reflect.TypeFor[bytes.Buffer]()

// child returns field or element i of v, what v points to, or the contents of a buffer. Unexported fields can be set.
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

// same is ==, except that it tells functions apart by their address, and maps by their content.
func same(v, w reflect.Value) bool {
	switch v.Kind() {
	case reflect.Func:
		return v.Pointer() == w.Pointer()
	case reflect.Map:
		return fmt.Sprint(v) == fmt.Sprint(w) // unlike DeepEqual, it takes nil for empty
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

// flip returns the bits to invert in an integer. The high one moves a time into the future, and an index out of range:
// a nearby index could close a linked list into a cycle, whose encoding would never end.
func flip(t reflect.Type) int64 { return 1<<(t.Bits()-2) | 1 }
