package spec

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"ticketing/client/demux"
)

// byDefault is the value that selects an option's default, and othersDefault the list item that selects it for all
// unlisted options.
const (
	byDefault     = "default"
	othersDefault = "others=" + byDefault
)

// identity lists the fields of [demux.Options] that say who a client is and whom it dials. The simulator sets them.
var identity = []string{"Addrs", "Secret", "OwnerBase", "Jitter", "First"}

// An option is a field of [demux.Options] that [Spec.Options] can fix.
type option struct {
	name  string // such as "Grace" or "Backoff.Lost"
	index []int  // for [reflect.Value.FieldByIndex]
}

// options lists the options in the order of their struct.
var options = optionsIn(reflect.TypeFor[demux.Options](), option{})

func optionsIn(t reflect.Type, parent option) (list []option) {
	for field := range t.Fields() {
		o := option{strings.TrimPrefix(parent.name+"."+field.Name, "."), slices.Concat(parent.index, field.Index)}
		switch {
		case slices.Contains(identity, o.name):
		case field.Type.Kind() == reflect.Struct && field.Type != reflect.TypeFor[demux.Backoff]():
			list = append(list, optionsIn(field.Type, o)...)
		default:
			list = append(list, o)
		}
	}
	return list
}

func (o option) in(all *demux.Options) reflect.Value {
	return reflect.ValueOf(all).Elem().FieldByIndex(o.index)
}

// parse sets the option in all to the value that text gives.
func (o option) parse(all *demux.Options, text string) (err error) {
	if text == byDefault {
		return nil
	}
	switch value := o.in(all).Addr().Interface().(type) {
	case *time.Duration:
		// The core accepts shorter durations, but package client does not.
		*value, err = time.ParseDuration(text)
		if err != nil || *value != 0 && (*value < time.Millisecond || *value > time.Hour) {
			return fmt.Errorf("%s is %.40q, not a duration from 1ms to 1h", o.name, text)
		}
	case *demux.Backoff:
		base, limit, _ := strings.Cut(text, "..")
		var limitErr error
		value.Base, err = time.ParseDuration(base)
		if value.Cap, limitErr = time.ParseDuration(limit); err != nil || limitErr != nil {
			return fmt.Errorf("%s is %.40q, not a range such as 50ms..2s", o.name, text)
		}
	default:
		if text == "null" || json.Unmarshal([]byte(text), value) != nil {
			return fmt.Errorf("%s is %.40q, not a valid %v", o.name, text, o.in(all).Type())
		}
	}
	return nil
}

// item formats the option's value in all as an item of [Spec.Options].
func (o option) item(all *demux.Options) string {
	value := o.in(all)
	if value.IsZero() {
		return o.name + "=" + byDefault
	}
	if b, ok := value.Interface().(demux.Backoff); ok {
		return fmt.Sprintf("%s=%v..%v", o.name, b.Base, b.Cap)
	}
	return fmt.Sprintf("%s=%v", o.name, value)
}

// Options is the parsed form of [Spec.Options].
type Options struct {
	Values        demux.Options // zero for an option that is unlisted or has its default
	OthersDefault bool

	listed []string // names
}

// ParseOptions parses a list such as "Grace=3s,MaxAcquires=64,others=default". It returns an error if a name is unknown
// or repeated, or if a client with only the listed options would be invalid.
func ParseOptions(list string) (parsed Options, err error) {
	if list == "" {
		return parsed, nil
	}
	for item := range strings.SplitSeq(list, ",") {
		if err := parsed.add(strings.TrimSpace(item)); err != nil {
			return Options{}, err
		}
	}
	if invalid, ok := errors.AsType[*demux.OptionError](check(parsed.Values)); ok {
		return Options{}, errors.New(invalid.Field + " " + invalid.Problem)
	}
	return parsed, nil
}

func (opts *Options) add(item string) error {
	if item == othersDefault {
		opts.OthersDefault = true
		return nil
	}

	name, text, _ := strings.Cut(item, "=")
	i := slices.IndexFunc(options, func(o option) bool { return strings.EqualFold(o.name, strings.TrimSpace(name)) })
	switch {
	case i < 0:
		return fmt.Errorf("%.40q is neither an option nor %s; see 'ticketsim list options'", item, othersDefault)
	case slices.Contains(opts.listed, options[i].name):
		return fmt.Errorf("%s is given twice", options[i].name)
	}
	opts.listed = append(opts.listed, options[i].name)
	return options[i].parse(&opts.Values, strings.TrimSpace(text))
}

// check returns an error if the core would reject o for a reason other than its identity.
func check(o demux.Options) error {
	o.Addrs = []string{"node:1"}
	_, err := o.WithDefaults()
	return err
}

// Apply replaces the options in drawn that opts fixes. It also resets a drawn option that conflicts with a fixed one,
// as a short DialTimeoutMax does with a long DialTimeout.
func (opts Options) Apply(drawn *demux.Options) {
	original := *drawn
	for _, o := range options {
		o.in(drawn).Set(o.in(&opts.Values))
	}
	for _, o := range options {
		if opts.OthersDefault || slices.Contains(opts.listed, o.name) {
			continue
		}
		if o.in(drawn).Set(o.in(&original)); check(*drawn) != nil {
			o.in(drawn).SetZero()
		}
	}
}

// String returns opts as a canonical list in the format accepted by [ParseOptions].
func (opts Options) String() string {
	var items []string
	for _, o := range options {
		if slices.Contains(opts.listed, o.name) {
			items = append(items, o.item(&opts.Values))
		}
	}
	if opts.OthersDefault {
		items = append(items, othersDefault)
	}
	return strings.Join(items, ",")
}

// ListOptions returns every option in o, with defaults applied, as an item of [Spec.Options] such as "Grace=1.5s".
func ListOptions(o demux.Options) (items []string) {
	o, _ = o.WithDefaults() // The error says only that there are no addresses.
	for _, option := range options {
		items = append(items, option.item(&o))
	}
	return items
}
