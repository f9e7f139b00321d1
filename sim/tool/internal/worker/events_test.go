package worker

import (
	"fmt"
	"math"
	"reflect"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/model/trace"
)

// A field that is added to trace.Event, but not to copyFields, would silently read as zero in the parent.
func TestEventListKeepsEveryField(t *testing.T) {
	var e trace.Event
	var list eventList
	var want []string
	add := func() {
		list.add(&e)
		want = append(want, dump(&e))
	}

	var vary func(v reflect.Value)
	vary = func(v reflect.Value) {
		switch {
		case v.Kind() == reflect.Struct:
			for _, field := range v.Fields() {
				vary(field)
			}
			return
		case v.CanInt():
			v.SetInt(math.MinInt64 >> (64 - v.Type().Bits()))
			add()
			v.SetInt(math.MaxInt64 >> (64 - v.Type().Bits()))
		case v.CanUint():
			v.SetUint(math.MaxUint64)
		case v.Kind() == reflect.Bool:
			v.SetBool(true)
		default:
			v.Set(reflect.ValueOf(fmt.Sprint("text \xff", len(want))).Convert(v.Type()))
		}
		add()
	}
	vary(reflect.ValueOf(&e).Elem())
	e = trace.Event{}
	add()

	var got []string
	for _, e := range list.all {
		got = append(got, dump(e))
	}
	require.Equal(t, want, got)
}

// dump formats every field of e. It does not tell an empty slice from a nil one.
func dump(e *trace.Event) string {
	return strings.ReplaceAll(fmt.Sprintf("%#v", *e), "[]uint8(nil)", "[]uint8{}")
}
