package scenario

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"ticketing/client/demux"
	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/engine/choice"
	"ticketing/sim/internal/cluster/config"
	"ticketing/sim/spec"
)

// This file derives a run's fault rates from the table in package fault.

// oneIn returns the rate for a probability of 1/n, or 0 if n is 0.
func oneIn(n uint16) uint16 {
	if n == 0 {
		return 0
	}
	return choice.ProbOne / n
}

// allowed is the rate used to enable on/off faults: variants, and faults that last for the whole run.
const allowed = choice.ProbOne

// defaultRates holds every run's initial rates. On their own, they inject no faults.
var defaultRates = func() (rates config.Rates) {
	for f := range fault.All {
		rates[f] = oneIn(f.Row().Default)
		if f.Row().Family != fault.None {
			rates[f] = allowed
		}
	}
	return rates
}()

// hasFaults reports whether the run has a broken node or enables any fault beyond defaultRates.
func hasFaults(p *builder) bool {
	for f := range fault.All {
		if p.Rates[f] != 0 && defaultRates[f] == 0 {
			return true
		}
	}
	return p.Server.BrokenNodes > 0
}

// rateDraws maps each fault to the name of the random draw that sets its rate. For example, "server.hide-leader" maps
// to "scenario.hide-leader". Network faults keep their "net." prefix, because "net.reset" would otherwise collide with
// another fault named "reset".
var rateDraws = func() (names [fault.Num]string) {
	for f := range fault.All {
		component, name, _ := strings.Cut(f.String(), ".")
		if component == "net" {
			name = f.String()
		}
		names[f] = choice.ScenarioPrefix + cmp.Or(f.Row().Swarm.Draw, name)
	}
	return names
}()

// drawRates draws a rate for each selected fault, using the swarm settings in the fault table.
func drawRates(p *builder, selects func(fault.Fault) bool) {
	for f := range fault.All {
		s := &f.Row().Swarm
		if s.OneIn == nil || !selects(f) {
			continue
		}

		enabled := cmp.Or(oneIn(s.Runs), p.density)
		if s.Even {
			enabled = 0
		}
		p.Rates[f] = oneIn(s.OneIn[p.chooseRarely(rateDraws[f], len(s.OneIn), enabled)])
	}
}

// dropUnsupportedFaults disables faults that require a feature the client lacks.
func dropUnsupportedFaults(p *builder, a *adapter.Adapter) {
	for f := range fault.All {
		if !meets(&p.Traits, a, f.Row().Needs) {
			p.Rates[f] = 0
		}
	}
}

// CheckFaults returns an error if s enables a fault that the client does not support, or a fault that is reserved for a
// different scenario. A fault group may be enabled as long as the client supports at least one of its faults. It is
// also an error to name a faulty-server scenario and turn its fault off.
func CheckFaults(s spec.Spec, a *adapter.Adapter) error {
	given, err := spec.ParseRates(s.Faults)
	if err != nil || s.Faults == "" {
		return err
	}
	traits := a.Traits(&demux.Options{}).WithDefaults()
	isSupported := func(f fault.Fault) bool { return meets(&traits, a, f.Row().Needs) }

	for g := range fault.Groups {
		if given.ByGroup[g] != 0 && !slices.ContainsFunc(g.PrimaryFaults(), isSupported) {
			return fmt.Errorf("the fault %v cannot apply to this client: it needs %s",
				g, g.PrimaryFaults()[0].Row().Needs)
		}
	}
	selected, isSingle := Find(s.Scenario)
	if isSingle && selected.isTurnedOff(given) {
		return fmt.Errorf("the scenario %s needs the fault %v, which is turned off", s.Scenario, selected.Breaks)
	}
	for f := range fault.All {
		switch {
		case given.ByFault[f] == 0:
		case !isSupported(f):
			return fmt.Errorf("the fault %v cannot apply to this client: it needs %s", f, f.Row().Needs)
		case f.Row().Breaks != "" && isSingle && selected.Breaks != f:
			return fmt.Errorf("the fault %v is injected only in the scenario %s", f, violating(f).Name)
		}
	}
	return nil
}

func meets(t *trace.Traits, a *adapter.Adapter, need fault.Need) bool {
	switch need {
	case fault.Cancelling:
		return t.Cancel
	case fault.Deadlines:
		return t.Deadlines
	case fault.Repeating:
		return t.RepeatedRelease
	case fault.Closing:
		return t.Shutdown
	case fault.Wire03:
		return t.Wire == trace.Wire03
	case fault.Wire04:
		return t.Wire == trace.Wire04
	case fault.WallClock:
		return a.WallClock
	case fault.Guest:
		return a.Guest
	case fault.Contexts:
		return a.Guest && t.Cancel
	case fault.Preemptible:
		return (a.Guest || t.Sockets) && t.Cancel
	case fault.TLS:
		return a.Guest && a.Tuned
	case fault.Process:
		return t.Sockets
	case fault.PublicAPI: // the core relies on package client to check its arguments
		return a.Guest || t.Sockets
	case fault.InProcess: // a driver process may redial in a tight loop while a node keeps rejecting it
		return !t.Sockets && t.Wire == trace.Wire03
	}
	return true
}

