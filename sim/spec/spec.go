// Package spec defines [Spec], which specifies what to simulate. Package sim re-exports it as sim.Spec.
package spec

import (
	"cmp"
	"encoding"
	"errors"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"ticketing/model/trace"
)

const (
	// Mix is the default scenario. It lets each seed select one of the others, so that a single sweep covers them all.
	Mix = "mix"
	// Core is the name of the default client: this module's core, without its I/O loop.
	Core = "core"
	// NoFaults is the [Spec.FaultBudget] value that sets the budget to zero.
	NoFaults = -1
)

// A Spec specifies what to simulate. For a given build of the simulator and client, the same Spec and seed always
// produce the same result. The zero value selects the same defaults as a sweep.
//
// Configurations, results and replay files all embed a Spec. Results are aggregated only if their Specs are equal.
type Spec struct {
	// Scenario names one of sim.Scenarios or a model-checking scope (see package explore). The default is [Mix].
	Scenario string `json:"scenario"`
	// Client is "full" or a main package such as "./my/client". It is empty for [Core] and for drivers.
	Client string `json:"client,omitempty"`
	// Driver is the command that runs a client as a child process. A Spec may come from an untrusted file, so do not
	// run its Driver or compile its Client unless the user specified the same value.
	Driver string `json:"driver,omitempty"`
	// Checks selects the checks to run. By default, all of them run.
	Checks Checks `json:"checks,omitzero"`

	// Nodes (1 to 5), Clients (1 to 4) and Keys (1 to 1,000) set the size of the cluster. If a field is zero, the seed
	// chooses its value. Runs that end with a recovery phase use one extra key per client.
	Nodes   int `json:"nodes,omitempty"`
	Clients int `json:"clients,omitempty"`
	Keys    int `json:"keys,omitempty"`
	// Callers (1 to 1,000) is the number of concurrent callers per client. Ops (1 to 1,000,000) sets the length of the
	// run: callers stop acquiring locks after this many acquires and releases, not counting the recovery phase. If a
	// field is zero, the seed chooses its value.
	Callers int `json:"callers,omitempty"`
	Ops     int `json:"ops,omitempty"`

	// Faults is a comma-separated list of faults and fault groups, as named in package model/fault. Group names may be
	// abbreviated to a unique prefix. The seed chooses the rates of unlisted faults.
	//
	//	drop=0.2   enable in every run at this rate, from 0 to 1
	//	drop       enable in every run at a rate chosen by the seed
	//	drop=0     never inject, although another fault can still have the same effect
	//	others=0   inject only the listed faults and their prerequisites; the mix then runs "swarm" in place of the
	//	           faulty-server scenarios whose faults are not listed
	Faults string `json:"faults,omitempty"`

	// Options is a comma-separated list of values for this module's client, core or full. The names are the fields of
	// demux.Options, which include the limits and timeouts of client.Options. The seed chooses unlisted options.
	//
	//	Grace=3s               a duration from 1ms to 1h
	//	MaxAcquires=64         a number
	//	Backoff.Lost=50ms..2s  a backoff's base and cap
	//	Grace=default          the client's default, which 0 also selects
	//	others=default         the default for every unlisted option
	Options string `json:"options,omitempty"`

	// Latency, Lease and Hold are each a duration, such as "40ms", or a range, such as "20ms..40ms". If a field is
	// empty, the seed chooses its value.
	//
	// Latency (1us to 1m) is the one-way delay of a message that no fault affects. Without it, the seed chooses only
	// delays on which the client can work, given its Options or its declared bounds.
	//
	// Lease (1ms to 65535s) is the lease that callers ask for, and Hold (0s to 24h) the time from a grant to its
	// release. Neither applies to the recovery phase. For a guest or a driver, and in a benchmark, the simulator rounds
	// a lease up to seconds, and adds a few to tell concurrent acquires of one key apart.
	Latency string `json:"latency,omitempty"`
	Lease   string `json:"lease,omitempty"`
	Hold    string `json:"hold,omitempty"`

	// Calls and FaultBudget, if nonzero, resize a model-checking scope (see package explore). Calls (1 to 4) is the
	// number of concurrent callers per client. FaultBudget (1 to 8, or [NoFaults]) overrides all of the scope's fault
	// budgets.
	Calls       int `json:"calls,omitempty"`
	FaultBudget int `json:"fault_budget,omitempty"`
}

// Upper bounds on the fields of a Spec.
const (
	keysMax        = 1000      // far more keys than most runs can use
	callersMax     = 1000      // each caller takes a slot in the event queue
	opsMax         = 1_000_000 // small enough for a worker process to hold and check the history in memory
	callsMax       = 4         // the size of a client's tables in a scope
	faultBudgetMax = 8
)

