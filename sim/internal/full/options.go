package main

import (
	"fmt"
	"reflect"

	"ticketing/client"
	"ticketing/client/demux"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/wasm/guest"
)

// The scenario chooses the core's options at random. We pass as many as we can through client.Options, as a real user
// would. This also tests the defaults in client.New.

// publicFields maps the index of each field of demux.Options to the index of the field of client.Options that has the
// same name, or to nil if users cannot set the option. It is computed once, before the snapshot that runs start from.
var publicFields = func() (indexes [][]int) {
	for field := range reflect.TypeFor[demux.Options]().Fields() {
		public, _ := reflect.TypeFor[client.Options]().FieldByName(field.Name)
		indexes = append(indexes, public.Index)
	}
	return indexes
}()

// publicOptions converts the scenario's options to client.Options, omitting those that users cannot set.
func publicOptions(drawn *demux.Options) (o client.Options) {
	from, to := reflect.ValueOf(drawn).Elem(), reflect.ValueOf(&o).Elem()
	for i, public := range publicFields {
		if public != nil {
			to.FieldByIndex(public).Set(from.Field(i))
		}
	}
	return o
}

// setPrivateOptions sets the core options that client.Options does not expose, using the values drawn by the scenario.
func setPrivateOptions(core, drawn *demux.Options) {
	// Discard the random values chosen by client.New. The scenario's values, even zeros, are easier to read and include
	// boundary cases.
	core.OwnerBase, core.Jitter = 0, 0

	from, to := reflect.ValueOf(drawn).Elem(), reflect.ValueOf(core).Elem()
	for i, public := range publicFields {
		if public == nil && !from.Field(i).IsZero() {
			to.Field(i).Set(from.Field(i))
		}
	}
}

// checkOptions verifies that the core and the scenario have the same options after defaults are applied. It does not
// check that the core obeys them; core-only simulations cover that.
func checkOptions(env *guest.Env, core *demux.Options, drawn demux.Options) {
	drawn.Addrs, drawn.Secret = env.Addrs, env.Secret
	drawn, _ = drawn.WithDefaults() // client.New reports invalid options
	made, _ := core.WithDefaults()

	got, want := reflect.ValueOf(made), reflect.ValueOf(drawn)
	for i := range got.NumField() {
		if name := got.Type().Field(i).Name; !reflect.DeepEqual(got.Field(i).Interface(), want.Field(i).Interface()) {
			fail(env, adapter.PropertyReports, "the core does not get the value of Options."+name,
				fmt.Sprintf("it gets %q instead of %q", fmt.Sprint(got.Field(i)), fmt.Sprint(want.Field(i))))
		}
	}
}
