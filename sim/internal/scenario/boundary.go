package scenario

import (
	"time"

	"ticketing/client/demux"
	"ticketing/client/wire"
	"ticketing/model/fault"
	"ticketing/sim/choice"
	"ticketing/sim/internal/cluster"
)

var (
	shortBackoffs = equalBackoffs(20*ms, 50*ms)
	// All values differ, to expose a client that uses the wrong one.
	variedBackoffs = demux.Backoffs{Moved: backoff(20, 50), NoLeader: backoff(21, 54), NotActive: backoff(22, 58),
		Auth: backoff(23, 62), Broken: backoff(24, 66), Lost: backoff(25, 70), Own: backoff(12, 900)}
)

// backoff returns a back-off with the given base and cap in milliseconds.
func backoff(base, limit time.Duration) demux.Backoff {
	return demux.Backoff{Base: base * ms, Cap: limit * ms}
}

// boundaryValues pushes names, tables, buffers, tokens and delays to their limits.
func boundaryValues(p *builder) {
	if oneOf(p, "scenario.long", false, false, false, false, false, true) {
		p.Names = cluster.LongNames
		p.Keys = longKeys[:len(p.Keys)]
		if oneOf(p, "scenario.mixed-keys", false, true) {
			p.Keys = mixedKeys[:len(p.Keys)]
		}
	} else if p.rarely("scenario.unusual-keys", 5) {
		p.Keys = unusualKeys[:len(p.Keys)]
	}
	p.Net.Buffer = oneOf(p, "scenario.buffer", 1<<16, 1<<16, 1<<16, 70+2*len(p.Keys[0])) // a few frames
	p.Net.Conns = oneOf(p, "scenario.spare-conns", p.Net.Conns, p.Net.Conns, 0)

	o := &p.Core
	o.MaxLane = oneOf(p, "scenario.max-lane", 4, 1, 12)
	o.MaxHeld = oneOf(p, "scenario.few-held", o.MaxHeld, o.MaxHeld, 1)
	o.CloseGrace = oneOf(p, "scenario.close-grace", o.CloseGrace, 20*ms)
	o.LaneTimeout = oneOf(p, "scenario.lane-timeout", o.LaneTimeout, o.LaneTimeout, 100*ms, ms)
	o.MaxWrite = oneOf(p, "scenario.small-writes", o.MaxWrite, o.MaxWrite, o.MaxWrite, 256)
	o.DialSpacing = oneOf(p, "scenario.dial-spacing", o.DialSpacing, o.DialSpacing, 200*ms)
	if oneOf(p, "scenario.short-back-off", false, false, true) {
		o.Backoff = shortBackoffs
	}
	if oneOf(p, "scenario.varied-back-off", false, false, true) {
		o.Backoff = variedBackoffs
	}
	if oneOf(p, "scenario.no-back-off", false, false, false, true) {
		o.Backoff.Own = demux.Backoff{Base: 1, Cap: 1} // half of 1 ns rounds to zero
	}

	// Start just below the limits of int32, uint32, float64, int64 and uint64, or with bytes that resemble frame ends.
	p.Server.FirstToken = oneOf[uint64](p, "scenario.first-token", 0, 0, 1<<31-4, 1<<32-4, 1<<53-4, 1<<63-4,
		1<<64-1<<20, lineFeeds-4)
	o.OwnerBase = oneOf[uint64](p, "scenario.owner-base", 0, 1<<63-4, 1<<64-3, lineFeeds-4)
	if p.rarely("scenario.ten-seconds", 12) {
		// Both round up to 10, which is a line feed on the wire.
		p.Workload.WaitsMax = 9999
		p.Workload.LeaseMax = 9001
	}

	if p.rarely("scenario.slow", 28) {
		longDurations(p)
	}
	if p.rarely("scenario.old", 16) {
		longUptime(p)
	}
	if p.rarely("scenario.similar", 20) {
		confusableNames(p)
	}
}

// quiescentByMax is a liveness deadline that suffices for any parameters: 8 years.
const quiescentByMax = 8 * 365 * 24 * 3600 * time.Second

// longDurations draws durations up to the maximum that the protocol and the options allow. Virtual time is free.
func longDurations(p *builder) {
	if p.hasLongDurations {
		return
	}
	p.hasLongDurations = true

	const hour, day = time.Hour, 24 * time.Hour
	w := &p.Workload
	o := &p.Core
	w.WaitsMax = oneOf[uint32](p, "scenario.slow-wait", millisMax, lineFeedMillis, w.WaitsMax)
	w.LeaseMax = oneOf[uint32](p, "scenario.slow-lease", millisMax, lineFeedMillis, w.LeaseMax)
	w.LeaseMin = oneOf(p, "scenario.slow-leases", w.LeaseMin, w.LeaseMax)
	w.Hold = window(0, oneOf(p, "scenario.slow-hold", time.Second, hour, day))

	o.Backoff = oneOf(p, "scenario.slow-back-off", o.Backoff, equalBackoffs(time.Second, hour),
		equalBackoffs(hour, hour))
	o.Grace = oneOf(p, "scenario.slow-grace", o.Grace, hour)
	o.DialTimeout = oneOf(p, "scenario.slow-dial", o.DialTimeout, hour)
	o.WriteStall = oneOf(p, "scenario.slow-write", o.WriteStall, hour)
	o.ConnectTimeout = oneOf(p, "scenario.slow-connect", o.ConnectTimeout, hour)
	o.CloseGrace = oneOf(p, "scenario.slow-close", o.CloseGrace, hour)
	o.LaneTimeout = oneOf(p, "scenario.slow-lane", o.LaneTimeout, hour)
	o.DialSpacing = oneOf(p, "scenario.slow-spacing", o.DialSpacing, hour)

	healAt := oneOf(p, "scenario.slow-heal-at", 12*time.Second, 2*hour, 2*day)
	p.HealAt = healAt
	p.Nemesis.Every = window(10*ms, healAt/8)
	p.QuiescentBy = quiescentByMax
}

