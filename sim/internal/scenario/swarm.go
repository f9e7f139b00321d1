package scenario

import (
	"time"

	"ticketing/network"
	"ticketing/sim/choice"
	"ticketing/sim/clock"
	"ticketing/sim/internal/cluster"
	"ticketing/sim/server"
)

// base draws what every scenario has: a small service without faults and callers who behave.
func base(d *drawer) cluster.Params {
	p := cluster.Params{
		Nodes:       pick(d, "scenario.nodes", 3, 1, 2, 3),
		Clients:     pick(d, "scenario.clients", 1, 2, 3),
		Callers:     pick(d, "scenario.callers", 1, 2, 3, 5),
		Ops:         pick(d, "scenario.ops", 2, 4, 6),
		Keys:        keyNames[:pick(d, "scenario.keys", 1, 2, 4)],
		TimerLag:    pick[clock.Time](d, "scenario.timer-lag", 0, 0, 2*clock.Millisecond, 40*clock.Millisecond),
		DriftPPM:    pick[int64](d, "scenario.drift", 0, 100, 20_000),
		ClientPPM:   pick[int64](d, "scenario.client-drift", 0, 200, 100_000),
		HealAt:      pick(d, "scenario.heal-at", 4*clock.Second, 12*clock.Second),
		QuiescentBy: 10 * 60 * clock.Second, // the longest of 500,000 worlds took 83 seconds
		StepsMax:    200_000,
	}
	p.Net = network.Options{
		Conns:    4, // more than the clients can have: for ends that linger
		Cuts:     8,
		DelayMax: pick(d, "scenario.delay", 2*clock.Millisecond, 20*clock.Millisecond, 200*clock.Millisecond),
	}
	p.Core.Jitter = pick[uint64](d, "scenario.jitter", 0, 0x5eed)
	p.Core.MaxAcquires = pick(d, "scenario.max-acquires", 16, 16, 4)
	p.Core.MaxReleases = pick(d, "scenario.max-releases", 16, 16, 4)
	p.Core.MaxLane = 4
	p.Core.MaxHeld = pick(d, "scenario.max-held", 16, 16, 2)
	p.Core.MaxClosing = pick(d, "scenario.max-closing", 3, 1)
	p.Core.MaxWrite = 2048
	p.Core.Grace = pick(d, "scenario.grace", 500*time.Millisecond, 100*time.Millisecond, 2*time.Second)
	p.Core.Probe = pick(d, "scenario.probe", 250*time.Millisecond, 20*time.Millisecond)
	p.Core.DialTimeout = 3 * time.Second
	p.Core.WriteStall = 2 * time.Second
	p.Core.CloseGrace = time.Second
	p.Core.LaneSlack = time.Second
	p.Core.DialSpacing = 5 * time.Millisecond
	p.Workload = cluster.WorkloadParams{
		Think:    window(0, 300*time.Millisecond),
		Hold:     window(0, pick(d, "scenario.hold", 50*time.Millisecond, 500*time.Millisecond, 4*time.Second)),
		WaitsMax: pick[uint32](d, "scenario.wait", 2000, 400, 8000),
		LeaseMin: 64,
		LeaseMax: pick[uint32](d, "scenario.lease", 4000, 800),
		JoinsMax: 1,

		DeadlineQuarters: 2,
		CancelIn:         window(0, pick(d, "scenario.cancel-in", 100*time.Millisecond, 2*time.Second)),
	}
	p.Server = cluster.ServerParams{
		Election: window(time.Millisecond, 400*time.Millisecond),
		Work:     window(0, pick(d, "scenario.work", time.Millisecond, 10*time.Millisecond)),
		Options: server.Options{
			ProposalsMax: 16, QueueMax: 16, LeaseCap: 1 << 30,
			QueueDies:     pick(d, "scenario.queue-dies", true, false),
			QueueLost:     pick(d, "scenario.queue-lost", true, false),
			LeaseRestarts: pick(d, "scenario.lease-restarts", true, false),
		},
		TimerLag: pick[clock.Time](d, "scenario.service-lag", 0, clock.Millisecond),
	}
	p.Nemesis = cluster.NemesisParams{
		Every:   window(10*time.Millisecond, time.Second),
		Restart: window(10*time.Millisecond, 2*time.Second),
		Pause:   window(10*time.Millisecond, pick(d, "scenario.pause-length", time.Second, 6*time.Second)),
	}
	p.Server.TokenGapMax = pick(d, "scenario.token-gap", 0, 3)
	return p
}

