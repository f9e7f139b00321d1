package scenario

import (
	"time"

	"ticketing/client/demux"
)

// On the wire, every byte of these values equals the line feed that ends a frame.
const (
	lineFeeds      = 0x0A0A_0A0A_0A0A_0A0A // an owner or token
	lineFeedMillis = 0x0A0A * 1000         // a wait or lease
)

var (
	shortBackoffs = equalBackoffs(20*ms, 50*ms)
	// All values differ, to expose a client that uses the wrong one.
	variedBackoffs = demux.Backoffs{Moved: backoff(20, 50), NoLeader: backoff(21, 54), NotActive: backoff(22, 58),
		Auth: backoff(23, 62), Broken: backoff(24, 66), Lost: backoff(25, 70), Own: backoff(12, 900)}
)

// backoff returns a backoff with the given base and cap in milliseconds.
func backoff(base, limit time.Duration) demux.Backoff {
	return demux.Backoff{Base: base * ms, Cap: limit * ms}
}

// boundaryValues pushes names, tokens and times to their limits.
func boundaryValues(p *builder) {
	p.extreme = true
	names(p)

	// Start just below the limits of int32, uint32, float64, int64 and uint64, or with bytes that resemble frame ends.
	p.Server.FirstToken = p.oneOf[uint64]("scenario.first-token", 0, 0, 1<<31-4, 1<<32-4, 1<<53-4, 1<<63-4,
		1<<64-1<<40, lineFeeds-4)
	p.Core.OwnerBase = p.oneOf[uint64]("scenario.owner-base", 0, 1<<63-4, 1<<64-3, lineFeeds-4)
	if p.rarely("scenario.old", 16) {
		longUptime(p)
	}
	if !p.long && p.rarely("scenario.slow", 28) { // a long run would outlast the range of the clocks
		longDurations(p)
	}
}

// longDurations draws durations up to the maximum that the protocol and the options allow. Virtual time is free.
func longDurations(p *builder) {
	const hour, day = time.Hour, 24 * time.Hour
	p.defaultOptions = false // The default heartbeat would fire thousands of times during one wait.
	w := &p.Workload
	o := &p.Core
	w.WaitsMax = p.oneOf[uint32]("scenario.slow-wait", millisMax, lineFeedMillis, w.WaitsMax)
	w.LeaseMax = p.oneOf[uint32]("scenario.slow-lease", millisMax, lineFeedMillis, w.LeaseMax)
	w.LeaseMin = p.oneOf("scenario.slow-leases", w.LeaseMin, w.LeaseMax)
	w.Hold = window(0, p.oneOf("scenario.slow-hold", time.Second, hour, day))

	o.Backoff = p.oneOf("scenario.slow-back-off", o.Backoff, equalBackoffs(time.Second, hour),
		equalBackoffs(hour, hour))
	o.Grace = p.oneOf("scenario.slow-grace", o.Grace, hour)
	o.ReplyStall = p.oneOf("scenario.slow-stall", o.ReplyStall, hour)
	o.DialTimeout = p.oneOf("scenario.slow-dial", o.DialTimeout, hour)
	o.WriteStall = p.oneOf("scenario.slow-write", o.WriteStall, hour)
	o.ConnectTimeout = p.oneOf("scenario.slow-connect", o.ConnectTimeout, hour)
	o.CancelGrace = p.oneOf("scenario.slow-cancel", o.CancelGrace, hour)
	o.CloseGrace = p.oneOf("scenario.slow-close", o.CloseGrace, hour)
	o.LaneTimeout = p.oneOf("scenario.slow-lane", o.LaneTimeout, hour)
	o.DialSpacing = p.oneOf("scenario.slow-spacing", o.DialSpacing, hour)

	burst := p.oneOf("scenario.slow-burst", 12*time.Second, 2*hour, 2*day)
	p.Nemesis.Burst = window(burst/4, burst)
	p.Nemesis.Every = window(10*ms, burst/8)
	p.QuiescentIn = 365 * day
}

// equalBackoffs returns the same backoff for every cause.
func equalBackoffs(base, limit time.Duration) demux.Backoffs {
	b := demux.Backoff{Base: base, Cap: limit}
	return demux.Backoffs{Moved: b, NoLeader: b, NotActive: b, Auth: b, Broken: b, Lost: b, Own: b}
}

// longUptime simulates processes that have run for months or years, with clocks and counters close to overflow.
func longUptime(p *builder) {
	p.Uptime = p.oneOf("scenario.uptime", 0, 1<<31*ms-2*time.Second,
		1<<32*ms-2*time.Second, 1<<53-2*time.Second, 2*365*24*3600*time.Second)
	p.Core.First = p.oneOf[uint64]("scenario.first-owner", 0, 1<<31-4, 1<<32-4, 1<<53-4, 1<<63-4, demux.MaxFirst)
	p.OpShift = p.oneOf("scenario.operations", 0, 47, 32)
	// Make tokens collide in their low 32 bits, or under Fibonacci hashing (2971215073 is a Fibonacci number).
	p.Server.TokenStep = p.oneOf[uint64]("scenario.token-step", 0, 1<<32-1, 2971215073-1)
	if p.Server.TokenStep > 0 {
		p.Server.TokenGapMax = 0
		p.Server.FirstToken = min(p.Server.FirstToken, 1<<64-1<<56)
	}
}
