package explore

import (
	"errors"
	"fmt"
	"slices"

	"ticketing/model/fault"
	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/core"
	"ticketing/sim/engine/choice"
	"ticketing/sim/internal/cluster"
	"ticketing/sim/internal/scenario"
)

// paramsOf validates s, and returns the parameters of the scope that s names and resizes.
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

	// A scope is a kind of scenario, and scenarios draw their parameters. The empty Replay answers every draw with 0,
	// so the parameters are the same every time.
	scope, _ := scenario.Find(s.Scenario)
	return scope.Draw(&choice.Replay{}, a, s), nil
}

// A Size gives the bounds that are in effect in a search.
type Size struct {
	Nodes   int `json:"nodes"`
	Keys    int `json:"keys"`
	Clients int `json:"clients"`
	Calls   int `json:"calls"`  // concurrent calls per client, which is its number of callers
	Rounds  int `json:"rounds"` // how many times each caller tries to acquire a lock, one after the other

	// Faults lists the faults that have a budget. Any other fault is either off in the scope or, like a cancellation,
	// may happen at every opportunity.
	Faults []Budget `json:"faults"`
}

// A Budget limits how often a fault occurs on one path.
type Budget struct {
	// Fault is the name of a fault, or "nemesis". The nemesis is the part of the simulator that disrupts the cluster
	// from outside, for example by changing the leader. Its faults share one budget, which limits how often it acts.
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

// Goal says what the named scope exists to reach, such as "a lease expires, then a caller gets a grant". It returns ""
// if there is no such scope.
func Goal(scope string) string {
	if s, ok := scenario.Find(scope); ok {
		return s.Goal.String()
	}
	return ""
}
