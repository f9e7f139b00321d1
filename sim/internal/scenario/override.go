package scenario

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"ticketing/client/demux"
	"ticketing/model/fault"
	"ticketing/sim/adapter"
	"ticketing/sim/spec"
)

// overrideSizes applies the user-specified sizes.
func overrideSizes(p *builder) {
	p.Nodes = cmp.Or(p.given.Nodes, p.Nodes)
	p.Clients = cmp.Or(p.given.Clients, p.Clients)
	p.Callers = cmp.Or(p.given.Callers, p.Callers)
	p.keys = cmp.Or(p.given.Keys, p.keys)
	if p.isOutage() {
		sizeOutage(p)
	}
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

// CheckTimes returns an error if s fixes a latency, lease or hold that the run cannot have.
func CheckTimes(s spec.Spec, a *adapter.Adapter) error {
	times, err := s.Times()
	switch {
	case err != nil || times == spec.Times{}:
		return err
	case IsScope(s.Scenario):
		return errors.New("a scope sets its own latency, leases and holds")
	}
	wire := a.Traits(&demux.Options{}).Wire
	if times.Lease != nil && times.Lease.Max > wire.MaxLease() {
		return fmt.Errorf("wire %v can carry a lease of at most %d s, not %v",
			wire, wire.MaxLease()/time.Second, times.Lease)
	}
	return nil
}

// overrideLocks applies the user-specified lease and hold. It must come last, because scenarios and the limits for slow
// clients change both.
func overrideLocks(p *builder) {
	w := &p.Workload
	if r := p.times.Lease; r != nil {
		w.LeaseMin, w.LeaseMax = uint32(r.Min/ms), uint32(r.Max/ms)
	}
	if r := p.times.Hold; r != nil {
		w.Hold, w.HoldsFromCall = window(r.Min, r.Max), false
	}

	// The run ends only after its last lock. Until then, even an idle client may keep redialing a broken node.
	p.QuiescentIn += p.fixedLockTime()
	p.StepsMax += int64(p.fixedLockTime() / (50 * ms))
}

// fixedLockTime returns how long the user-specified lease and hold can keep a run busy after its last acquire. A new
// leader may restart a lease, and the next holder may get the lock only when the previous one's lease has expired.
func (p *builder) fixedLockTime() (total time.Duration) {
	for _, r := range [...]*spec.Range{p.times.Lease, p.times.Hold} {
		if r != nil {
			total += 3 * r.Max
		}
	}
	return total
}
