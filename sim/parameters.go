package sim

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"ticketing/client/demux"
	"ticketing/model/fault"
	"ticketing/network"
	"ticketing/sim/choice"
	"ticketing/sim/internal/cluster"
)

// Params is what a seed draws before its run starts: the cluster, the workload and the probabilities of faults.
type Params = cluster.Params

// A Parameter is one drawn value, formatted for people.
type Parameter struct {
	Group string `json:"group"` // the part of the simulation that it configures, such as "workload"
	Name  string `json:"name"`  // the name of its field, or of a network fault
	Value string `json:"value"` // for example "3", "1ms..20ms" or "12.50%"
}

// ListParameters lists the fields of a struct such as [Params], group by group. Each struct in it is a group, and its
// other fields form the group "cluster". Names are left out, and so are zeros, which mean "off" or "default".
func ListParameters(params any) []Parameter {
	var general, grouped []Parameter
	for field, v := range reflect.ValueOf(params).Fields() {
		if v.Kind() == reflect.Interface && !v.IsNil() {
			v = reflect.Indirect(v.Elem())
		}
		if v.Kind() == reflect.Struct {
			grouped = appendFields(grouped, strings.ToLower(field.Name), "", v)
		} else {
			general = appendField(general, "cluster", "", field, v)
		}
	}
	return slices.Concat(general, grouped)
}

func appendFields(list []Parameter, group, prefix string, parent reflect.Value) []Parameter {
	for field, v := range parent.Fields() {
		list = appendField(list, group, prefix, field, v)
	}
	return list
}

func appendField(list []Parameter, group, prefix string, field reflect.StructField, v reflect.Value) []Parameter {
	if v.IsZero() || v.Kind() == reflect.String || v.Kind() == reflect.Pointer {
		return list
	}

	p := Parameter{Group: group, Name: prefix + field.Name}
	switch value := v.Interface().(type) {
	case network.Faults:
		for f, prob := range value {
			if prob > 0 {
				list = append(list, Parameter{Group: group, Name: fault.Fault(f).String(), Value: percent(prob)})
			}
		}
		return list
	case cluster.Window:
		p.Value = fmt.Sprintf("%v..%v", value.Min, value.Max)
	case demux.Backoff:
		p.Value = fmt.Sprintf("%v..%v", value.Base, value.Cap)
	case uint16: // only probabilities have this type
		p.Value = percent(value)
	case []string:
		p.Value = fmt.Sprint(len(value))
	default:
		if field.Anonymous {
			return appendFields(list, group, prefix, v)
		}
		if v.Kind() == reflect.Struct {
			return appendFields(list, group, p.Name+".", v)
		}
		p.Value = fmt.Sprint(value) + field.Tag.Get("unit")
	}
	return append(list, p)
}

// percent formats a fraction of choice.ProbOne. It rounds up, so that a possible fault never shows as 0.
func percent(prob uint16) string {
	hundredths := (int(prob)*10_000 + choice.ProbOne - 1) / choice.ProbOne
	return fmt.Sprintf("%d.%02d%%", hundredths/100, hundredths%100)
}
