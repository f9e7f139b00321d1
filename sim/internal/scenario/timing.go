package scenario

import (
	"time"

	"ticketing/client/demux"
	"ticketing/model/fault"
	"ticketing/sim/choice"
)

// timingFaults provokes rare interleavings by delaying some events and making others simultaneous.
func timingFaults(p *builder) {
	p.Server.GreetingProb = p.probability("scenario.greeting")
	p.Server.Byzantine.OwnGrantProb = oneOf[uint16](p, "scenario.own-grants", 0, choice.ProbOne/2)
	if p.HealAt > usualHealAt {
		return // hours of short delays would take too many steps
	}

	if p.rarely("scenario.slow-ends", 5) {
		// Several connections are closing while the next ones work.
		p.Net.Faults[fault.Linger] = choice.ProbOne / 2
		p.Core.MaxClosing = oneOf(p, "scenario.many-closing", 3, 6)
		p.Core.Backoff = shortBackoffs
		p.Core.DialTimeout = oneOf(p, "scenario.short-dial", p.Core.DialTimeout, 50*ms)
		p.Net.Faults[fault.LateOpen] = choice.ProbOne / 2
		p.Server.GreetingProb = choice.ProbOne / 2
	}
	if p.rarely("scenario.late-grants", 10) {
		lateGrants(p)
	}
	if p.rarely("scenario.late-timers", 8) {
		p.TimerLag = 3 * time.Second
	}
	if p.rarely("scenario.one-instant", 8) {
		alignedTimes(p)
	}
}

// lateGrants gives callers about one round trip until their deadline, so that a correct server fills the lane. Its
// releases then meet slow writes, resets and Close.
func lateGrants(p *builder) {
	w := &p.Workload
	w.WaitsMax = uint32(4 * p.Net.DelayMax / ms)
	w.DeadlineProb = choice.ProbOne / 2
	w.DeadlineQuarters = 1
	w.CloseProb = choice.ProbOne / 64
	p.Keys = keyNames[:]
	p.Net.Faults[fault.StallWrote] = choice.ProbOne / 16
	p.Net.Faults[fault.Reset] = choice.ProbOne / 32
}

// longOutage leaves the cluster without a leader for two minutes. The nodes reject the client in the same way each
// time, so that its back-off grows to the cap.
func longOutage(p *builder) {
	s := &p.Server
	n := &p.Nemesis
	rejectProb := oneOf(p, "scenario.refusing-by", &s.HideLeaderProb, &s.RefuseSecretProb, &s.CloseOnAcceptProb,
		&s.IgnoreInputProb, &s.NoChallengeProb, &s.BadChallengeProb, &s.StaleProb)
	*rejectProb = choice.ProbOne

	p.HealAt = 120 * time.Second
	p.Clients = 1
	p.Callers = 2
	p.Ops = 6
	p.Core.Backoff = demux.Backoffs{}
	p.Workload.WaitsMax = 120_000
	s.Election = window(p.HealAt, p.HealAt)
	p.QuiescentBy = quiescentByMax

	n.Budget = 1
	n.StepDownProb = choice.ProbOne
	n.CloseClientProb = 0
	n.Every = window(0, time.Second)
}

// alignedTimes removes drift and jitter and uses only a few distinct durations, so that many events are simultaneous.
func alignedTimes(p *builder) {
	if p.hasAlignedTimes {
		return
	}
	p.hasAlignedTimes = true

	p.Instants = 2 // only the start and the end of each window
	p.ClientPPM = 0
	p.DriftPPM = 0
	p.Core.Jitter = 0
	p.TimerLag = 0
	p.Server.TimerLag = 0
	p.Net.DelayMin = ms
	p.Net.DelayMax = ms
	p.Net.WroteMax = ms

	const unit = 500 * ms
	w := &p.Workload
	o := &p.Core
	w.Think = window(0, unit)
	w.Hold = window(0, unit)
	w.CancelIn = window(0, unit)
	w.LeaseMin = 1000
	w.LeaseMax = 1000

	o.Grace = unit
	o.DialTimeout = unit
	o.ConnectTimeout = 2 * unit
	o.LaneTimeout = unit
	o.WriteStall = oneOf(p, "scenario.one-instant-write", unit, 2*unit)
}
