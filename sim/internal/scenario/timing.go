package scenario

import (
	"time"

	"ticketing/client/demux"
	"ticketing/network"
	"ticketing/sim/choice"
	"ticketing/sim/clock"
	"ticketing/sim/internal/cluster"
)

// late draws what makes events meet: some end late, and some happen in one instant.
func (d *drawer) late(p *cluster.Params) {
	p.Server.GreetingProb = d.odds("scenario.greeting")
	p.Server.Byzantine.OwnGrantProb = pick[uint16](d, "scenario.own-grants", 0, choice.ProbOne/2)
	if p.HealAt > usualHealAt {
		return // hours of short delays would take too many steps
	}
	if d.rarely("scenario.slow-ends", 5) {
		// Several connections are closing while the next ones work.
		p.Net.Faults[network.FaultLinger] = choice.ProbOne / 2
		p.Core.MaxClosing = pick(d, "scenario.many-closing", 3, 6)
		p.Core.Backoff = shortBackoffs
		p.Core.DialTimeout = pick(d, "scenario.short-dial", p.Core.DialTimeout, 50*time.Millisecond)
		p.Net.Faults[network.FaultLateOpen], p.Server.GreetingProb = choice.ProbOne/2, choice.ProbOne/2
	}
	if d.rarely("scenario.late-timers", 8) {
		p.TimerLag = 3 * clock.Second
	}
	if d.rarely("scenario.one-instant", 8) {
		d.grid(p)
	}
}

// refusing draws a service without a leader, which refuses a client in one way again and again: the back-off grows up
// to its cap.
func (d *drawer) refusing(p *cluster.Params) {
	s, n := &p.Server, &p.Nemesis
	*pick(d, "scenario.refusing-by", &s.HideLeaderProb, &s.RefuseCredentialProb, &s.CloseOnAcceptProb,
		&s.IgnoreInputProb, &s.StaleProb) = choice.ProbOne
	p.HealAt, p.Clients, p.Callers, p.Ops, p.Core.Backoff = 300*clock.Second, 1, 2, 12, demux.Backoffs{}
	p.Workload.WaitsMax, s.Election, p.QuiescentBy = 300_000, cluster.Window{Min: p.HealAt, Max: p.HealAt}, restByMax
	n.Budget, n.StepDownProb, n.CloseClientProb, n.Every = 1, choice.ProbOne, 0, window(0, time.Second)
}

// grid makes everything take one of few times, on clocks without drift: much happens in one nanosecond.
func (d *drawer) grid(p *cluster.Params) {
	p.Instants = 2 // a window offers its first and its last instant
	p.ClientPPM, p.DriftPPM, p.Core.Jitter, p.TimerLag, p.Server.TimerLag = 0, 0, 0, 0, 0
	p.Net.DelayMin, p.Net.DelayMax, p.Net.WroteMax = clock.Millisecond, clock.Millisecond, clock.Millisecond
	const unit = 64 * time.Millisecond
	c, o := &p.Workload, &p.Core
	c.Think, c.Hold, c.CancelIn = window(0, unit), window(0, unit), window(0, unit)
	c.LeaseMin, c.LeaseMax, p.Server.LeaseCap = 64, 64, 64
	o.Grace, o.DialTimeout, o.Probe, o.LaneSlack = unit, unit, unit, unit
	o.WriteStall = pick(d, "scenario.one-instant-write", unit, 2*unit)
}
