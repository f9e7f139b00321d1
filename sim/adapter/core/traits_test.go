package core_test

import (
	"reflect"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/checker/invariant"
	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/adapter/core"
)

// mistakes are the ways in which a trait can be declared wrongly.
var mistakes = map[string]func(trait reflect.Value){
	"left out": reflect.Value.SetZero,
	"too small": func(trait reflect.Value) {
		if trait.CanInt() {
			trait.SetInt(trait.Int() / 2)
		}
	},
	"too large": func(trait reflect.Value) {
		if trait.CanInt() {
			trait.SetInt(trait.Int() * 3)
		} else if trait.Kind() == reflect.Bool {
			trait.SetBool(true)
		}
	},
}

// The core is correct, so if one of its traits is wrong, that trait is the cause of any violation.
func TestViolationNamesTheWrongTrait(t *testing.T) {
	violations := 0
	for field := range reflect.TypeFor[trace.Traits]().Fields() {
		if field.Name == "Sockets" {
			continue // no client declares it
		}
		for name, mistake := range mistakes {
			a := *core.Default
			a.Traits = func(tuning any) trace.Traits {
				traits := core.Traits(tuning)
				mistake(reflect.ValueOf(&traits).Elem().FieldByIndex(field.Index))
				return traits
			}

			r := sim.NewRunner(&a)
			for seed := range *seeds / 20 {
				res, err := r.Run(seed, sim.Config{Spec: sim.Spec{Ops: 40}})
				require.NoError(t, err)
				if !res.Fails() || invariant.SetOf(res.Property) == 0 {
					continue
				}
				violations++
				if !strings.Contains(strings.Join(res.Evidence, "\n"), " "+field.Name+" (") {
					t.Errorf("%s is %s, seed %d: %s: %q", field.Name, name, seed, res.ID(), res.Evidence)
				}
			}
		}
	}
	require.Greater(t, violations, 50)
}