// Canonical normalizes s so that equivalent Specs compare equal. It returns an error if no simulation can satisfy s,
// but does not check that the scenario or client exists.
func (s Spec) Canonical() (Spec, error) {
	rates, err := ParseRates(s.Faults)
	if err == nil && s.Nodes > 0 {
		err = rates.checkNodes(s.Nodes)
	}
	options, optionsErr := ParseOptions(s.Options)
	times, timesErr := s.Times()
	switch err := cmp.Or(err, optionsErr, timesErr); {
	case err != nil:
		return s, err
	case s.Calls < 0 || s.Calls > callsMax:
		return s, fmt.Errorf("a client in a scope must make 1 to %d concurrent calls, not %d", callsMax, s.Calls)
	case s.FaultBudget < NoFaults || s.FaultBudget > faultBudgetMax:
		return s, fmt.Errorf("the fault budget must be 0 to %d, not %d", faultBudgetMax, s.FaultBudget)
	case s.Client != "" && s.Driver != "":
		return s, errors.New("cannot specify both a client and a driver")
	}

	s.Faults, s.Options = rates.String(), options.String()
	s.Latency, s.Lease, s.Hold = textOf(times.Latency), textOf(times.Lease), textOf(times.Hold)
	s.Driver = strings.TrimRight(s.Driver, " ") // A replay file cannot store a space at the end of a line.
	s.Scenario = cmp.Or(s.Scenario, Mix)
	if s.Client == Core {
		s.Client = ""
	}
	return s, cmp.Or(
		checkSize("nodes", s.Nodes, trace.MaxNodes),
		checkSize("clients", s.Clients, trace.MaxClients),
		checkSize("keys", s.Keys, keysMax),
		checkSize("callers per client", s.Callers, callersMax),
		checkSize("operations", s.Ops, opsMax))
}

func checkSize(name string, n, limit int) error {
	if n < 0 || n > limit {
		return fmt.Errorf("a simulation must have 1 to %d %s, not %d", limit, name, n)
	}
	return nil
}

// A Setting is a [Spec] field in text form. For example, it appears as "--nodes 3" on the ticketsim command line and as
// "nodes 3" in a replay file. The --calls and --fault-budget flags exist only for "ticketsim explore".
type Setting struct{ Name, Value string }

// A field pairs a setting's name with a pointer to its value in a Spec.
type field struct {
	name  string
	value any
}

// budget formats and parses [Spec.FaultBudget], representing NoFaults as "0".
type budget int

func (s *Spec) fields() []field {
	return []field{
		{"scenario", &s.Scenario}, {"client", &s.Client}, {"driver", &s.Driver}, {"checks", &s.Checks},
		{"nodes", &s.Nodes}, {"clients", &s.Clients}, {"keys", &s.Keys}, {"callers", &s.Callers}, {"ops", &s.Ops},
		{"faults", &s.Faults}, {"options", &s.Options},
		{"latency", &s.Latency}, {"lease", &s.Lease}, {"hold", &s.Hold},
		{"calls", &s.Calls}, {"fault-budget", (*budget)(&s.FaultBudget)},
	}
}

// Settings returns the nonzero fields of s.
func (s Spec) Settings() (settings []Setting) {
	for _, f := range s.fields() {
		if v := reflect.ValueOf(f.value).Elem(); !v.IsZero() {
			settings = append(settings, Setting{f.name, fmt.Sprint(v)})
		}
	}
	return settings
}

// Set applies one setting, as returned by [Spec.Settings], and canonicalizes s. It returns an error if the name is
// unknown, or if the value is invalid or conflicts with other fields.
func (s *Spec) Set(name, value string) (err error) {
	i := slices.IndexFunc(s.fields(), func(f field) bool { return f.name == name })
	switch {
	case i < 0:
		return errors.New("unknown field")
	case strings.ContainsFunc(value, func(r rune) bool { return !unicode.IsPrint(r) }):
		return errors.New("unprintable value")
	case strings.TrimSpace(value) == "":
		return errors.New("empty value")
	}

	switch field := s.fields()[i].value.(type) {
	case *string:
		*field = value
	case *int:
		n, err := ParseNumber(value)
		if err != nil || n < 1 || n > math.MaxInt32 {
			return fmt.Errorf("%.40q is not a positive number below 2^31", value)
		}
		*field = int(n)
	case encoding.TextUnmarshaler:
		if err := field.UnmarshalText([]byte(value)); err != nil {
			return err
		}
	}
	*s, err = s.Canonical()
	return err
}

// String returns the number of faults.
func (b budget) String() string { return strconv.Itoa(max(int(b), 0)) }

// UnmarshalText parses a number of faults.
func (b *budget) UnmarshalText(text []byte) error {
	n, err := strconv.Atoi(string(text))
	if err != nil || n < 0 {
		return fmt.Errorf("%.40q is not a number of faults", text)
	}
	*b = budget(cmp.Or(n, NoFaults))
	return nil
}

// OnlyClient returns a copy of s with only Client and Driver set.
func (s Spec) OnlyClient() Spec { return Spec{Client: s.Client, Driver: s.Driver} }

// ClientName returns a display name for the client: its name or its driver command.
func (s Spec) ClientName() string { return cmp.Or(s.Client, s.Driver, Core) }

// Label returns a short description of s for reports, such as "swarm" or "mix, client full".
func (s Spec) Label() string {
	label := cmp.Or(s.Scenario, Mix)
	s.Scenario = ""
	for _, setting := range s.Settings() {
		label += ", " + setting.Name + " " + setting.Value
	}
	return label
}
