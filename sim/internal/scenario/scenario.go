// Package scenario has the kinds of worlds: each draws the parameters of one world.
package scenario

import (
	"cmp"
	"time"

	"ticketing/model/trace"
	"ticketing/network"
	"ticketing/sim/choice"
	"ticketing/sim/clock"
	"ticketing/sim/internal/cluster"
)

// Scenario is a kind of world: it draws the parameters of one.
type Scenario struct {
	Name   string
	Doc    string // one line
	Breaks string // the assumption that its service violates on purpose ("a-token"), or ""
	draw   func(*drawer, *cluster.Params)
}

// All are the named scenarios.
var All = [...]Scenario{
	{"swarm", "every fault of network, service and callers, each on or off by draw", "", swarm},
	{"calm", "no faults: many callers, queues, leases that end", "", calm},
	{"leader-storm", "the leader changes and nodes crash all the time", "", leaderStorm},
	{"lease-edge", "leases, waits and holds that end at the same instants", "", leaseEdge},
	{"capacity", "tables, queues and nodes that are full", "", capacity},
	{"cancel-storm", "callers that cancel at every stage, and close their client", "", cancelStorm},
	{"clocks", "clocks that drift and jump; clients and leaders that pause for longer than a lease", "", clocks},
	{"half-open", "peers that go silent: stalls, black holes, zero windows", "", halfOpen},
	{"byzantine", "a service that sends false replies and malformed frames", "", byzantineService},
	{"token-from-backup", "a new leader continues the tokens from a backup", "a-token", violating(cluster.TokenFromBackup)},
	{"lease-ends-early", "the leader's clock jumps ahead", "a-lease", violating(cluster.LeaseEndsEarly)},
	{"lease-never-ends", "leases that never end", "a-lease", violating(cluster.LeaseNeverEnds)},
	{"grant-by-old-leader", "an old leader still grants locks", "a-lease", violating(cluster.GrantByOldLeader)},
	{"grants-lost", "a new leader does not know committed grants", "a-lease", violating(cluster.GrantsLost)},
	{"grant-after-denial", "an acquire is granted after T or B", "a-final", violating(cluster.GrantAfterDenial)},
	{"denial-too-early", "an acquire gets T before its wait is over", "a-final", violating(cluster.DenialTooEarly)},
	{"held-grant-not-found", "a release of a held grant gets N", "a-final", violating(cluster.HeldGrantNotFound)},
	{"denial-by-old-leader", "an old leader sends T to a queued acquire", "a-final", violating(cluster.DenialByOldLeader)},
	{"unfinished-line", "a line that was cut off is executed", "a-line", violating(cluster.UnfinishedExecuted)},
}

// Find returns the scenario or the scope of that name.
func Find(name string) (*Scenario, bool) {
	for _, all := range [...][]Scenario{All[:], Scopes[:]} {
		for i := range all {
			if all[i].Name == name {
				return &all[i], true
			}
		}
	}
	return nil, false
}

// usualHealAt is when the faults of most worlds have ended.
const usualHealAt = 12 * clock.Second

func (s *Scenario) Draw(src choice.Source) cluster.Params {
	d := &drawer{src: src}
	p := base(d)
	s.draw(d, &p)
	// During a partition a client dials once in a back-off.
	most := clock.Time(cmp.Or(p.Core.Backoff.Lost.Cap, 5*time.Second))
	p.HealAt = min(p.HealAt, max(usualHealAt, 60*most))
	// A dial crosses the network twice. The client's clock may be fast.
	p.Core.DialTimeout = max(p.Core.DialTimeout, 4*time.Duration(p.Net.DelayMax))
	p.Scenario = s.Name
	p.Net.Conns += p.Clients * (p.Core.MaxClosing + 1)
	return p
}

func calm(_ *drawer, p *cluster.Params) { p.DriftPPM, p.ClientPPM = 0, 0 }

func leaderStorm(d *drawer, p *cluster.Params) {
	swarm(d, p)
	p.Nodes = pick(d, "scenario.storm-nodes", 3, 2, 5)
	p.Nemesis.Budget = 30
	p.Nemesis.Every = window(time.Millisecond, pick(d, "scenario.every", 300*time.Millisecond, 50*time.Millisecond))
	p.Nemesis.StepDownProb = choice.ProbOne / 2
	p.Nemesis.CrashProb = choice.ProbOne / 8
	p.Server.StaleProb = choice.ProbOne / 4
	p.Server.NoticeProb = choice.ProbOne / 4
}

