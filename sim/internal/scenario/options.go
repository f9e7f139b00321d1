package scenario

import (
	"errors"
	"time"

	"ticketing/client/demux"
	"ticketing/model/fault"
	"ticketing/sim/adapter"
	"ticketing/sim/spec"
)

// Most runs randomize our client's options, because small tables and short timeouts let a short run reach every limit.
// About three runs in ten use the defaults instead, since that is the configuration users get.

// options returns the core's effective options: p.Core with zero values replaced by defaults.
func (p *builder) options() demux.Options {
	o, _ := p.Core.WithDefaults() // Ignore the missing-addresses error; the cluster adds addresses later.
	return o
}

// useDefaultOptions discards the randomly drawn client options. It also makes faults last longer, to match the longer
// default timeouts.
func useDefaultOptions(p *builder) {
	// These three fields are not user options. They form the random identity that client.New gives every client.
	p.Core = demux.Options{OwnerBase: p.Core.OwnerBase, First: p.Core.First, Jitter: 0x5eed}

	// Allow fault bursts long enough to reach every default time limit. The slowest is the dial timeout, which grows to
	// its maximum only after about a minute of unanswered dials.
	burst := max(p.Nemesis.Burst.Max, p.logUniform("scenario.long-burst", 4*time.Second, 128*time.Second))
	p.Nemesis.Burst = window(max(p.Nemesis.Burst.Min, burst/4), burst)
	p.vary("scenario.long-stall", &p.Net.StallMax, 8*time.Second, 64*time.Second)
	p.vary("scenario.long-challenge-delay", &p.Server.ChallengeDelay.Max, 4*time.Second, 64*time.Second)
	p.vary("scenario.long-election", &p.Server.Election.Max, time.Second, 16*time.Second)
	if p.Rates[fault.HoldReply] > 0 && p.rarely("scenario.stragglers", 8) {
		stragglers(p)
	}
}

// stragglers tests the ReplyStallMax timeout, which fires only if one reply is long overdue while others keep arriving.
// It makes the server hold back a few replies. To keep the other replies flowing, each client makes roughly two
// acquires per second for about a minute.
func stragglers(p *builder) {
	isolateFaults(p)
	p.Rates[fault.HoldReply] = oneIn(64)
	p.Server.HoldReply = window(0, p.logUniform("scenario.stragglers-for", 16*time.Second, 128*time.Second))

	p.Ops = max(p.Ops, 192*p.Clients)
	p.keys = max(p.keys, p.Clients*p.Callers)
	p.Workload.Think = window(0, time.Duration(min(p.Callers, 64))*time.Second)
}

// longestConnect returns a dial timeout that is long enough for a healthy node. It is twice the four messages and the
// commit of our client's dial and handshake, because the client's clock may run fast.
func (p *builder) longestConnect() time.Duration { return 8*p.Net.DelayMax + 2*p.Server.Work.Max }

// completeOptions sets the options that depend on other scenario parameters. It leaves zero values unchanged, because
// they select the defaults.
func completeOptions(p *builder) {
	o := &p.Core

	if o.DialTimeout != 0 {
		o.DialTimeout = max(o.DialTimeout, p.longestConnect())
	}

	// Use low caps for the dial and reply timeouts, because most fault bursts are too short to reach the default caps.
	// Slow connections need a higher cap: the client may have to double its dial timeout several times to connect.
	growth := time.Duration(3)
	if p.hasSlowConnections() {
		growth = 16
	}
	o.DialTimeoutMax = min(growth*o.DialTimeout, time.Hour)
	if o.DialTimeout != 0 && p.dialsPerTrip > 0 { // No dial can succeed until the timeout has grown.
		o.DialTimeout = min(o.DialTimeout, max(ms, 2*p.Net.DelayMax/p.dialsPerTrip))
	}

	// The reply timeout does not grow, so it must outlast a round trip. Replies may still be overdue after Grace.
	if reply := 3 * (p.Net.DelayMax + p.Server.Work.Max); p.slowWorld && o.ReplyStall != 0 {
		o.ReplyStall = max(o.ReplyStall, reply)
		if p.fixed.Values.ReplyStall != 0 {
			o.Grace = max(o.Grace, reply)
		}
	}
	o.ReplyStallMax = min(2*o.ReplyStall, time.Hour)

	// Limit the number of heartbeats per wait, because each one takes several steps.
	if o.Heartbeat != 0 && !p.manyHeartbeats {
		o.Heartbeat = max(o.Heartbeat, min(time.Duration(p.Workload.WaitsMax)*ms/16, time.Hour))
	}
}

// CheckOptions returns an error if s sets options that the run cannot apply.
func CheckOptions(s spec.Spec, a *adapter.Adapter) error {
	switch {
	case s.Options == "":
		return nil
	case !a.Tuned:
		return errors.New("only the built-in client, core or full, has these options")
	case IsScope(s.Scenario):
		return errors.New("a scope sets its own options")
	}
	return nil
}

// overrideOptions applies the user-specified client options.
func overrideOptions(p *builder) {
	p.fixed.Apply(&p.Core)
	o := p.options()

	// Each heartbeat takes several steps, and completeOptions can no longer make them rarer, so shorten the waits.
	if !p.patient {
		limitWaits(p, max(20*time.Second, 64*(o.Heartbeat+o.Grace)))
	}
}
