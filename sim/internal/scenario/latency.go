package scenario

import (
	"cmp"
	"time"

	"ticketing/sim/internal/cluster/config"
)

// This file decides how long messages, writes and commits take. These times last for the whole run, so unless the user
// fixes the latency, they must leave a correct client able to work.

// The longest message delay and commit of a run that is not a slow world.
const (
	ordinaryDelayMax = 128 * ms
	ordinaryWorkMax  = 8 * ms
)

// latency draws the one-way delay of messages. An ordinary network takes 2 to 128 ms. A near one takes microseconds, as
// within a rack, and a far one is nearly the slowest on which the client can work.
func latency(p *builder) {
	if p.times.Latency != nil {
		return
	}

	// An ordinary network leaves time for the longest delay that slowConnections can add. A reply crosses it within the
	// shortest drawn Grace and ReplyStall, and so must it if the user has fixed one of the two.
	limit := p.latencyLimit()
	fixed := &p.fixed.Values
	const longest = ordinaryDelayMax
	ordinary := min(limit/4, (cmp.Or(fixed.Grace, longest)+cmp.Or(fixed.ReplyStall, longest))/2)
	delay := p.logUniformUpTo("scenario.delay", 2*ms, longest, ordinary)

	switch p.chooseRarely("scenario.distance", 3, oneIn(6)) {
	case 1:
		delay = min(ordinary, p.logUniform("scenario.near", 16*time.Microsecond, ms))
	case 2:
		delay = limit / p.logUniform[time.Duration]("scenario.far", 1, 4)
		p.slowWorld = true
	}
	p.setLatency(p.oneOf("scenario.least-delay", 0, delay/2), delay)
}

// setLatency sets the range of one-way delays, unless the user has fixed it.
func (p *builder) setLatency(lo, hi time.Duration) {
	if p.times.Latency == nil {
		p.Net.DelayMin, p.Net.DelayMax = min(lo, hi), hi
	}
}

// overrideLatency applies the user-specified latency.
func overrideLatency(p *builder) {
	if r := p.times.Latency; r != nil {
		p.Net.DelayMin, p.Net.DelayMax = r.Min, r.Max
		p.slowWorld = true
	}
}

// commitTime draws how long a node takes for each commit. In a few runs every node is slow, as on a network disk.
func commitTime(p *builder) {
	work, limit := &p.Server.Work.Max, p.latencyLimit()
	*work = min(*work, limit/4)
	p.varyUpTo("scenario.work", work, ms/16, ordinaryWorkMax, limit/4)

	// The many callers of a long run would keep a slow node's backlog full, and get almost no locks.
	if !p.long && p.Net.DelayMax <= limit && p.rarely("scenario.slow-commits", 24) {
		*work = p.logUniformUpTo("scenario.slow-work", 16*ms, 128*ms, limit/4)
		p.slowWorld = true
	}
}

// latencyLimit returns the longest delay that a run may draw. Our client can work on it with the user's options and the
// defaults of the others, if a commit takes at most a quarter as long. The limit is a second if no option is fixed.
//
// A dial with its handshake takes four messages, and a request takes two. Each may also wait for two commits, and the
// client's clock may run 40% fast. Drawn options impose no limit, because completeOptions fits them to the network.
func (p *builder) latencyLimit() time.Duration {
	o, _ := p.fixed.Values.WithDefaults() // The error says only that there are no addresses.
	return min(time.Second, o.DialTimeoutMax/7, (o.Grace+o.ReplyStall)*2/7)
}

// fitLatencyToBounds speeds up the cluster until a third-party client, whose timeouts we cannot change, must be able to
// recover on it. A slow world gets all the time that the client's bounds allow.
func fitLatencyToBounds(p *builder) {
	limit := max(ms, p.Traits.ShortestTimeout/32)
	if p.slowWorld {
		limit = max(limit, p.connectLimit()/7) // See connectTime.
		p.Server.Work.Max = min(p.Server.Work.Max, limit/2)
	}
	p.setLatency(min(p.Net.DelayMin, limit), min(p.Net.DelayMax, limit))
}

// completeNetwork sets the network's options that depend on its latency.
func completeNetwork(p *builder) {
	net := &p.Net

	// A write takes a millisecond, but no longer than a message, and well under a fixed WriteStall.
	if wrote := min(net.DelayMax, cmp.Or(p.fixed.Values.WriteStall, time.Hour)/2); wrote < ms {
		net.WroteMax = wrote
	}
	if !p.slowWorld {
		return
	}

	// No message may arrive sooner than the latency allows, by being stalled or by joining an earlier write.
	net.StallMin = max(net.StallMin, 2*net.DelayMax)
	if net.StallMax != 0 {
		net.StallMax = max(net.StallMax, net.StallMin)
	}
	net.Chunks = 4 * config.MaxCallers
}