func leaseEdge(d *drawer, p *cluster.Params) {
	swarm(d, p)
	// Everything takes a multiple of one lease, and nothing lags: much falls on one instant.
	lease := pick[uint32](d, "scenario.edge", 64, 128, 512)
	edge := time.Duration(lease) * time.Millisecond
	p.Workload.LeaseMin, p.Workload.LeaseMax = lease, lease
	p.Workload.WaitsMax = pick[uint32](d, "scenario.edge-waits", 2, 1, 8) * lease
	p.Workload.Hold = pick(d, "scenario.edge-hold", window(edge, edge),
		window(edge-time.Millisecond, edge+time.Millisecond), window(0, 2*edge))
	p.Workload.ForgetProb = choice.ProbOne / 4
	p.TimerLag, p.Server.TimerLag = 0, 0
}

func capacity(d *drawer, p *cluster.Params) {
	swarm(d, p)
	p.Callers = pick(d, "scenario.crowd", 8, 12, 16)
	p.Clients = 1
	p.Workload.Think = window(0, 5*time.Millisecond)
	p.Core.MaxAcquires = pick(d, "scenario.few-acquires", 2, 4, 16)
	p.Core.MaxReleases = pick(d, "scenario.few-releases", 1, 2, 16)
	if pick(d, "scenario.every-key", false, true) {
		// As many holders as can be: their releases can fill a write.
		all := pick(d, "scenario.keys-of-all", 8, keysMax)
		p.Keys = keyNames[:all]
		// After the longest H and six of the longest R, an A for a short key still fits where an R does not.
		p.Core.MaxWrite = pick(d, "scenario.few-bytes", p.Core.MaxWrite, 2232)
		if p.Names == cluster.LongNames {
			p.Keys = pick(d, "scenario.keys-of-mixed", longKeys[:all], mixedKeys[:all])
		}
	}
	p.Server.ProposalsMax = pick(d, "scenario.few-proposals", 1, 2, 16)
	p.Server.QueueMax = pick(d, "scenario.few-waiters", 1, 2)
	switch {
	case d.rarely("scenario.crowd-of-callers", 256):
		d.crowd(p)
	case d.rarely("scenario.releases-at-once", 8):
		releasesAtOnce(p)
	}
}

// releasesAtOnce makes callers hold their locks equally long, and writes slow: more releases wait than a write can
// hold, and behind them shorter acquires.
func releasesAtOnce(p *cluster.Params) {
	p.Callers, p.Names, p.Keys = 16, nil, oneShortKey[:]
	p.Workload.Hold, p.Workload.CancelIn = window(200*time.Millisecond, 200*time.Millisecond), p.Workload.Think
	p.Core.MaxAcquires, p.Core.MaxReleases, p.Core.MaxHeld, p.Core.Grace = 16, 16, 16, 2*time.Second
	p.Server.ProposalsMax = 16
	p.Net.Faults[network.FaultStallWrote] = choice.ProbOne / 8
}

func cancelStorm(d *drawer, p *cluster.Params) {
	swarm(d, p)
	c := &p.Workload
	c.CancelProb = choice.ProbOne / 2
	c.CancelReleaseProb = choice.ProbOne / 2
	c.JoinProb = choice.ProbOne / 2
	c.JoinsMax = pick(d, "scenario.joins", 1, trace.JoinsMax)
	c.ReleaseAgainProb = choice.ProbOne / 4
	c.CloseProb = choice.ProbOne / 32
	c.CancelIn = window(0, pick(d, "scenario.storm-in", 10*time.Millisecond, 100*time.Millisecond, time.Second))
}

func clocks(d *drawer, p *cluster.Params) {
	swarm(d, p)
	p.Nemesis.Budget = 20
	p.Nemesis.Every = window(time.Millisecond, 400*time.Millisecond)
	p.Nemesis.ClockJumpProb = choice.ProbOne / 2
	p.Nemesis.PauseClientProb = choice.ProbOne / 4
	p.Nemesis.PauseNodeProb = choice.ProbOne / 4
	p.Nemesis.StepDownProb = choice.ProbOne / 16
	p.ClientPPM = pick[int64](d, "scenario.clock-rate", 100_000, 400_000)
	p.DriftPPM = 20_000
}

func halfOpen(d *drawer, p *cluster.Params) {
	swarm(d, p)
	for _, f := range [...]network.Fault{network.FaultDialHole, network.FaultStall, network.FaultStallWrote,
		network.FaultZeroWindow,
		network.FaultBlackHole, network.FaultHalfOpen, network.FaultCrashUnnoticed, network.FaultLeftOver} {
		p.Net.Faults[f] = choice.ProbOne / 16
	}
	// Orphans, so that the lane meets silence too.
	p.Server.Byzantine.AfterHelloProb = pick[uint16](d, "scenario.half-open-after-hello", 0, 0, choice.ProbOne/4)
}

