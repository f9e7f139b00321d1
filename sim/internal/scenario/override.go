package scenario

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"ticketing/model/fault"
	"ticketing/sim/internal/cluster"
)

// Overrides replaces parameters that a scenario draws. A field that is zero leaves its parameter to the seed.
type Overrides struct {
	Nodes, Clients, Keys int
	Rates                Rates

	Calls, FaultBudget int // the bounds of a scope; see sim.Config
}

// Validate returns an error if no simulation can satisfy o.
func (o Overrides) Validate() error {
	if o.Nodes == 1 && o.Rates[fault.LeaderChanges.String()] != 0 {
		return errors.New("the fault leader-change needs at least 2 nodes")
	}
	return cmp.Or(
		o.validateBounds(),
		checkSize("nodes", o.Nodes, cluster.MaxNodes),
		checkSize("clients", o.Clients, cluster.MaxClients),
		checkSize("keys", o.Keys, givenKeysMax))
}

// givenKeysMax is far more keys than the callers of most runs can use.
const givenKeysMax = 1000

func checkSize(name string, n, limit int) error {
	if n < 0 || n > limit {
		return fmt.Errorf("a simulation has 1 to %d %s, not %d", limit, name, n)
	}
	return nil
}

// overrideFaults applies the given rates.
func overrideFaults(p *builder) {
	_, othersOff := p.given.Rates[others]
	if othersOff {
		disableUnnamedFaults(p)
	}
	for g := range fault.Group(fault.NumGroups) {
		if r, ok := p.given.Rates[g.String()]; ok || othersOff {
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
