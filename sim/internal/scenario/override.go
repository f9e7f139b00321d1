package scenario

import (
	"cmp"

	"ticketing/model/fault"
	"ticketing/sim/spec"
)

// overrideFaults applies the given rates.
func overrideFaults(p *builder) {
	rates, _ := spec.ParseRates(p.given.Faults) // The Spec is valid.
	if rates.OthersOff {
		disableUnnamedFaults(p)
	}
	for g := range fault.Group(fault.NumGroups) {
		if r, ok := rates.ByGroup[g]; ok || rates.OthersOff {
			setRate(p, g, r)
			p.FirstCall = p.FirstCall && r == 0 // a fault may fail the first call
		}
	}
}

// overrideSizes applies the given sizes.
func overrideSizes(p *builder) {
	p.Nodes = cmp.Or(p.given.Nodes, p.Nodes)
	p.Clients = cmp.Or(p.given.Clients, p.Clients)
	p.Callers = cmp.Or(p.given.Callers, p.Callers)
	p.keys = cmp.Or(p.given.Keys, p.keys)
	if !p.IsScope() {
		p.Ops = cmp.Or(p.given.Ops, p.Ops)
	}
	p.FirstCall = p.FirstCall && p.Clients*p.Callers == 1 // another caller may take the lock first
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