func swarm(d *drawer, p *cluster.Params) {
	d.network(p)
	d.callers(p)
	d.service(p)
	d.extremes(p)
	n, b := &p.Nemesis, &p.Server.Byzantine
	n.Budget = pick(d, "scenario.nemesis", 0, 2, 6, 12)
	n.StepDownProb = 3 * d.odds("scenario.step-down")
	n.CrashProb = d.odds("scenario.crash")
	n.ResetProb = 2 * d.odds("scenario.reset")
	n.PartitionProb = d.odds("scenario.block")
	n.NoticeProb = d.odds("scenario.wrong-notice")
	n.PauseNodeProb = d.odds("scenario.pause-node")
	n.PauseClientProb = d.odds("scenario.pause-client")
	n.ClockJumpProb = d.odds("scenario.clock-jump")
	n.RestartClientProb = d.odds("scenario.restart-client") / 2
	b.Probability = pick[uint16](d, "scenario.byzantine", 0, 0, 0, 0, 0, 0, choice.ProbOne/64, choice.ProbOne/8)
	b.NearMisses = pick(d, "scenario.near-misses", false, true)
	if b.Probability > 0 {
		n.UnsolicitedProb = d.odds("scenario.unsolicited")
		b.ReleaseReplyProb = d.odds("scenario.release-reply")
		b.AfterHelloProb = d.odds("scenario.after-hello")
	}
	d.late(p)
	if d.rarely("scenario.refusing", 100) {
		d.refusing(p)
	}
}

// networkLabels are the names of the network's faults as labels of the stream Scenario.
var networkLabels = func() (names [network.NumFaults]string) {
	for f := range names {
		names[f] = choice.ScenarioPrefix + network.Fault(f).String()
	}
	return names
}()

func (d *drawer) network(p *cluster.Params) {
	for f := range p.Net.Faults {
		p.Net.Faults[f] = d.odds(networkLabels[f])
	}
	// Each of these ends a connection or a request. With high odds a world would make no progress.
	for _, f := range [...]network.Fault{network.FaultRefuse, network.FaultDialHole, network.FaultStall,
		network.FaultStallWrote, network.FaultShortWrite, network.FaultWriteError, network.FaultZeroWindow,
		network.FaultReset, network.FaultBlackHole, network.FaultHalfOpen} {
		p.Net.Faults[f] /= 4
	}
	p.Net.Faults[network.FaultTrickle] /= 16
}

func (d *drawer) callers(p *cluster.Params) {
	c := &p.Workload
	c.CancelProb = d.odds("scenario.cancel")
	c.CancelReleaseProb = d.odds("scenario.cancel-release")
	c.DeadlineProb = d.odds("scenario.deadline")
	c.DeadlineQuarters = pick(d, "scenario.deadline-at", 2, 2, 0, 5, -4, 1<<12)
	c.ForgetProb = d.odds("scenario.forget")
	c.JoinProb = d.odds("scenario.join")
	c.ReleaseAgainProb = d.odds("scenario.release-again")
	c.CloseProb = d.odds("scenario.close") / 16
	c.LateCancelProb = d.odds("scenario.late-cancel")
	c.CloseAgainProb = d.odds("scenario.close-again")
	p.Nemesis.CloseClientProb = d.odds("scenario.close-client") / 4
}

func (d *drawer) service(p *cluster.Params) {
	s := &p.Server
	s.ProposalsMax = pick(d, "scenario.proposals", 16, 16, 2)
	s.QueueMax = pick(d, "scenario.queue", 16, 16, 1)
	s.LeaseCap = pick[uint32](d, "scenario.lease-cap", 1<<30, 1<<30, 1<<30, 500, 500, 1)
	s.DropReplyProb = d.odds("scenario.drop-reply") / 4
	s.RefuseCredentialProb = d.odds("scenario.refuse-credential") / 4
	s.ExpireCredentialProb = d.odds("scenario.expire-credential") / 8
	s.CloseOnAcceptProb = d.odds("scenario.close-on-accept") / 2
	s.IgnoreInputProb = d.odds("scenario.ignore-input") / 4
	s.HideLeaderProb = d.odds("scenario.hide-leader")
	s.NoticeProb = d.odds("scenario.notice")
	s.StaleProb = d.odds("scenario.stale-leader")
}
