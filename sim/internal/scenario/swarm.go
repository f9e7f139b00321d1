package scenario

import (
	"time"

	"ticketing/model/fault"
	"ticketing/network"
	"ticketing/sim/choice"
	"ticketing/sim/internal/cluster"
	"ticketing/sim/server"
)

// base draws the starting point of every scenario: a small cluster with no faults and a well-behaved workload.
func base(p *builder) {
	p.Params = cluster.Params{
		Nodes:       oneOf(p, "scenario.nodes", 3, 1, 2),
		Clients:     oneOf(p, "scenario.clients", 1, 1, 1, 2, 2, 3),
		Callers:     oneOf(p, "scenario.callers", 1, 3, 4, 7),
		Ops:         oneOf(p, "scenario.ops", 2, 4, 6),
		Keys:        keyNames[:oneOf(p, "scenario.keys", 1, 2, 4)],
		TimerLag:    oneOf(p, "scenario.timer-lag", 0, 0, 2*ms, 40*ms),
		DriftPPM:    oneOf[int64](p, "scenario.drift", 0, 100, 20_000),
		ClientPPM:   oneOf[int64](p, "scenario.client-drift", 0, 200, 100_000),
		HealAt:      oneOf(p, "scenario.heal-at", 4*time.Second, 12*time.Second),
		QuiescentBy: usualQuiescentBy,
		StepsMax:    200_000,
	}
	p.Net = network.Options{
		Conns:    4, // spares for lingering connections; fit adds those that the clients need
		Cuts:     8,
		DelayMax: oneOf(p, "scenario.delay", 2*ms, 20*ms, 200*ms),
	}

	p.Core.Jitter = oneOf[uint64](p, "scenario.jitter", 0, 0x5eed)
	p.Core.MaxAcquires = oneOf(p, "scenario.max-acquires", 16, 16, 4)
	p.Core.MaxReleases = oneOf(p, "scenario.max-releases", 16, 16, 4)
	p.Core.MaxLane = 4
	p.Core.MaxHeld = oneOf(p, "scenario.max-held", 16, 16, 2)
	p.Core.MaxClosing = oneOf(p, "scenario.max-closing", 3, 1)
	p.Core.MaxWrite = 2048
	p.Core.Grace = oneOf(p, "scenario.grace", 500*ms, 100*ms, 2*time.Second)
	p.Core.ConnectTimeout = oneOf(p, "scenario.connect-timeout", 3*time.Second, 1500*ms, 300*ms)
	p.Core.DialTimeout = 2 * time.Second
	p.Core.WriteStall = oneOf(p, "scenario.write-stall", 2*time.Second, 500*ms)
	p.Core.CloseGrace = time.Second
	p.Core.LaneTimeout = 3 * time.Second
	p.Core.DialSpacing = 5 * ms

	// Most of these waits and leases are not whole seconds, so the client must round them.
	p.Workload = cluster.WorkloadParams{
		Think:    window(0, 300*ms),
		Hold:     oneOf(p, "scenario.hold", window(0, 50*ms), window(0, 4*time.Second), window(900*ms, 1500*ms)),
		WaitsMax: oneOf[uint32](p, "scenario.wait", 2000, 400, 1001, 8400),
		LeaseMin: 64,
		LeaseMax: oneOf[uint32](p, "scenario.lease", 4000, 800),
		JoinsMax: 1,

		DeadlineQuarters: 2,
		CancelIn:         window(0, oneOf(p, "scenario.cancel-in", 100*ms, 2*time.Second)),
	}
	p.Server = cluster.ServerParams{
		Election:       window(ms, 400*ms),
		ChallengeDelay: window(ms, 3*time.Second), // on both sides of the dial timeout
		Work:           window(0, oneOf(p, "scenario.work", ms, 10*ms)),
		Options: server.Options{
			ProposalsMax: 16, QueueMax: 16,
			Regrant:       oneOf(p, "scenario.regrant", false, true),
			QueueDies:     oneOf(p, "scenario.queue-dies", true, false),
			QueueLost:     oneOf(p, "scenario.queue-lost", true, false),
			LeaseRestarts: oneOf(p, "scenario.lease-restarts", true, false),
		},
		TimerLag: oneOf(p, "scenario.server-lag", 0, ms),
	}
	p.Nemesis = cluster.NemesisParams{
		// The longer minimum keeps the nemesis from spending its budget on the first handshake.
		Every:   window(oneOf(p, "scenario.nemesis-gap", 10*ms, 2*p.Net.DelayMax), time.Second),
		Restart: window(10*ms, 2*time.Second),
		Pause:   window(10*ms, oneOf(p, "scenario.pause-length", time.Second, 6*time.Second)),
	}
	p.Server.TokenGapMax = oneOf(p, "scenario.token-gap", 0, 3)
}

