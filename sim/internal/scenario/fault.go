package scenario

import (
	"ticketing/network"
	"ticketing/sim/choice"
	"ticketing/sim/internal/cluster"
)

// A Fault is a kind of fault whose rate users can set.
type Fault struct {
	Name  string // as in the summary of a sweep
	About string // the event of which the rate is the probability

	// ways returns the probabilities that inject the fault. A run gives the rate to one of them, and zero to the rest.
	ways func(*builder) []*uint16
	on   func(*builder) // creates opportunities for the fault; may be nil
	off  func(*builder) // removes further causes of the fault; may be nil
}

const leaderChangeFault = "leader-change"

// Faults lists the faults in the order of the summary.
var Faults = [...]Fault{
	{
		Name:  "reordered-reply",
		About: "Per commit with several requests pending: a later request overtakes the oldest.",
		ways:  func(p *builder) []*uint16 { return []*uint16{&p.Server.ReorderProb} },
		on:    overlapRequests,
	},
	{
		Name:  "drop",
		About: "Per message: it is lost in a black hole, in a reset, or in a node that closes instead of replying.",
		ways: func(p *builder) []*uint16 {
			return append(p.netFaults(network.FaultBlackHole, network.FaultReset), &p.Server.DropReplyProb)
		},
	},
	{
		Name:  leaderChangeFault,
		About: "Per turn: the leader is deposed, and any node may win the election. Needs 2 nodes.",
		ways:  func(p *builder) []*uint16 { return []*uint16{&p.Nemesis.StepDownProb} },
		on: func(p *builder) {
			p.Nodes = max(p.Nodes, 2)
			ensureTurns(p)
		},
	},
	{
		Name:  "lease-expiry",
		About: "Per grant: the holder never releases it.",
		ways:  func(p *builder) []*uint16 { return []*uint16{&p.Workload.ForgetProb} },
		off:   shortHolds,
	},
	{
		Name:  "partition",
		About: "Per turn: a one-way partition between a client and a node starts, or the current one ends.",
		ways:  func(p *builder) []*uint16 { return []*uint16{&p.Nemesis.PartitionProb} },
		on:    ensureTurns,
	},
	{
		Name:  "lost-connection",
		About: "Per turn: an open connection is reset.",
		ways:  func(p *builder) []*uint16 { return []*uint16{&p.Nemesis.ResetProb} },
		on:    ensureTurns,
		off:   func(p *builder) { p.Net.Faults[network.FaultHalfOpen], p.Server.CloseOnAcceptProb = 0, 0 },
	},
	{
		Name:  "failed-write",
		About: "Per write of a client: it fails after any number of bytes.",
		ways:  func(p *builder) []*uint16 { return p.netFaults(network.FaultWriteError) },
		off:   func(p *builder) { p.Net.Faults[network.FaultShortWrite] = 0 },
	},
	{
		Name:  "stall",
		About: "Per write: it arrives late, returns late, or blocks partway.",
		ways: func(p *builder) []*uint16 {
			return p.netFaults(network.FaultStall, network.FaultStallWrote, network.FaultZeroWindow)
		},
	},
	{
		Name:  "crash",
		About: "Per turn: a node or a client crashes and restarts.",
		ways:  func(p *builder) []*uint16 { return []*uint16{&p.Nemesis.CrashProb, &p.Nemesis.RestartClientProb} },
		on:    ensureTurns,
	},
	{
		Name:  "pause",
		About: "Per turn: a node or a client freezes for up to 6 s.",
		ways:  func(p *builder) []*uint16 { return []*uint16{&p.Nemesis.PauseNodeProb, &p.Nemesis.PauseClientProb} },
		on:    ensureTurns,
	},
	{
		Name:  "clock-jump",
		About: "Per turn: the clock of a client jumps, up to 60 s ahead or 5 s back.",
		ways:  func(p *builder) []*uint16 { return []*uint16{&p.Nemesis.ClockJumpProb} },
		on:    ensureTurns,
	},
	{
		Name:  "byzantine-fault",
		About: "Per reply: the server tampers with it.",
		ways:  func(p *builder) []*uint16 { return []*uint16{&p.Server.Byzantine.Probability} },
		off:   func(p *builder) { p.Server.Byzantine, p.Nemesis.UnsolicitedProb = cluster.ByzantineParams{}, 0 },
	},
	{
		Name:  "cancellation",
		About: "Per acquire: the caller cancels it unless it returns first. Needs a client that can cancel.",
		ways:  func(p *builder) []*uint16 { return []*uint16{&p.Workload.CancelProb} },
		off:   func(p *builder) { p.Workload.LateCancelProb, p.Workload.CancelReleaseProb = 0, 0 },
	},
}

// set replaces the probabilities that the scenario drew for f.
func (f *Fault) set(p *builder, r rate) {
	ways := f.ways(p)
	for _, prob := range ways {
		*prob = 0
	}
	if r == 0 {
		if f.off != nil {
			f.off(p)
		}
		return
	}

	if r == rateDrawn {
		r = oneOf[rate](p, choice.ScenarioPrefix+f.Name+"-rate", rateOne/20, rateOne/5, rateOne/2)
	}
	*oneOf(p, choice.ScenarioPrefix+f.Name+"-way", ways...) = uint16(r * choice.ProbOne / rateOne)
	if f.on != nil {
		f.on(p)
	}
}

func (p *builder) netFaults(faults ...network.Fault) (probs []*uint16) {
	for _, f := range faults {
		probs = append(probs, &p.Net.Faults[f])
	}
	return probs
}

// ensureTurns lets the nemesis act, even if the scenario gave it few turns or none.
func ensureTurns(p *builder) { p.Nemesis.Budget = max(p.Nemesis.Budget, 12) }

// overlapRequests puts several requests in flight on one connection.
func overlapRequests(p *builder) {
	p.Callers = max(p.Callers, 3)
}

// shortHolds makes callers release well within the shortest lease, which is one second on the wire.
func shortHolds(p *builder) {
	hold := &p.Workload.Hold
	*hold = window(min(hold.Min, 200*ms), min(hold.Max, 200*ms))
}

// disableUnnamedFaults turns off the faults that have no entry in Faults, except for the scenario's AssumptionFault.
func disableUnnamedFaults(p *builder) {
	s, n := p.Server, p.Nemesis
	p.Server = cluster.ServerParams{
		Options: s.Options, Work: s.Work, Election: s.Election, TimerLag: s.TimerLag, TokenGapMax: s.TokenGapMax,
		TokenStep: s.TokenStep, AssumptionFault: s.AssumptionFault, ViolateProb: s.ViolateProb,
	}
	p.Nemesis = cluster.NemesisParams{Budget: n.Budget, Every: n.Every, Restart: n.Restart, Pause: n.Pause}
	p.Net.Faults = network.Faults{}
	p.Workload.CloseProb = 0
	p.WrongSecret = false
}
