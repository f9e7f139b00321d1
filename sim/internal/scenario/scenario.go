// Package scenario defines the distributions from which the parameters of a simulation are drawn.
//
// Most scenarios build on swarm testing (Groce et al., ISSTA 2012): each run enables its own random subset of the
// faults, so that no fault masks another in every run.
//
// Replay files store each draw by name and by index of the option. Renaming a draw or changing its options changes what
// those files mean.
package scenario

import (
	"cmp"
	"time"

	"ticketing/client/demux"
	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/network"
	"ticketing/sim/adapter"
	"ticketing/sim/choice"
	"ticketing/sim/internal/cluster"
	"ticketing/sim/spec"
)

// A Scenario is a named distribution of simulation parameters.
type Scenario struct {
	Name   string
	About  string // one line for users
	Breaks string // the assumption that the server violates on purpose, such as "a-token"; usually empty
	Large  bool   // a scope with so many states that it is checked only on request
	share  uint64 // how many of 64 seeds of the mix select it
	draw   func(*builder)
}

// All lists the scenarios for random simulation.
var All = [...]Scenario{
	{Name: "swarm", share: 23, draw: swarm,
		About: "Every network, server and workload fault, each enabled at random."},
	{Name: "calm", share: 1, draw: calm,
		About: "No faults: contention, queues and lease expiry."},
	{Name: "first-call", share: 1, draw: firstCall,
		About: "The first call, with default options, must find the leader among followers and silent nodes."},
	{Name: "leader-storm", share: 4, draw: leaderStorm,
		About: "Frequent leader changes and node crashes."},
	{Name: "lease-edge", share: 4, draw: leaseEdge,
		About: "Leases, waits and holds that end at the same instants."},
	{Name: "capacity", share: 6, draw: capacity,
		About: "Full client tables and server queues."},
	{Name: "cancel-storm", share: 4, draw: cancelStorm,
		About: "Callers that cancel at every stage, and close their client."},
	{Name: "clocks", share: 3, draw: clocks,
		About: "Clocks that drift and jump; clients and leaders that pause for longer than a lease."},
	{Name: "half-open", share: 4, draw: halfOpen,
		About: "Peers that go silent: stalls, black holes, zero windows."},
	{Name: "byzantine", share: 4, draw: byzantine,
		About: "A server that sends forged replies and malformed frames."},

	// In these scenarios the server breaks an assumption. A few seeds suffice to show that the checks detect it.
	{Name: "token-from-backup", share: 1, Breaks: "a-token", draw: violating(cluster.TokenFromBackup),
		About: "A new leader restores its fencing token counter from a stale backup."},
	{Name: "lease-ends-early", share: 1, Breaks: "a-lease", draw: violating(cluster.LeaseEndsEarly),
		About: "The leader's clock jumps ahead."},
	{Name: "lease-never-ends", share: 1, Breaks: "a-lease", draw: violating(cluster.LeaseNeverEnds),
		About: "Leases that never end."},
	{Name: "grant-by-old-leader", share: 1, Breaks: "a-lease", draw: violating(cluster.GrantByOldLeader),
		About: "An old leader still grants locks."},
	{Name: "grants-lost", share: 1, Breaks: "a-lease", draw: violating(cluster.GrantsLost),
		About: "A new leader loses committed grants."},
	{Name: "grant-after-denial", share: 1, Breaks: "a-final", draw: violating(cluster.GrantAfterDenial),
		About: "An acquire is granted after a timed-out or busy reply."},
	{Name: "denial-too-early", share: 1, Breaks: "a-final", draw: violating(cluster.DenialTooEarly),
		About: "An acquire times out before its wait is over."},
	{Name: "held-grant-not-found", share: 1, Breaks: "a-final", draw: violating(cluster.HeldGrantNotFound),
		About: "A release of a held grant gets a not-found reply."},
	{Name: "denial-by-old-leader", share: 1, Breaks: "a-final", draw: violating(cluster.DenialByOldLeader),
		About: "An old leader times out a queued acquire."},
	{Name: "unfinished-line", share: 1, Breaks: "a-line", draw: violating(cluster.UnfinishedExecuted),
		About: "A truncated request is executed."},
}

// Find returns the entry of All or Scopes with the given name, and whether there is one.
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

// usualHealAt is the time by which faults stop in most runs.
const usualHealAt = 12 * time.Second

