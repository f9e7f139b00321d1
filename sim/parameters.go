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
	"ticketing/sim/internal/cluster/config"
	"ticketing/sim/internal/scenario"
)

// headerOf returns the trace header for a run with parameters p.
func headerOf(p config.Params, a *adapter.Adapter, s Spec) *trace.Header {
	if !a.Tuned {
		p.Tuning = nil // This client ignores tuning options.
	}
	h := p.Header()
	h.Keys = slices.Clone(h.Keys)
	h.Parameters, h.Conditions = listParameters(p), conditionsOf(&p, s)
	if o, ok := p.Tuning.(*demux.Options); ok {
		h.Options = changedOptions(*o)
	}
	return &h
}

// changedOptions returns the value for [trace.Header.Options]. Shrinking resets an option unless the failure needs it
// or it shortens the run, so those that remain are a lead.
func changedOptions(o demux.Options) []string {
	changed := optionsBeyond(o, *scenario.Baseline().Tuning.(*demux.Options))
	// Many runs discard the baseline for the client's defaults, and then only add an identity.
	if beyondDefaults := optionsBeyond(o, demux.Options{Jitter: o.Jitter}); len(beyondDefaults) < len(changed) {
		return append([]string{"default options"}, beyondDefaults...)
	}
	return changed
}

// optionsBeyond lists the options that have another effective value in o than in base.
func optionsBeyond(o, base demux.Options) (names []string) {
	list := func(o demux.Options) []trace.Parameter {
		o, _ = o.WithDefaults() // The error says only that there are no addresses.
		return appendFields(nil, "", "", reflect.ValueOf(o))
	}
	usual := list(base)
	for _, p := range list(o) {
		if !slices.Contains(usual, p) {
			names = append(names, p.Name+"="+p.Value)
		}
	}
	return names
}

// listParameters lists the fields of params by group. Each nested struct forms a group, and the remaining fields form
// the "cluster" group. It omits strings such as keys and addresses. It also omits zero values, which mean "off" or
// "default".
func listParameters(params config.Params) []trace.Parameter {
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
	if params.Names != nil { // Show the secret's length, because an empty or long secret can trip up a client.
		size := fmt.Sprint(len(params.Names.Secret), " bytes")
		general = append(general, trace.Parameter{Group: "cluster", Name: "Secret", Value: size})
	}
	return slices.Concat(general, grouped, listFaults(&params))
}

// listFaults lists the rate and budget of each enabled fault. Two kinds of fault are left out:
//
//   - Variants of another fault, which have no rate of their own.
//   - Faults that are enabled by default. These occur only as a result of another fault or of a network limit.
func listFaults(p *config.Params) (list []trace.Parameter) {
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
	case config.Rates, config.Budgets: // see listFaults
		return list
	case config.Window:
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

// percent formats prob/choice.ProbOne as a percentage. It rounds up so that a nonzero probability never prints as 0.
func percent(prob uint16) string {
	hundredths := (int(prob)*10_000 + choice.ProbOne - 1) / choice.ProbOne
	return fmt.Sprintf("%d.%02d%%", hundredths/100, hundredths%100)
}