// overrideFaults applies the user-specified rates. A fault's own rate overrides its group's rate.
func overrideFaults(p *builder) {
	given, _ := spec.ParseRates(p.given.Faults) // The Spec is valid.
	if given.OthersOff {
		clear(p.Rates[:])
	}

	rates := given.ByFault
	for g := range fault.Groups {
		if r, ok := given.ByGroup[g]; ok {
			spreadRate(p, g, r, rates)
		}
	}
	addPrerequisites(p, rates)

	// If the user listed specific variants, disable the rest of their family so that the rate applies only to them.
	for f := range fault.All {
		if family := f.Row().Family; family != fault.None && rates[f] != 0 {
			setRate(p, family, 0)
		}
	}
	for f := range fault.All {
		if r, ok := rates[f]; ok {
			setRate(p, f, r)
		}
	}
	removeCauses(p, given.OthersOff, rates)
}

// spreadRate applies rate r to the faults in group g. It stores the results in rates without overwriting existing
// entries.
//
// If r is zero, every fault in the group is disabled. Otherwise one of g.PrimaryFaults, chosen at random, gets rate r,
// and the other primary faults are disabled.
func spreadRate(p *builder, g fault.Group, r spec.Rate, rates map[fault.Fault]spec.Rate) {
	chosen := fault.None
	if r != 0 {
		r = drawnRate(p, g.String(), r)
		chosen = p.oneOf(choice.ScenarioPrefix+g.String()+"-way", g.PrimaryFaults()...)
	}

	for f := range fault.All {
		switch _, named := rates[f]; {
		case named, !f.In(g), f.Row().Family != fault.None: // variants inherit their family's rate
		case f == chosen:
			rates[f] = r
		case r == 0, !f.Row().Secondary:
			rates[f] = 0
		}
	}
}

// drawnRate returns r, or a random rate if the user did not specify one.
func drawnRate(p *builder, name string, r spec.Rate) spec.Rate {
	if r != spec.RateDrawn {
		return r
	}
	return spec.RateOne / p.oneOf[spec.Rate](choice.ScenarioPrefix+name+"-rate", 20, 5, 2)
}

// addPrerequisites enables the prerequisite of each fault in rates, unless it is already enabled or explicitly listed.
func addPrerequisites(p *builder, rates map[fault.Fault]spec.Rate) {
	for f := range fault.All {
		before := f.Row().After
		if _, named := rates[before]; rates[f] != 0 && before != fault.None && !named && p.Rates[before] == 0 {
			rates[before] = spec.RateOne / 5
		}
	}
}

// setRate sets f's rate to r and adjusts the run so that f can occur.
func setRate(p *builder, f fault.Fault, r spec.Rate) {
	row := f.Row()
	if row.Breaks != "" && f != p.breaks { // Outside its own scenario, this fault might have no effect.
		return
	}

	rate := uint16(drawnRate(p, f.String(), r) * choice.ProbOne / spec.RateOne)
	p.Rates[f] = rate
	for _, variant := range f.Variants() {
		p.Rates[variant] = rate
	}
	if r == 0 {
		return
	}

	if row.Family != fault.None {
		p.Rates[row.Family] = max(p.Rates[row.Family], rate)
		createOpportunities(p, row.Family)
	}
	createOpportunities(p, f)
}

// createOpportunities adjusts the run so that f can be injected, even if the scenario was not designed for it.
func createOpportunities(p *builder, f fault.Fault) {
	row := f.Row()
	p.FirstCall = false // the fault may cause the first call to fail
	p.Nodes = max(p.Nodes, row.Nodes)
	if row.Per == fault.Turn {
		p.Nemesis.Budget = max(p.Nemesis.Budget, 12)
	}
	if row.Family == fault.Tamper {
		p.Server.GrantsOnly, p.Server.NearMisses = false, true
	}

	// These faults need several requests in flight on one connection.
	if f.In(fault.Reordering) || f == fault.ByzantineSharedGrant || f == fault.Overloaded || f == fault.Overflow {
		p.Callers = max(p.Callers, 3)
	}
	switch f {
	case fault.Overloaded:
		p.Server.ProposalsMax = 1
	case fault.Overflow:
		shrinkBuffer(p)
	case fault.NoConnection:
		p.Net.Conns = 0
	}
}

// removeCauses prevents disabled faults from occurring naturally, for example when a small buffer overflows.
func removeCauses(p *builder, othersOff bool, rates map[fault.Fault]spec.Rate) {
	turnedOff := func(f fault.Fault) bool {
		r, named := rates[f]
		return r == 0 && (named || othersOff)
	}

	if turnedOff(fault.Forget) { // callers release well within the shortest lease, which is one second on the wire
		p.NoExpiry = true
		hold := &p.Workload.Hold
		*hold = window(min(hold.Min, 200*ms), min(hold.Max, 200*ms))
		p.setLatency(p.Net.DelayMin, min(p.Net.DelayMax, ordinaryDelayMax))
		p.Server.Work.Max = min(p.Server.Work.Max, ordinaryWorkMax)
	}
	if turnedOff(fault.Overflow) {
		p.Net.Buffer = 1 << 20
	}
	if turnedOff(fault.NoConnection) {
		p.Net.Conns = max(p.Net.Conns, 8)
	}
}
