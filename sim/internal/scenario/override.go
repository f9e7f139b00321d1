package scenario

import (
	"cmp"
	"slices"
	"strconv"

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

// overrideSizes applies the given numbers of nodes, clients and keys.
func overrideSizes(p *builder) {
	p.Nodes = cmp.Or(p.given.Nodes, p.Nodes)
	if n := p.given.Clients; n > 0 {
		p.Clients = n
		p.Callers = min(p.Callers, crowdMax/n)
		p.FirstCall = p.FirstCall && n == 1 // another client may take the lock first
	}
	if n := p.given.Keys; n > 0 {
		p.Keys = slices.Clip(p.Keys[:min(n, len(p.Keys))])
		for len(p.Keys) < n {
			p.Keys = append(p.Keys, "k"+strconv.Itoa(len(p.Keys)))
		}
	}
}
