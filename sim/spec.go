package sim

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode"

	"ticketing/sim/adapter"
	"ticketing/sim/internal/scenario"
)

// CoreClient is the name of the default client: this module's core, without its I/O loop.
const CoreClient = "core"

// A Spec says what to run. Together with a seed and a build, it determines a [Result]. Results, replay files and
// checkpoints embed it, and only the results of equal Specs are added up.
type Spec struct {
	Scenario string `json:"scenario"`         // one of [Scenarios]
	Client   string `json:"client,omitempty"` // the name of the client's adapter; empty for [CoreClient]
	Checks   Checks `json:"checks,omitzero"`

	// These are as in [Config].
	Nodes   int    `json:"nodes,omitempty"`
	Clients int    `json:"clients,omitempty"`
	Keys    int    `json:"keys,omitempty"`
	Faults  string `json:"faults,omitempty"`
	Known   Known  `json:"known,omitempty"`

	Calls       int `json:"calls,omitempty"`
	FaultBudget int `json:"fault_budget,omitempty"`
}

// A Setting is a field of a [Spec] as text. It is the flag "--Name Value" of ticketsim, and the line "Name Value" of a
// replay file. Only "ticketsim explore" sets calls and, with its flag --faults, fault-budget.
type Setting struct {
	Name  string `json:"name"`
	Value string `json:"value"`
}

// Settings returns the fields of s that are not zero.
func (s Spec) Settings() (settings []Setting) {
	if s.Scenario != "" {
		settings = append(settings, Setting{"scenario", s.Scenario})
	}
	if command := s.Driver(); command != "" {
		settings = append(settings, Setting{"driver", command})
	} else if s.Client != "" {
		settings = append(settings, Setting{"client", s.Client})
	}
	if s.Checks != 0 {
		settings = append(settings, Setting{"checks", s.Checks.String()})
	}
	if s.Nodes != 0 {
		settings = append(settings, Setting{"nodes", strconv.Itoa(s.Nodes)})
	}
	if s.Clients != 0 {
		settings = append(settings, Setting{"clients", strconv.Itoa(s.Clients)})
	}
	if s.Keys != 0 {
		settings = append(settings, Setting{"keys", strconv.Itoa(s.Keys)})
	}
	if s.Faults != "" {
		settings = append(settings, Setting{"faults", s.Faults})
	}
	if s.Calls != 0 {
		settings = append(settings, Setting{"calls", strconv.Itoa(s.Calls)})
	}
	if s.FaultBudget != 0 {
		settings = append(settings, Setting{"fault-budget", strconv.Itoa(max(s.FaultBudget, 0))})
	}
	if s.Known != "" {
		settings = append(settings, Setting{"known", string(s.Known)})
	}
	return settings
}

// Set is the inverse of [Spec.Settings]. It returns an error for an unknown name or an invalid value, but does not
// check that a scenario or a client exists.
func (s *Spec) Set(name, value string) error {
	if strings.ContainsFunc(value, func(r rune) bool { return !unicode.IsPrint(r) }) {
		return errors.New("unprintable value")
	}
	switch name {
	case "scenario":
		s.Scenario = value
	case "client":
		s.setClient(value)
	case "driver":
		if strings.TrimSpace(value) == "" {
			return errors.New("empty command")
		}
		s.setClient(adapter.DriverPrefix + value)
	case "checks":
		return s.Checks.UnmarshalText([]byte(value))
	case "nodes":
		return s.setSize(&s.Nodes, value)
	case "clients":
		return s.setSize(&s.Clients, value)
	case "keys":
		return s.setSize(&s.Keys, value)
	case "faults":
		s.setFaults(value)
		_, err := s.overrides()
		return err
	case "calls":
		return s.setSize(&s.Calls, value)
	case "fault-budget":
		return s.setFaultBudget(value)
	case "known":
		known, err := ParseKnown(value)
		s.Known = known
		return err
	default:
		return errors.New("unknown field")
	}
	return nil
}

// setSize sets size, which is a field of s.
func (s *Spec) setSize(size *int, value string) (err error) {
	if *size, err = strconv.Atoi(value); err != nil || *size < 1 {
		return fmt.Errorf("%.40q is not a positive number", value)
	}
	_, err = s.overrides()
	return err
}

func (s *Spec) setFaultBudget(value string) error {
	n, err := strconv.Atoi(value)
	if err != nil || n < 0 {
		return fmt.Errorf("%.40q is not a number of faults", value)
	}
	s.FaultBudget = cmp.Or(n, NoFaults)
	_, err = s.overrides()
	return err
}

// setFaults stores a valid list in its canonical form, so that Specs with the same meaning are equal.
func (s *Spec) setFaults(list string) {
	s.Faults = list
	if rates, err := scenario.ParseRates(list); err == nil {
		s.Faults = rates.String()
	}
}

// overrides validates and returns the parameters that s does not leave to the seed.
func (s Spec) overrides() (scenario.Overrides, error) {
	rates, err := scenario.ParseRates(s.Faults)
	o := scenario.Overrides{Nodes: s.Nodes, Clients: s.Clients, Keys: s.Keys, Rates: rates}
	o.Calls, o.FaultBudget = s.Calls, s.FaultBudget
	return o, cmp.Or(err, o.Validate())
}

func (s *Spec) setClient(name string) {
	s.Client = name
	if name == CoreClient {
		s.Client = ""
	}
}

// ClientName returns s.Client or, if that is empty, [CoreClient].
func (s Spec) ClientName() string { return cmp.Or(s.Client, CoreClient) }

// Driver returns the command of the client if that is a driver, and otherwise "". A Spec may come from anybody's
// file, so run only a command that the user has given too.
func (s Spec) Driver() string {
	if command, ok := strings.CutPrefix(s.Client, adapter.DriverPrefix); ok {
		return command
	}
	return ""
}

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

// ForSeed returns s with [Mix] replaced by the scenario that the seed selects.
func (s Spec) ForSeed(seed uint64) Spec {
	if cmp.Or(s.Scenario, Mix) == Mix {
		s.Scenario = Mixed(seed)
	}
	return s
}

// Apply returns c changed to run s, on a [Runner] for the client of s.
func (s Spec) Apply(c Config) Config {
	c.Scenario = s.Scenario
	c.Checks = s.Checks
	c.Nodes, c.Clients, c.Keys = s.Nodes, s.Clients, s.Keys
	c.Faults = s.Faults
	c.Calls, c.FaultBudget = s.Calls, s.FaultBudget
	c.Known = s.Known
	return c
}

// Spec returns what r runs when it is given c.
func (r *Runner) Spec(c Config) Spec {
	s := Spec{Scenario: cmp.Or(c.Scenario, Mix), Checks: c.Checks, Nodes: c.Nodes, Clients: c.Clients, Keys: c.Keys}
	s.Calls, s.FaultBudget = c.Calls, c.FaultBudget
	s.Known = c.Known
	s.setFaults(c.Faults)
	s.setClient(r.adapter.Name)
	return s
}
