package scenario

import (
	"time"

	"ticketing/client/demux"
	"ticketing/client/wire"
	"ticketing/network"
	"ticketing/sim/choice"
	"ticketing/sim/clock"
	"ticketing/sim/internal/cluster"
)

var (
	shortBackoffs = equalBackoffs(20*time.Millisecond, 50*time.Millisecond)
	// All of these differ, so that a client that uses the wrong one is noticed.
	variedBackoffs = demux.Backoffs{Moved: backoff(20, 50), NoLeader: backoff(21, 54), NotActive: backoff(22, 58),
		Auth: backoff(23, 62), Broken: backoff(24, 66), Lost: backoff(25, 70), Own: backoff(12, 900)}
)

// backoff is a delay in milliseconds.
func backoff(base, most time.Duration) demux.Backoff {
	return demux.Backoff{Base: base * time.Millisecond, Cap: most * time.Millisecond}
}

// extremes draws what is at a bound: names, tables, buffers, tokens and delays.
func (d *drawer) extremes(p *cluster.Params) {
	if pick(d, "scenario.long", false, false, false, false, false, true) {
		p.Names = cluster.LongNames
		p.Keys = longKeys[:len(p.Keys)]
		if pick(d, "scenario.mixed-keys", false, true) {
			p.Keys = mixedKeys[:len(p.Keys)]
		}
	}
	p.Net.Buffer = pick(d, "scenario.buffer", 1<<16, 1<<16, 1<<16, 900)
	p.Net.Conns = pick(d, "scenario.spare-conns", p.Net.Conns, p.Net.Conns, 0)
	o := &p.Core
	o.MaxLane = pick(d, "scenario.max-lane", 4, 1, 12)
	o.MaxHeld = pick(d, "scenario.few-held", o.MaxHeld, o.MaxHeld, 1)
	o.CloseGrace = pick(d, "scenario.close-grace", o.CloseGrace, 20*time.Millisecond)
	o.LaneSlack = pick(d, "scenario.lane-slack", o.LaneSlack, time.Millisecond)
	o.DialSpacing = pick(d, "scenario.dial-spacing", o.DialSpacing, o.DialSpacing, 200*time.Millisecond)
	if pick(d, "scenario.short-back-off", false, false, true) {
		o.Backoff = shortBackoffs
	}
	if pick(d, "scenario.varied-back-off", false, false, true) {
		o.Backoff = variedBackoffs
	}
	if pick(d, "scenario.no-back-off", false, false, false, true) {
		o.Backoff.Own = demux.Backoff{Base: 1, Cap: 1} // half of which is nothing
	}
	// Where numbers of fewer bits end.
	p.Server.FirstToken = pick[uint64](d, "scenario.first-token", 0, 0, 1<<31-4, 1<<32-4, 1<<53-4, 1<<63-4,
		1<<64-1<<20)
	if d.rarely("scenario.slow", 28) {
		d.slow(p)
	}
	if d.rarely("scenario.old", 16) {
		d.old(p)
	}
	if d.rarely("scenario.alike", 20) {
		d.alike(p)
	}
}

// restByMax is by when all worlds are at rest: after 8 years.
const restByMax = 8 * 365 * 24 * 3600 * clock.Second

// slow draws times up to the greatest that the protocol and the options allow. Virtual time costs nothing.
func (d *drawer) slow(p *cluster.Params) {
	const hour, day = time.Hour, 24 * time.Hour
	c, o := &p.Workload, &p.Core
	c.WaitsMax = pick[uint32](d, "scenario.slow-wait", wire.MaxWait, 1<<23, c.WaitsMax)
	c.LeaseMax = pick[uint32](d, "scenario.slow-lease", wire.MaxLease, 1<<23, c.LeaseMax)
	c.LeaseMin = pick(d, "scenario.slow-leases", c.LeaseMin, c.LeaseMax)
	c.Hold = window(0, pick(d, "scenario.slow-hold", time.Second, 2*hour, 25*day))
	p.Server.LeaseCap = wire.MaxLease
	o.Backoff = pick(d, "scenario.slow-back-off", o.Backoff, equalBackoffs(time.Second, hour),
		equalBackoffs(hour, hour))
	o.Grace = pick(d, "scenario.slow-grace", o.Grace, hour)
	o.DialTimeout = pick(d, "scenario.slow-dial", o.DialTimeout, hour)
	o.WriteStall = pick(d, "scenario.slow-write", o.WriteStall, hour)
	o.Probe = pick(d, "scenario.slow-probe", o.Probe, hour)
	o.CloseGrace = pick(d, "scenario.slow-close", o.CloseGrace, hour)
	o.LaneSlack = pick(d, "scenario.slow-lane", o.LaneSlack, hour)
	o.DialSpacing = pick(d, "scenario.slow-spacing", o.DialSpacing, hour)
	healAt := pick(d, "scenario.slow-heal-at", 12*time.Second, 5*hour, 5*day)
	p.HealAt, p.Nemesis.Every = clock.Time(healAt), window(10*time.Millisecond, healAt/8)
	p.QuiescentBy = restByMax
}

