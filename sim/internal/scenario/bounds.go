package scenario

import (
	"cmp"
	"fmt"
)

// NoFaults is the [Overrides.FaultBudget] that stands for a budget of zero.
const NoFaults = -1

const (
	callsMax       = 4 // the size of a client's tables in a scope
	faultBudgetMax = 8
)

func (o Overrides) validateBounds() error {
	switch {
	case o.Calls < 0 || o.Calls > callsMax:
		return fmt.Errorf("a client in a scope makes 1 to %d concurrent calls, not %d", callsMax, o.Calls)
	case o.FaultBudget < NoFaults || o.FaultBudget > faultBudgetMax:
		return fmt.Errorf("a fault has a budget of 0 to %d, not %d", faultBudgetMax, o.FaultBudget)
	}
	return nil
}

// overrideBounds applies the given number of calls, and replaces every budget that the scope has set.
func overrideBounds(p *builder) {
	p.Callers = cmp.Or(p.given.Calls, p.Callers)
	if p.given.FaultBudget == 0 {
		return
	}

	n := max(p.given.FaultBudget, 0)
	if p.Nemesis.Budget > 0 {
		p.Nemesis.Budget = n
	}
	replaceBudget(&p.Server.Byzantine.Budget, &p.Server.Byzantine.Probability, n)
	for f := range p.Net.Budgets {
		replaceBudget(&p.Net.Budgets[f], &p.Net.Faults[f], n)
	}
}

// replaceBudget changes a budget for which zero means unlimited. If n is zero, it therefore turns the fault off.
func replaceBudget[N int | uint8](budget *N, probability *uint16, n int) {
	if *budget == 0 {
		return
	}
	*budget = N(n)
	if n == 0 {
		*probability = 0
	}
}
