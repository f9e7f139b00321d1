package explore

import (
	"errors"
	"fmt"
	"slices"

	"ticketing/model/fault"
	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/core"
	"ticketing/sim/choice"
	"ticketing/sim/internal/cluster"
	"ticketing/sim/internal/scenario"
)

// paramsOf returns the parameters of the scope that s names and resizes.
func paramsOf(s sim.Spec, a *adapter.Adapter) (cluster.Params, error) {
	if !scenario.IsScope(s.Scenario) {
		return cluster.Params{}, fmt.Errorf("explore: unknown scope %q", s.Scenario)
	}
	supported := sim.Spec{
		Scenario: s.Scenario, Checks: s.Checks, Clients: s.Clients, Calls: s.Calls, FaultBudget: s.FaultBudget,
	}
	if s != supported {
		return cluster.Params{}, errors.New("explore: a scope takes only Checks, Clients, Calls and FaultBudget")
	}
	if _, err := s.Canonical(); err != nil {
		return cluster.Params{}, fmt.Errorf("explore: %w", err)
	}
	scope, _ := scenario.Find(s.Scenario)
	return scope.Draw(&choice.Replay{}, a, s), nil
}

// A Size gives the bounds that are in effect in a search.
type Size struct {
	Nodes   int `json:"nodes"`
	Keys    int `json:"keys"`
	Clients int `json:"clients"`
	Calls   int `json:"calls"`  // concurrent calls per client
	Rounds  int `json:"rounds"` // how many acquires each caller makes, one after the other

	// Faults lists the budgets. What has none, such as a cancellation, may happen at every opportunity.
	Faults []Budget `json:"faults"`
}

// A Budget limits how often a fault occurs on one path.
type Budget struct {
	// Fault is the name of a fault, or "nemesis" for the turns in which all its faults strike, such as a leader change.
	Fault string `json:"fault"`
	Max   int    `json:"max"`
}

// SizeOf returns the size of the scope that s names and resizes, or an error if [Run] would reject s.
func SizeOf(s sim.Spec) (Size, error) {
	p, err := paramsOf(s, core.Default)
	if err != nil {
		return Size{}, err
	}

	budgets := []Budget{{"nemesis", p.Nemesis.Budget}}
	for f := range fault.All {
		budgets = append(budgets, Budget{f.String(), int(p.Budgets[f])})
	}
	return Size{
		Nodes: p.Nodes, Keys: len(p.Keys), Clients: p.Clients, Calls: p.Callers, Rounds: p.Rounds,
		Faults: slices.DeleteFunc(budgets, func(b Budget) bool { return b.Max == 0 }),
	}, nil
}

// IsLarge reports whether the named scope has too many states to be searched after every change.
func IsLarge(scope string) bool {
	s, ok := scenario.Find(scope)
	return ok && s.Large
}

// About returns one line on the named scope, or "" if there is none.
func About(scope string) string {
	if s, ok := scenario.Find(scope); ok {
		return s.About
	}
	return ""
}