func byzantineService(d *drawer, p *cluster.Params) {
	swarm(d, p)
	p.Server.Byzantine.Probability = pick[uint16](d, "scenario.byzantine-replies", choice.ProbOne/16, choice.ProbOne/4)
	p.Server.Byzantine.AfterHelloProb = pick[uint16](d, "scenario.byzantine-after-hello", 0, choice.ProbOne/8,
		choice.ProbOne/2, choice.ProbOne)
	p.Nemesis.UnsolicitedProb = choice.ProbOne / 2
	p.Server.Byzantine.ReleaseReplyProb = pick[uint16](d, "scenario.byzantine-release-reply", 0, choice.ProbOne/8)
	p.Nemesis.CloseClientProb = choice.ProbOne / 16
	if pick(d, "scenario.flood", false, false, false, true) {
		// More orphans than one write can take.
		p.Names, p.Keys = cluster.LongNames, pick(d, "scenario.flood-keys", longKeys[:len(p.Keys)], mixedKeys[:len(p.Keys)])
		p.Core.MaxLane, p.Core.Backoff = pick(d, "scenario.flooded-lane", 12, 12, 64), shortBackoffs
		// With the longest H, and releases of tokens of two digits, seven of these make a write that is full to the
		// byte.
		p.Core.MaxWrite = pick(d, "scenario.max-write", p.Core.MaxWrite, 805+7*206)
		p.Server.Byzantine.AfterHelloProb = choice.ProbOne
		p.Nemesis.CloseClientProb = choice.ProbOne / 64
		p.Core.MaxClosing, p.Net.Faults[network.FaultStallWrote] = 16, choice.ProbOne/4
		// Some of them end while others wait for room.
		p.Core.LaneSlack = pick(d, "scenario.flood-slack", p.Core.LaneSlack, 200*time.Millisecond)
	}
	p.Nemesis.Budget = 12
	if d.rarely("scenario.slow-byzantine", 8) {
		d.slow(p) // long leases of unsolicited grants
	}
	if d.rarely("scenario.grants-again", 4) {
		d.grantsAgain(p)
	}
}

// grantsAgain draws a service that repeats the grants of one client, and gives some to two callers.
func (d *drawer) grantsAgain(p *cluster.Params) {
	p.Clients, p.Callers, p.Ops = 1, 5, 12
	b, n := &p.Server.Byzantine, &p.Nemesis
	b.Probability, b.GrantsOnly, b.AfterHelloProb = choice.ProbOne/4, true, 0
	b.OwnGrantProb, n.UnsolicitedProb = choice.ProbOne, choice.ProbOne
	n.Budget, n.Every = 24, window(64*time.Millisecond, 512*time.Millisecond)
	p.Workload.ForgetProb = choice.ProbOne / 4
	p.Workload.ReleaseAgainProb = choice.ProbOne / 2
	if pick(d, "scenario.grants-in-one-instant", false, true) {
		d.grid(p)
	}
}

// violating returns a scenario in which the service violates one assumption and is right otherwise. The network has few
// faults, so that they do not hide the effects.
func violating(f cluster.AssumptionFault) func(*drawer, *cluster.Params) {
	return func(d *drawer, p *cluster.Params) {
		p.Callers = pick(d, "scenario.violating-callers", 3, 5)
		p.Ops = 4
		p.Keys = p.Keys[:1]
		p.Server.AssumptionFault = f
		p.Server.ViolateProb = choice.ProbOne / 2
		p.Server.QueueLost = false
		p.Server.QueueDies = p.Server.QueueDies && f != cluster.DenialByOldLeader
		p.Workload.ForgetProb = d.odds("scenario.forget")
		p.Workload.CancelProb = d.odds("scenario.cancel")
		p.Workload.Hold = window(0, 500*time.Millisecond)
		p.Net.Faults[network.FaultWriteError] = choice.ProbOne / 64
		p.Net.Faults[network.FaultSplit] = choice.ProbOne / 8
		p.Net.Faults[network.FaultReset] = choice.ProbOne / 128
		p.Nemesis.Budget = 20
		p.Nemesis.Every = window(10*time.Millisecond, 400*time.Millisecond)
		p.Server.Election = window(time.Millisecond, 50*time.Millisecond)
		p.Nemesis.StepDownProb = choice.ProbOne / 2
		p.Nemesis.ResetProb = choice.ProbOne / 16
		if f == cluster.UnfinishedExecuted {
			p.Nemesis.ResetProb = choice.ProbOne / 4
			p.Net.Faults[network.FaultWriteError] = choice.ProbOne / 8
		}
	}
}
