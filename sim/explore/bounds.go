package explore

import (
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

// Bounds resizes a scope. The fields are as in [sim.Config]. One that is zero keeps the scope's own bound.
type Bounds struct {
	Clients, Calls, FaultBudget int
}

// spec returns the simulation that runs a scope within b.
func (b Bounds) spec(scope string) sim.Spec {
	return sim.Spec{Scenario: scope, Clients: b.Clients, Calls: b.Calls, FaultBudget: b.FaultBudget}
}

// params returns the parameters of a scope within b.
func (b Bounds) params(scope string, a *adapter.Adapter) (cluster.Params, error) {
	i := slices.Index(Scopes(), scope)
	if i < 0 {
		return cluster.Params{}, fmt.Errorf("explore: unknown scope %q", scope)
	}
	o := scenario.Overrides{Clients: b.Clients, Calls: b.Calls, FaultBudget: b.FaultBudget}
	if err := o.Validate(); err != nil {
		return cluster.Params{}, fmt.Errorf("explore: %w", err)
	}
	return scenario.Scopes[i].DrawWith(&choice.Replay{}, a, o), nil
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
	// Fault is the name of a network fault, "forged-reply", or "nemesis" for all that strikes at a time of its own,
	// such as a leader change.
	Fault string `json:"fault"`
	Max   int    `json:"max"`
}

// SizeOf returns the size of a scope within b, or an error if the scope is unknown or b is out of range.
func SizeOf(scope string, b Bounds) (Size, error) {
	p, err := b.params(scope, core.Default)
	if err != nil {
		return Size{}, err
	}

	budgets := []Budget{{"nemesis", p.Nemesis.Budget}, {"forged-reply", p.Server.Byzantine.Budget}}
	for f, n := range p.Net.Budgets {
		budgets = append(budgets, Budget{fault.Fault(f).String(), int(n)})
	}
	return Size{
		Nodes: p.Nodes, Keys: len(p.Keys), Clients: p.Clients, Calls: p.Callers, Rounds: p.Ops,
		Faults: slices.DeleteFunc(budgets, func(b Budget) bool { return b.Max == 0 }),
	}, nil
}

// IsLarge reports whether the named scope has too many states to be searched after every change.
func IsLarge(scope string) bool {
	s, ok := scenario.Find(scope)
	return ok && s.Large
}