// equalBackoffs are the same delay after everything.
func equalBackoffs(base, most time.Duration) demux.Backoffs {
	b := demux.Backoff{Base: base, Cap: most}
	return demux.Backoffs{Moved: b, NoLeader: b, NotActive: b, Auth: b, Broken: b, Lost: b, Own: b}
}

// old draws a client and a service that have run for months or years: each counter is near the end of a width.
func (d *drawer) old(p *cluster.Params) {
	p.Uptime = pick(d, "scenario.uptime", 0, 1<<31*clock.Millisecond-2*clock.Second,
		1<<32*clock.Millisecond-2*clock.Second, 1<<53-2*clock.Second, 2*365*24*3600*clock.Second)
	p.Core.First = pick[uint64](d, "scenario.first-owner", 0, 1<<31-4, 1<<32-4, 1<<53-4, 1<<63-4, demux.MaxFirst)
	p.OpShift = pick(d, "scenario.operations", 0, 47, 32)
	// Tokens that are equal in their low 32 bits, or for the hash of the client's tables.
	p.Server.TokenStep = pick[uint64](d, "scenario.token-step", 0, 1<<32-1, 2971215073-1)
	if p.Server.TokenStep > 0 {
		p.Server.TokenGapMax = 0
		p.Server.FirstToken = min(p.Server.FirstToken, 1<<64-1<<50)
	}
}

// alike draws names that are easily confused.
func (d *drawer) alike(p *cluster.Params) {
	a := &alike[d.choose("scenario.alike-names", len(alike))]
	p.Keys, p.Names = a.keys[:max(3, len(p.Keys))], &a.Names
	p.Aliases = pick(d, "scenario.aliases", true, false, false)
}

// crowd draws hundreds of callers of one client, whose tables are as large as those that ship. Such a world takes as
// long as a hundred others.
func (d *drawer) crowd(p *cluster.Params) {
	p.Clients, p.Nemesis.Budget = 1, min(p.Nemesis.Budget, 2)
	p.Callers = pick(d, "scenario.crowd-size", 200, 200, 200, crowdMax)
	p.Ops = pick(d, "scenario.crowd-ops", 1, 2)
	p.OpShift = pick(d, "scenario.crowd-operations", 0, 47)
	locks := pick(d, "scenario.crowd-locks", keysMax, p.Callers)
	o := &p.Core
	o.MaxAcquires, o.MaxReleases = pick(d, "scenario.crowd-acquires", 1024, 128), 1024
	o.MaxHeld = pick(d, "scenario.crowd-held", 4096, 64)
	o.MaxLane, o.MaxClosing, o.MaxWrite = 64, 4, 1<<16
	p.Keys = crowdKeys(locks, 0)
	if pick(d, "scenario.crowd-keys", false, true) { // 200 requests have more than 64 KiB, and fit into one write
		p.Keys, p.Names, o.MaxAcquires = crowdKeys(locks, wire.MaxName), cluster.LongNames, 1024
		o.MaxWrite = pick(d, "scenario.crowd-write", 1<<24, 1<<16)
	}
	o.Grace, o.DialTimeout, o.WriteStall = 5*time.Second, 5*time.Second, 5*time.Second
	p.Server.ProposalsMax, p.Server.QueueMax = crowdMax, crowdMax
	p.Server.Work = window(0, 20*time.Microsecond)
	if pick(d, "scenario.crowd-delay", false, true, true) { // hundreds of replies arrive at once
		p.Net.DelayMin, p.Net.DelayMax = 100*clock.Millisecond, 200*clock.Millisecond
	}
	c := &p.Workload
	c.LeaseMin, c.LeaseMax = 1<<11, 1<<14
	c.WaitsMax = pick[uint32](d, "scenario.crowd-wait", 60_000, 0, 0, wire.MaxWait)
	p.QuiescentBy = restByMax
	c.Think = window(0, pick(d, "scenario.crowd-think", time.Millisecond, time.Second))
	// What seldom happens to a few requests would happen to a crowd all the time.
	c.CloseProb, p.Nemesis.CloseClientProb = 0, 0
	if pick(d, "scenario.crowd-close", false, false, true) {
		p.Nemesis.Budget, p.Nemesis.CloseClientProb = 1, choice.ProbOne
		p.Nemesis.Every = window(0, 300*time.Millisecond)
	}
	s := &p.Server
	s.LeaseCap = c.LeaseMax
	for _, odds := range []*uint16{&c.CancelProb, &c.CancelReleaseProb, &s.DropReplyProb, &s.ExpireCredentialProb,
		&s.Byzantine.Probability} {
		*odds /= 64
	}
	for f := range p.Net.Faults {
		p.Net.Faults[f] /= 16
	}
	// A write of hundreds of requests that ends early returns them to the queue.
	p.Net.Faults[network.FaultShortWrite], p.Net.Budgets[network.FaultShortWrite] = choice.ProbOne/8, 1
}