// equalBackoffs returns the same back-off for every cause.
func equalBackoffs(base, limit time.Duration) demux.Backoffs {
	b := demux.Backoff{Base: base, Cap: limit}
	return demux.Backoffs{Moved: b, NoLeader: b, NotActive: b, Auth: b, Broken: b, Lost: b, Own: b}
}

// longUptime simulates processes that have run for months or years, with clocks and counters close to overflow.
func longUptime(p *builder) {
	p.Uptime = oneOf(p, "scenario.uptime", 0, 1<<31*ms-2*time.Second,
		1<<32*ms-2*time.Second, 1<<53-2*time.Second, 2*365*24*3600*time.Second)
	p.Core.First = oneOf[uint64](p, "scenario.first-owner", 0, 1<<31-4, 1<<32-4, 1<<53-4, 1<<63-4, demux.MaxFirst)
	p.OpShift = oneOf(p, "scenario.operations", 0, 47, 32)
	// Make tokens collide in their low 32 bits, or under Fibonacci hashing (2971215073 is a Fibonacci number).
	p.Server.TokenStep = oneOf[uint64](p, "scenario.token-step", 0, 1<<32-1, 2971215073-1)
	if p.Server.TokenStep > 0 {
		p.Server.TokenGapMax = 0
		p.Server.FirstToken = min(p.Server.FirstToken, 1<<64-1<<50)
	}
}

// confusableNames draws keys, addresses and the secret from similarNames.
func confusableNames(p *builder) {
	a := &similarNames[p.choose("scenario.similar-names", len(similarNames))]
	p.Keys = a.keys[:max(3, len(p.Keys))]
	p.Names = &a.Names
	p.Aliases = oneOf(p, "scenario.aliases", true, false, false)
}

// crowd configures one client with hundreds of callers and production-sized tables. Such a run costs about as much as a
// hundred ordinary ones.
func crowd(p *builder) {
	p.Clients = 1
	p.Nemesis.Budget = min(p.Nemesis.Budget, 2)
	p.Callers = oneOf(p, "scenario.crowd-size", 200, 200, 200, crowdMax)
	p.Ops = oneOf(p, "scenario.crowd-ops", 1, 2)
	p.OpShift = oneOf(p, "scenario.crowd-operations", 0, 47)

	locks := oneOf(p, "scenario.crowd-locks", keysMax, p.Callers)
	o := &p.Core
	o.MaxAcquires = oneOf(p, "scenario.crowd-acquires", 1024, 128)
	o.MaxReleases = 1024
	o.MaxHeld = oneOf(p, "scenario.crowd-held", 4096, 64)
	o.MaxLane = 64
	o.MaxClosing = 4
	o.MaxWrite = 1 << 16
	p.Keys = crowdKeys(locks, 0)
	if oneOf(p, "scenario.crowd-keys", false, true) { // 200 such requests exceed 16 KiB, and 1,100 exceed 64 KiB
		p.Keys = crowdKeys(locks, wire.MaxKey)
		p.Names = cluster.LongNames
		o.MaxAcquires = 1024
		o.MaxWrite = oneOf(p, "scenario.crowd-write", 1<<24, 1<<16, 1<<14)
	}
	o.Grace = 5 * time.Second
	o.ConnectTimeout = 10 * time.Second
	o.DialTimeout = 5 * time.Second
	o.WriteStall = 5 * time.Second

	p.Server.ProposalsMax = crowdMax
	p.Server.QueueMax = crowdMax
	p.Server.Work = window(0, 20*time.Microsecond)
	if oneOf(p, "scenario.crowd-delay", false, true, true) { // hundreds of replies arrive at once
		p.Net.DelayMin, p.Net.DelayMax = 100*ms, 200*ms
	}

	w := &p.Workload
	w.LeaseMin, w.LeaseMax = 1<<11, 1<<14
	w.WaitsMax = oneOf[uint32](p, "scenario.crowd-wait", 60_000, 0, 0, millisMax)
	p.QuiescentBy = quiescentByMax
	w.Think = window(0, oneOf(p, "scenario.crowd-think", ms, time.Second))

	// Scale faults down: what is rare among a few requests would happen constantly among hundreds.
	w.CloseProb = 0
	p.Nemesis.CloseClientProb = 0
	if oneOf(p, "scenario.crowd-close", false, false, true) {
		p.Nemesis.Budget = 1
		p.Nemesis.CloseClientProb = choice.ProbOne
		p.Nemesis.Every = window(0, 300*ms)
	}
	s := &p.Server
	for _, prob := range []*uint16{&w.CancelProb, &w.CancelReleaseProb, &s.DropReplyProb, &s.ExpireSecretProb,
		&s.Byzantine.Probability} {
		*prob /= 64
	}
	for f := range p.Net.Faults {
		p.Net.Faults[f] /= 16
	}

	// Allow one short write, which returns hundreds of requests to the queue.
	p.Net.Faults[fault.ShortWrite] = choice.ProbOne / 8
	p.Net.Budgets[fault.ShortWrite] = 1
}
