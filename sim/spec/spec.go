// Package spec defines [Spec], which says what to simulate. Package sim exports it as sim.Spec.
package spec

import (
	"cmp"
	"encoding"
	"errors"
	"fmt"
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
	// NoFaults is the [Spec.FaultBudget] that stands for a budget of zero.
	NoFaults = -1
)

// A Spec says what to run. Together with a seed and a build, it determines the result. The zero value is what a sweep
// runs by default. Configurations, results, replay files and checkpoints embed it, and only the results of equal Specs
// are added up.
type Spec struct {
	// Scenario is one of sim.Scenarios, or a scope of package explore. The default is [Mix].
	Scenario string `json:"scenario"`
	// Client names the client unless that is [Core] or a driver: "full", or a main package such as "./my/client".
	Client string `json:"client,omitempty"`
	// Driver is the command of a client that runs as a child process. A Spec may come from anybody's file, so run only
	// a command, and compile only a Client, that the user has given too.
	Driver string `json:"driver,omitempty"`
	// Checks selects the checks. The default is all.
	Checks Checks `json:"checks,omitzero"`

	// Nodes (1 to 5), Clients (1 to 4) and Keys (1 to 1,000) fix the size of the cluster. The seed draws those that
	// are zero. A run that ends with a recovery phase uses one more key for each client.
	Nodes   int `json:"nodes,omitempty"`
	Clients int `json:"clients,omitempty"`
	Keys    int `json:"keys,omitempty"`
	// Callers (1 to 1,000) fixes the concurrent callers per client, and Ops (1 to 1,000,000) the length of the run: the
	// callers start no further acquire after this many acquires and releases. The calls of a recovery phase come on
	// top. The seed draws those that are zero.
	Callers int `json:"callers,omitempty"`
	Ops     int `json:"ops,omitempty"`

	// Faults is a comma-separated list of the names of faults and of their groups, as in package model/fault. A unique
	// prefix can stand for a group. The seed draws whatever the list omits.
	//
	//	drop=0.2   on in every run, at this rate from 0 to 1
	//	drop       on in every run, at a rate that the seed draws
	//	drop=0     never injected, although one fault can still result from another
	//	others=0   nothing is injected but the list and what that must come after; nor is there a self-test
	Faults string `json:"faults,omitempty"`
	// Known lists the violations that do not count as failures.
	Known Known `json:"known,omitempty"`

	// Calls and FaultBudget resize a scope of package explore, unless they are zero. Calls (1 to 4) is the number of
	// concurrent callers per client. FaultBudget (1 to 8, or [NoFaults]) replaces each fault budget of the scope.
	Calls       int `json:"calls,omitempty"`
	FaultBudget int `json:"fault_budget,omitempty"`
}

// Upper bounds on the fields of a Spec.
const (
	keysMax        = 1000      // far more keys than the callers of most runs can use
	callersMax     = 1000      // each has a slot in the event queue
	opsMax         = 1_000_000 // the history and its check fit in the memory of a worker process
	callsMax       = 4         // the size of a client's tables in a scope
	faultBudgetMax = 8
)

// Canonical returns s in the one form that all Specs with its meaning have. It returns an error if no simulation can
// satisfy s, but does not check that the scenario or the client exists.
func (s Spec) Canonical() (Spec, error) {
	rates, err := ParseRates(s.Faults)
	if err == nil && s.Nodes > 0 {
		err = rates.checkNodes(s.Nodes)
	}
	switch {
	case err != nil:
		return s, err
	case s.Calls < 0 || s.Calls > callsMax:
		return s, fmt.Errorf("a client in a scope makes 1 to %d concurrent calls, not %d", callsMax, s.Calls)
	case s.FaultBudget < NoFaults || s.FaultBudget > faultBudgetMax:
		return s, fmt.Errorf("a fault has a budget of 0 to %d, not %d", faultBudgetMax, s.FaultBudget)
	case s.Client != "" && s.Driver != "":
		return s, errors.New("both a client and a driver are named")
	}

	s.Faults = rates.String()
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
		return fmt.Errorf("a simulation has 1 to %d %s, not %d", limit, name, n)
	}
	return nil
}

// A Setting is a field of a [Spec] as text. It is the flag "--Name Value" of ticketsim, and the line "Name Value" of a
// replay file. Only "ticketsim explore" sets calls and fault-budget.
type Setting struct{ Name, Value string }

// A field is the name of a setting, with a pointer into a Spec.
type field struct {
	name  string
	value any
}

// budget is a FaultBudget, whose text for NoFaults is 0.
type budget int

func (s *Spec) fields() []field {
	return []field{
		{"scenario", &s.Scenario}, {"client", &s.Client}, {"driver", &s.Driver}, {"checks", &s.Checks},
		{"nodes", &s.Nodes}, {"clients", &s.Clients}, {"keys", &s.Keys}, {"callers", &s.Callers}, {"ops", &s.Ops},
		{"faults", &s.Faults}, {"calls", &s.Calls}, {"fault-budget", (*budget)(&s.FaultBudget)}, {"known", &s.Known},
	}
}

// Settings returns the fields of s that are not zero.
func (s Spec) Settings() (settings []Setting) {
	for _, f := range s.fields() {
		if v := reflect.ValueOf(f.value).Elem(); !v.IsZero() {
			settings = append(settings, Setting{f.name, fmt.Sprint(v)})
		}
	}
	return settings
}

// Set is the inverse of [Spec.Settings], and leaves s canonical. It returns an error for an unknown name, and for a
// value that is invalid by itself or together with the other fields.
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
		if *field, err = strconv.Atoi(value); err != nil || *field < 1 {
			return fmt.Errorf("%.40q is not a positive number", value)
		}
	case encoding.TextUnmarshaler:
		if err := field.UnmarshalText([]byte(value)); err != nil {
			return err
		}
	case *Known:
		if *field, err = ParseKnown(value); err != nil {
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

// OnlyClient returns the Spec that names the client of s, and nothing else.
func (s Spec) OnlyClient() Spec { return Spec{Client: s.Client, Driver: s.Driver} }

// ClientName names the client of s for people: by its name, or by the command of its driver.
func (s Spec) ClientName() string { return cmp.Or(s.Client, s.Driver, Core) }

// Label names s in reports, as in "swarm" or "mix, client full". It leaves out Known.
func (s Spec) Label() string {
	label := cmp.Or(s.Scenario, Mix)
	s.Scenario = ""
	s.Known = ""
	for _, setting := range s.Settings() {
		label += ", " + setting.Name + " " + setting.Value
	}
	return label
}