// usualQuiescentBy is the liveness deadline of most runs. The longest of 500,000 runs of the core took 83 seconds.
const usualQuiescentBy = 10 * time.Minute

// Draw draws the parameters of one simulation of the clients of a, from the Scenario stream of src.
func (s *Scenario) Draw(src choice.Source, a *adapter.Adapter) cluster.Params {
	return s.DrawWith(src, a, spec.Spec{})
}

// DrawWith is like Draw, but keeps the sizes and rates that are given, which must be valid.
func (s *Scenario) DrawWith(src choice.Source, a *adapter.Adapter, given spec.Spec) cluster.Params {
	p := &builder{src: src, given: given}
	base(p)
	s.draw(p)
	overrideFaults(p)
	overrideSizes(p)
	overrideBounds(p)

	// A partitioned client dials once per back-off, so limit the fault phase to about 60 dials.
	limit := cmp.Or(p.Core.Backoff.Lost.Cap, 2*time.Second)
	p.HealAt = min(p.HealAt, max(usualHealAt, 60*limit))
	// A dial with its handshake takes up to five messages and a commit, and the client's clock may run fast.
	if p.Core.DialTimeout != 0 {
		p.Core.DialTimeout = max(p.Core.DialTimeout, 8*p.Net.DelayMax+2*p.Server.Work.Max)
	}

	// A wrong secret outlasts the fault phase. With long waits or short back-offs, it would cause thousands of dials.
	p.WrongSecret = p.WrongSecret && p.QuiescentBy < quiescentByMax
	if p.WrongSecret {
		p.Core.Backoff.Auth = demux.Backoff{}
	}
	p.Server.SilentNodes = min(p.Server.SilentNodes, (p.Nodes-1)/2)

	p.Scenario = s.Name
	fit(p, a)
	return p.Params
}

func calm(p *builder) {
	p.DriftPPM = 0
	p.ClientPPM = 0
}

func firstCall(p *builder) {
	calm(p)
	p.FirstCall = true
	p.Core = demux.Options{Jitter: p.Core.Jitter}
	p.Clients = 1
	p.Callers = 1
	p.Ops = 1
	p.Nodes = oneOf(p, "scenario.first-call-nodes", 3, 5, 5, 2)
	p.Server.SilentNodes = oneOf(p, "scenario.silent-nodes", 0, 1, 2)
	p.Net.Conns = 8
}

func leaderStorm(p *builder) {
	swarm(p)
	p.Nodes = oneOf(p, "scenario.storm-nodes", 3, 2, 5)
	p.Nemesis.Budget = 30
	p.Nemesis.Every = window(ms, oneOf(p, "scenario.every", 300*ms, 50*ms))
	p.Nemesis.StepDownProb = choice.ProbOne / 2
	p.Nemesis.CrashProb = choice.ProbOne / 8
	p.Server.StaleProb = choice.ProbOne / 4
	p.Server.NoticeProb = choice.ProbOne / 4
}

func leaseEdge(p *builder) {
	swarm(p)
	// Durations are multiples of one lease and timers are exact, so many events coincide.
	lease := oneOf[uint32](p, "scenario.edge", 1000, 1000, 2000)
	edge := time.Duration(lease) * ms
	p.Workload.LeaseMin, p.Workload.LeaseMax = lease, lease
	p.Workload.WaitsMax = oneOf[uint32](p, "scenario.edge-waits", 2, 1, 4) * lease
	p.Workload.Hold = oneOf(p, "scenario.edge-hold", window(edge, edge),
		window(edge-ms, edge+ms), window(0, 2*edge))
	p.Workload.ForgetProb = choice.ProbOne / 4
	p.TimerLag = 0
	p.Server.TimerLag = 0
}

func capacity(p *builder) {
	swarm(p)
	p.Callers = oneOf(p, "scenario.crowd", 8, 12, 16)
	p.Clients = 1
	p.Workload.Think = window(0, 5*ms)
	p.Core.MaxAcquires = oneOf(p, "scenario.few-acquires", 2, 4, 16)
	p.Core.MaxReleases = oneOf(p, "scenario.few-releases", 1, 2, 16)

	if oneOf(p, "scenario.every-key", false, true) {
		// Use many keys, so that the holders' releases can fill a write.
		all := oneOf(p, "scenario.keys-of-all", 8, keysMax)
		p.Keys = keyNames[:all]
		// This holds three of the longest releases and a short acquire, but no fourth release.
		p.Core.MaxWrite = oneOf(p, "scenario.few-bytes", p.Core.MaxWrite, 4*releaseSizeMax-1)
		if p.Names == cluster.LongNames {
			p.Keys = oneOf(p, "scenario.keys-of-mixed", longKeys[:all], mixedKeys[:all])
		}
	}

	p.Server.ProposalsMax = oneOf(p, "scenario.few-proposals", 1, 2, 16)
	p.Server.QueueMax = oneOf(p, "scenario.few-waiters", 1, 2)
	switch {
	case p.rarely("scenario.crowd-of-callers", 256):
		crowd(p)
	case p.rarely("scenario.releases-at-once", 8):
		releasesAtOnce(p)
	}
}

