package scenario

import (
	"cmp"

	"ticketing/model/fault"
)

// overrideSizes applies the user-specified sizes.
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

// overrideBounds applies the user-specified call count and fault budget, replacing every budget the scope set.
func overrideBounds(p *builder) {
	p.Callers = cmp.Or(p.given.Calls, p.Callers)
	if p.given.FaultBudget == 0 {
		return
	}

	n := max(p.given.FaultBudget, 0)
	if p.Nemesis.Budget > 0 {
		p.Nemesis.Budget = n
	}
	for f := range fault.All {
		if p.Budgets[f] == 0 {
			continue
		}
		p.Budgets[f] = uint8(n)
		if n == 0 { // A zero budget means unlimited, so disable the fault instead.
			p.Rates[f] = 0
		}
	}
}
