package scenario

import (
	"cmp"
)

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