// releasesAtOnce gives all callers the same hold time and slows down writes. More releases then queue up than fit in
// one write, with shorter acquires behind them.
func releasesAtOnce(p *builder) {
	p.Callers = 16
	p.Names = nil
	p.Keys = oneShortKey[:]
	p.Workload.Hold = window(200*ms, 200*ms)
	p.Workload.CancelIn = p.Workload.Think
	p.Core.MaxAcquires = 16
	p.Core.MaxReleases = 16
	p.Core.MaxHeld = 16
	p.Core.MaxWrite = 6*releaseSizeMax - 1
	p.Core.Grace = 2 * time.Second
	p.Server.ProposalsMax = 16
	p.Net.Faults[fault.StallWrote] = choice.ProbOne / 8
}

func cancelStorm(p *builder) {
	swarm(p)
	w := &p.Workload
	w.CancelProb = choice.ProbOne / 2
	w.CancelReleaseProb = choice.ProbOne / 2
	w.JoinProb = choice.ProbOne / 2
	w.JoinsMax = oneOf(p, "scenario.joins", 1, trace.JoinsMax)
	w.ReleaseAgainProb = choice.ProbOne / 4
	w.CloseProb = choice.ProbOne / 32
	w.CancelIn = window(0, oneOf(p, "scenario.storm-in", 10*ms, 100*ms, time.Second))
}

func clocks(p *builder) {
	swarm(p)
	p.Nemesis.Budget = 20
	p.Nemesis.Every = window(ms, 400*ms)
	p.Nemesis.ClockJumpProb = choice.ProbOne / 2
	p.Nemesis.PauseClientProb = choice.ProbOne / 4
	p.Nemesis.PauseNodeProb = choice.ProbOne / 4
	p.Nemesis.StepDownProb = choice.ProbOne / 16
	p.ClientPPM = oneOf[int64](p, "scenario.clock-rate", 100_000, 400_000)
	p.DriftPPM = 20_000
}

func halfOpen(p *builder) {
	swarm(p)
	for _, f := range [...]fault.Fault{fault.DialHole, fault.Stall, fault.StallWrote,
		fault.ZeroWindow,
		fault.BlackHole, fault.HalfOpen, fault.SilentCrash, fault.LeftOver} {
		p.Net.Faults[f] = choice.ProbOne / 16
	}
	// A notice makes the client repeat its leader check, which may go unanswered too.
	p.Nemesis.NoticeProb = choice.ProbOne / 2
	// Send orphan grants, so that the release lane also faces a silent peer.
	p.Server.Byzantine.AfterDigestProb = oneOf[uint16](p, "scenario.half-open-after-digest", 0, 0, choice.ProbOne/4)
	if p.rarely("scenario.close-with-orphans", 6) {
		lateGrants(p)
		p.Callers = 8
		p.Net.Faults = network.Faults{fault.StallWrote: choice.ProbOne / 4}
		p.Workload.CloseProb = choice.ProbOne / 16
		p.Workload.Think = window(p.Net.DelayMax, 4*p.Net.DelayMax)
	}
}