// swarm enables a random subset of all faults.
func swarm(p *builder) {
	networkFaults(p)
	workloadFaults(p)
	serverFaults(p)
	handshakeFaults(p)
	boundaryValues(p)

	n := &p.Nemesis
	b := &p.Server.Byzantine
	n.Budget = oneOf(p, "scenario.nemesis", 0, 2, 6, 12)
	n.StepDownProb = 3 * p.probability("scenario.step-down")
	n.CrashProb = p.probability("scenario.crash")
	n.ResetProb = 2 * p.probability("scenario.reset")
	n.PartitionProb = p.probability("scenario.partition")
	n.NoticeProb = 2 * p.probability("scenario.wrong-notice")
	n.PauseNodeProb = p.probability("scenario.pause-node")
	n.PauseClientProb = p.probability("scenario.pause-client")
	n.ClockJumpProb = p.probability("scenario.clock-jump")
	n.RestartClientProb = p.probability("scenario.restart-client") / 2

	b.Probability = oneOf[uint16](p, "scenario.byzantine", 0, 0, 0, 0, 0, 0, choice.ProbOne/64, choice.ProbOne/8)
	b.NearMisses = oneOf(p, "scenario.near-misses", false, true)
	if b.Probability > 0 {
		n.UnsolicitedProb = p.probability("scenario.unsolicited")
		b.ReleaseReplyProb = p.probability("scenario.release-reply")
		b.AfterDigestProb = p.probability("scenario.after-digest")
		b.FalseLeaderProb = p.probability("scenario.false-leader")
	}

	timingFaults(p)
	if p.rarely("scenario.refusing", 100) {
		longOutage(p)
	}
}

// networkLabels holds the name of the draw that sets the probability of each network fault.
var networkLabels = func() (names [fault.NumNetwork]string) {
	for f := range names {
		names[f] = choice.ScenarioPrefix + fault.Fault(f).String()
	}
	return names
}()

func networkFaults(p *builder) {
	for f := range p.Net.Faults {
		p.Net.Faults[f] = p.probability(networkLabels[f])
	}

	// These faults end a connection or a request. At a high probability the run would make no progress.
	for _, f := range [...]fault.Fault{fault.Refuse, fault.DialHole, fault.Stall,
		fault.StallWrote, fault.ShortWrite, fault.WriteError, fault.ZeroWindow,
		fault.Reset, fault.BlackHole, fault.HalfOpen} {
		p.Net.Faults[f] /= 4
	}
	p.Net.Faults[fault.Trickle] /= 16
}

func workloadFaults(p *builder) {
	w := &p.Workload
	w.CancelProb = p.probability("scenario.cancel")
	w.CancelReleaseProb = p.probability("scenario.cancel-release")
	w.DeadlineProb = p.probability("scenario.deadline")
	w.DeadlineQuarters = oneOf(p, "scenario.deadline-at", 2, 2, 0, 5, -4, 1<<12)
	w.ForgetProb = p.probability("scenario.forget")
	w.JoinProb = p.probability("scenario.join")
	w.ReleaseAgainProb = p.probability("scenario.release-again")
	w.CloseProb = p.probability("scenario.close") / 16
	w.LateCancelProb = p.probability("scenario.late-cancel")
	w.CloseAgainProb = p.probability("scenario.close-again")
	p.Nemesis.CloseClientProb = p.probability("scenario.close-client") / 4
}

func serverFaults(p *builder) {
	s := &p.Server
	s.ProposalsMax = oneOf(p, "scenario.proposals", 16, 16, 2)
	s.QueueMax = oneOf(p, "scenario.queue", 16, 16, 1)
	s.DropReplyProb = p.probability("scenario.drop-reply") / 4
	s.ExpireSecretProb = p.probability("scenario.expire-secret") / 8
	s.CloseOnAcceptProb = p.probability("scenario.close-on-accept") / 2
	s.IgnoreInputProb = p.probability("scenario.ignore-input") / 4
	s.HideLeaderProb = p.probability("scenario.hide-leader")
	s.NoticeProb = p.probability("scenario.notice")
	s.StaleProb = p.probability("scenario.stale-leader")
	s.KeepAliveProb = p.probability("scenario.keep-alive")
}

func handshakeFaults(p *builder) {
	s := &p.Server
	s.LateChallengeProb = p.probability("scenario.late-challenge") / 2
	s.NoChallengeProb = p.probability("scenario.no-challenge") / 8
	s.BadChallengeProb = p.probability("scenario.bad-challenge") / 4
	s.OddNonceProb = p.probability("scenario.odd-nonce")
	s.RefuseSecretProb = p.probability("scenario.refuse-secret") / 4
	p.WrongSecret = p.rarely("scenario.wrong-secret", 50)
	if p.rarely("scenario.silent-node", 25) {
		s.SilentNodes = 1
	}
}
