package scenario

import (
	"time"

	"ticketing/client/demux"
	"ticketing/model/fault"
)

// Most runs draw the options of this module's client: with small tables and short timeouts, a short run reaches every
// limit. But users get the defaults, so about three runs in ten have those.

// options returns the options that the core will have: those of p, with a default in place of each zero.
func (p *builder) options() demux.Options {
	o, _ := p.Core.WithDefaults() // The error is about the addresses, which the cluster adds later.
	return o
}

// useDefaultOptions discards the options that the scenario has drawn. The default timeouts are longer than those, so it
// also lets the faults last longer.
func useDefaultOptions(p *builder) {
	// These three are no options for users, but the random identity that client.New gives every client.
	p.Core = demux.Options{OwnerBase: p.Core.OwnerBase, First: p.Core.First, Jitter: 0x5eed}

	// The limit of a dial takes about a minute of silence to grow to its default maximum, and no default takes longer.
	burst := max(p.Nemesis.Burst.Max, logUniform(p, "scenario.long-burst", 4*time.Second, 128*time.Second))
	p.Nemesis.Burst = window(max(p.Nemesis.Burst.Min, burst/4), burst)
	vary(p, "scenario.long-stall", &p.Net.StallMax, 8*time.Second, 64*time.Second)
	vary(p, "scenario.long-challenge-delay", &p.Server.ChallengeDelay.Max, 4*time.Second, 64*time.Second)
	vary(p, "scenario.long-election", &p.Server.Election.Max, time.Second, 16*time.Second)
	if p.Rates[fault.HoldReply] > 0 && p.rarely("scenario.stragglers", 8) {
		stragglers(p)
	}
}

// stragglers holds a few replies back for long, while the others keep coming. Only that reaches ReplyStallMax. So the
// callers spread their work over a minute or so, at about two acquires a second for each client.
func stragglers(p *builder) {
	mostlyAlone(p)
	p.Rates[fault.HoldReply] = oneIn(64)
	p.Server.HoldReply = window(0, logUniform(p, "scenario.stragglers-for", 16*time.Second, 128*time.Second))

	p.Ops = max(p.Ops, 192*p.Clients)
	p.keys = max(p.keys, p.Clients*p.Callers)
	p.Workload.Think = window(0, time.Duration(min(p.Callers, 64))*time.Second)
}

// completeOptions sets the options that depend on what else the scenario has drawn. It leaves a zero, which stands for
// the default, as it is.
func completeOptions(p *builder) {
	o := &p.Core

	// A dial with its handshake takes up to five messages and a commit, and the client's clock may run fast.
	if o.DialTimeout != 0 {
		o.DialTimeout = max(o.DialTimeout, 8*p.Net.DelayMax+2*p.Server.Work.Max)
	}

	// The default bounds of these two limits would outlast most bursts, and so never be reached. A leader that is slow
	// to admit clients outlasts them too, and needs a limit that can double several times.
	growth := time.Duration(3)
	if p.Rates[fault.SlowAdmission] > 0 {
		growth = 16
	}
	o.DialTimeoutMax = min(growth*o.DialTimeout, time.Hour)
	o.ReplyStallMax = min(2*o.ReplyStall, time.Hour)

	// Each heartbeat takes several steps, so a wait has only a few.
	if o.Heartbeat != 0 {
		o.Heartbeat = max(o.Heartbeat, min(time.Duration(p.Workload.WaitsMax)*ms/16, time.Hour))
	}
}

// slowAdmission draws how long the leader takes to admit a client, up to what that client declares. If that is
// more than its first limit for a dial, it gets in only if the limit keeps growing, whatever the other nodes tell it
// between two dials to the leader. So those are often broken.
func slowAdmission(p *builder) {
	longest := p.adapter.Traits(&p.Core).WithDefaults().SlowLeader
	p.Server.Admission = longest / logUniform[time.Duration](p, "scenario.admission", 1, 8)
	p.Server.BrokenNodes = max(p.Server.BrokenNodes, p.choose("scenario.admission-broken", 3))
}