func byzantine(p *builder) {
	swarm(p)
	p.Server.Byzantine.Probability = oneOf[uint16](p, "scenario.byzantine-replies", choice.ProbOne/16, choice.ProbOne/4)
	p.Server.Byzantine.AfterDigestProb = oneOf[uint16](p, "scenario.byzantine-after-digest", 0, choice.ProbOne/8,
		choice.ProbOne/2, choice.ProbOne)
	p.Nemesis.UnsolicitedProb = choice.ProbOne / 2
	p.Server.Byzantine.ReleaseReplyProb = oneOf[uint16](p, "scenario.byzantine-release-reply", 0, choice.ProbOne/8)
	p.Nemesis.CloseClientProb = choice.ProbOne / 16

	if oneOf(p, "scenario.flood", false, false, false, true) {
		// More orphans than one write can take.
		p.Names = cluster.LongNames
		p.Keys = oneOf(p, "scenario.flood-keys", longKeys[:len(p.Keys)], mixedKeys[:len(p.Keys)])
		p.Core.MaxLane = oneOf(p, "scenario.flooded-lane", 12, 12, 64)
		p.Core.Backoff = shortBackoffs
		// Seven releases fill a write exactly.
		p.Core.MaxWrite = oneOf(p, "scenario.max-write", p.Core.MaxWrite, 7*releaseSizeMax)
		p.Server.Byzantine.AfterDigestProb = choice.ProbOne
		p.Nemesis.CloseClientProb = choice.ProbOne / 64
		p.Core.MaxClosing = 16
		p.Net.Faults[fault.StallWrote] = choice.ProbOne / 4
		// With a short timeout, some orphans expire while others wait for room.
		p.Core.LaneTimeout = oneOf(p, "scenario.flood-timeout", p.Core.LaneTimeout, 500*ms)
	}

	p.Nemesis.Budget = 12
	if p.rarely("scenario.slow-byzantine", 8) {
		longDurations(p) // keeps orphans in the lane for long
	}
	if p.rarely("scenario.grants-again", 4) {
		duplicateGrants(p)
	}
}

// duplicateGrants makes the server repeat grants to a single client, and give some to two callers.
func duplicateGrants(p *builder) {
	p.Clients = 1
	p.Callers = 5
	p.Ops = 12

	b := &p.Server.Byzantine
	n := &p.Nemesis
	b.Probability = choice.ProbOne / 4
	b.GrantsOnly = true
	b.AfterDigestProb = 0
	b.OwnGrantProb = choice.ProbOne
	n.UnsolicitedProb = choice.ProbOne
	n.Budget = 24
	n.Every = window(125*ms, 500*ms)
	p.Workload.ForgetProb = choice.ProbOne / 4
	p.Workload.ReleaseAgainProb = choice.ProbOne / 2
	if oneOf(p, "scenario.grants-in-one-instant", false, true) {
		alignedTimes(p)
	}
}

// violating returns a scenario whose server violates one assumption and is otherwise correct. Network faults are rare,
// so that they do not mask the violation.
func violating(f cluster.AssumptionFault) func(*builder) {
	return func(p *builder) {
		p.Callers = oneOf(p, "scenario.violating-callers", 3, 5)
		p.Ops = 4
		p.Keys = p.Keys[:1]
		p.Server.AssumptionFault = f
		p.Server.ViolateProb = choice.ProbOne / 2
		p.Server.QueueLost = false
		p.Server.QueueDies = p.Server.QueueDies && f != cluster.DenialByOldLeader
		p.Workload.ForgetProb = p.probability("scenario.forget")
		p.Workload.CancelProb = p.probability("scenario.cancel")
		p.Workload.Hold = window(500*ms, 1500*ms)

		p.Net.Faults[fault.WriteError] = choice.ProbOne / 64
		p.Net.Faults[fault.Split] = choice.ProbOne / 8
		p.Net.Faults[fault.Reset] = choice.ProbOne / 128
		p.Nemesis.Budget = 12
		p.Nemesis.Every = window(100*ms, time.Second)
		p.Server.Election = window(ms, 50*ms)
		p.Nemesis.StepDownProb = choice.ProbOne / 2
		p.Nemesis.ResetProb = choice.ProbOne / 16

		switch f {
		case cluster.UnfinishedExecuted:
			p.Nemesis.Budget = 2
			p.Net.Cuts = 2 // after the first byte or before the last
			p.Net.Faults[fault.ShortWrite] = choice.ProbOne / 4
		case cluster.GrantAfterDenial, cluster.LeaseNeverEnds, cluster.HeldGrantNotFound:
			p.Nemesis.Budget = 2 // these need no leader change
		case cluster.GrantByOldLeader:
			// The next request to the old leader must be an acquire: a release or leader check makes it step down.
			p.Workload.ForgetProb = choice.ProbOne
			p.Workload.Think = window(100*ms, 500*ms)
			p.Server.QueueMax = 1
			p.Server.Election = window(200*ms, 400*ms)
			p.Server.ViolateProb = choice.ProbOne
		case cluster.DenialByOldLeader:
			p.Nodes = 2
		}
	}
}
