package sim

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"ticketing/client/demux"
	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/engine/choice"
	"ticketing/sim/internal/cluster"
)

// headerOf describes the run that p configures.
func headerOf(p cluster.Params, a *adapter.Adapter) *trace.Header {
	if !a.Tuned {
		p.Tuning = nil // The client ignores it.
	}
	h := p.Header()
	h.Keys = slices.Clone(h.Keys)
	h.Parameters = listParameters(p)
	return &h
}

// listParameters lists the fields of params, group by group. Each struct in it is a group, and its other fields form
// the group "cluster". Names are left out, and so are zeros, which mean "off" or "default".
func listParameters(params cluster.Params) []trace.Parameter {
	var general, grouped []trace.Parameter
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
	if params.Names != nil { // A client may stumble over a secret that is empty or long.
		size := fmt.Sprint(len(params.Names.Secret), " bytes")
		general = append(general, trace.Parameter{Group: "cluster", Name: "Secret", Value: size})
	}
	return slices.Concat(general, grouped, listFaults(&params))
}

// listFaults lists the rates and budgets of the faults that are on. It leaves out variants, which have no rate of their
// own, and the faults that a run has by default, which strike only after another or at a limit of the network.
func listFaults(p *cluster.Params) (list []trace.Parameter) {
	for f := range fault.All {
		if row := f.Row(); p.Rates[f] == 0 || row.Family != fault.None || row.Default != 0 {
			continue
		}
		value := percent(p.Rates[f])
		if p.Budgets[f] > 0 {
			value += fmt.Sprintf(" up to %d", p.Budgets[f])
		}
		list = append(list, trace.Parameter{Group: "faults", Name: f.String(), Value: value})
	}
	return list
}

func appendFields(list []trace.Parameter, group, prefix string, parent reflect.Value) []trace.Parameter {
	for field, v := range parent.Fields() {
		list = appendField(list, group, prefix, field, v)
	}
	return list
}

func appendField(
	list []trace.Parameter, group, prefix string, f reflect.StructField, v reflect.Value,
) []trace.Parameter {
	if v.IsZero() || v.Kind() == reflect.String || v.Kind() == reflect.Pointer {
		return list
	}

	p := trace.Parameter{Group: group, Name: prefix + f.Name}
	switch value := v.Interface().(type) {
	case cluster.Rates, cluster.Budgets: // see listFaults
		return list
	case cluster.Window:
		p.Value = fmt.Sprintf("%v..%v", value.Min, value.Max)
	case demux.Backoff:
		p.Value = fmt.Sprintf("%v..%v", value.Base, value.Cap)
	case []string:
		p.Value = fmt.Sprint(len(value))
	default:
		if f.Anonymous {
			return appendFields(list, group, prefix, v)
		}
		if v.Kind() == reflect.Struct {
			return appendFields(list, group, p.Name+".", v)
		}
		p.Value = fmt.Sprint(value) + f.Tag.Get("unit")
	}
	return append(list, p)
}

// percent formats a fraction of choice.ProbOne. It rounds up, so that a possible fault never shows as 0.
func percent(prob uint16) string {
	hundredths := (int(prob)*10_000 + choice.ProbOne - 1) / choice.ProbOne
	return fmt.Sprintf("%d.%02d%%", hundredths/100, hundredths%100)
}
