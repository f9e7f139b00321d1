package explore

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"ticketing/model/fault"
	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/core"
	"ticketing/sim/engine/choice"
	"ticketing/sim/internal/cluster/config"
	"ticketing/sim/internal/scenario"
)

// paramsOf validates s and returns its scope's parameters, with any size overrides in s applied.
func paramsOf(s sim.Spec, a *adapter.Adapter) (config.Params, error) {
	if !scenario.IsScope(s.Scenario) {
		return config.Params{}, fmt.Errorf("explore: unknown scope %q", s.Scenario)
	}
	supported := sim.Spec{
		Scenario: s.Scenario, Checks: s.Checks, Clients: s.Clients, Calls: s.Calls, FaultBudget: s.FaultBudget,
	}
	if s != supported {
		return config.Params{}, errors.New("explore: a scope takes only Checks, Clients, Calls and FaultBudget")
	}
	if _, err := s.Canonical(); err != nil {
		return config.Params{}, fmt.Errorf("explore: %w", err)
	}

	// Scenarios generate their parameters from a source of random draws, but a search needs fixed parameters. Use an
	// empty Replay as the source, since it returns 0 for every draw.
	scope, _ := scenario.Find(s.Scenario)
	return scope.Draw(&choice.Replay{}, a, s), nil
}

// A Size describes the effective bounds of a search.
type Size struct {
	Nodes   int `json:"nodes"`
	Keys    int `json:"keys"`
	Clients int `json:"clients"`
	Calls   int `json:"calls"`  // concurrent calls (callers) per client
	Rounds  int `json:"rounds"` // sequential acquire attempts per caller

	// Faults lists the faults that may occur a limited number of times on each path. A fault that is not listed is
	// either disabled or unlimited. Cancellation, for example, is unlimited.
	Faults []Budget `json:"faults"`
}

// A Budget limits how often a fault occurs on one path.
type Budget struct {
	// Fault is the name of a fault, or "nemesis" for the budget shared by all nemesis faults. The nemesis is the
	// simulator component that disrupts the cluster from outside, for example by changing the leader.
	Fault string `json:"fault"`
	Max   int    `json:"max"`
	About string `json:"-"` // what the fault does
}

// SizeOf returns the bounds of the scope in s after applying any overrides, or an error if [Run] would reject s.
func SizeOf(s sim.Spec) (Size, error) {
	p, err := paramsOf(s, core.Default)
	if err != nil {
		return Size{}, err
	}

	var budgets []Budget
	var actions []string
	for f := range fault.All {
		budgets = append(budgets, Budget{f.String(), int(p.Budgets[f]), f.Row().Text})
		if f.Row().Per == fault.Turn && p.Rates[f] > 0 {
			actions = append(actions, f.Row().Text)
		}
	}
	budgets = slices.Insert(budgets, 0, Budget{"nemesis", p.Nemesis.Budget, strings.Join(actions, ", or ")})
	return Size{
		Nodes: p.Nodes, Keys: len(p.Keys), Clients: p.Clients, Calls: p.Callers, Rounds: p.Rounds,
		Faults: slices.DeleteFunc(budgets, func(b Budget) bool { return b.Max == 0 }),
	}, nil
}

// IsLarge reports whether the named scope is too large to search after every code change.
func IsLarge(scope string) bool {
	s, ok := scenario.Find(scope)
	return ok && s.Large
}

// About returns a one-line description of the named scope, or "" if there is no such scope.
func About(scope string) string {
	if s, ok := scenario.Find(scope); ok {
		return s.About
	}
	return ""
}

// Goal describes the events the named scope is designed to reach, such as "a lease expires, then a caller gets a
// grant". It returns "" if there is no such scope.
func Goal(scope string) string {
	if s, ok := scenario.Find(scope); ok {
		return s.Goal.String()
	}
	return ""
}
