package scenario

import (
	"ticketing/model/fault"
	"ticketing/network"
	"ticketing/sim/choice"
	"ticketing/sim/internal/cluster"
	"ticketing/sim/spec"
)

// An injection says how to give a group of faults the rate that a user has asked for.
type injection struct {
	// ways returns the probabilities that inject the fault. A run gives the rate to one of them, and zero to the rest.
	ways func(*builder) []*uint16
	on   func(*builder) // creates opportunities for the fault; may be nil
	off  func(*builder) // removes further causes of the fault; may be nil
}

var injections = [fault.NumGroups]injection{
	fault.Reordering: {
		ways: func(p *builder) []*uint16 { return []*uint16{&p.Server.ReorderProb, &p.Server.HoldReplyProb} },
		on:   overlapRequests,
	},
	fault.Drops: {
		ways: func(p *builder) []*uint16 {
			return append(p.netFaults(fault.BlackHole, fault.Reset), &p.Server.DropReplyProb)
		},
	},
	fault.LeaderChanges: {
		ways: func(p *builder) []*uint16 { return []*uint16{&p.Nemesis.StepDownProb} },
		on: func(p *builder) {
			p.Nodes = max(p.Nodes, 2)
			ensureTurns(p)
		},
	},
	fault.LeaseExpiries: {
		ways: func(p *builder) []*uint16 { return []*uint16{&p.Workload.ForgetProb} },
		off:  shortHolds,
	},
	fault.Partitions: {
		ways: func(p *builder) []*uint16 { return []*uint16{&p.Nemesis.PartitionProb} },
		on:   ensureTurns,
	},
	fault.LostConnections: {
		ways: func(p *builder) []*uint16 { return []*uint16{&p.Nemesis.ResetProb} },
		on:   ensureTurns,
		off:  func(p *builder) { p.Net.Faults[fault.HalfOpen], p.Server.CloseOnAcceptProb = 0, 0 },
	},
	fault.FailedWrites: {
		ways: func(p *builder) []*uint16 { return p.netFaults(fault.WriteError, fault.ShortWrite) },
	},
	fault.Stalls: {
		ways: func(p *builder) []*uint16 {
			return p.netFaults(fault.Stall, fault.StallWrote, fault.ZeroWindow)
		},
	},
	fault.Crashes: {
		ways: func(p *builder) []*uint16 { return []*uint16{&p.Nemesis.CrashProb, &p.Nemesis.RestartClientProb} },
		on:   ensureTurns,
	},
	fault.Pauses: {
		ways: func(p *builder) []*uint16 { return []*uint16{&p.Nemesis.PauseNodeProb, &p.Nemesis.PauseClientProb} },
		on:   ensureTurns,
	},
	fault.ClockJumps: {
		ways: func(p *builder) []*uint16 { return []*uint16{&p.Nemesis.ClockJumpProb} },
		on:   ensureTurns,
	},
	fault.Byzantine: {
		ways: func(p *builder) []*uint16 { return []*uint16{&p.Server.Byzantine.Probability} },
		off:  func(p *builder) { p.Server.Byzantine, p.Nemesis.UnsolicitedProb = cluster.ByzantineParams{}, 0 },
	},
	fault.Cancellations: {
		ways: func(p *builder) []*uint16 { return []*uint16{&p.Workload.CancelProb} },
		off:  func(p *builder) { p.Workload.LateCancelProb, p.Workload.CancelReleaseProb = 0, 0 },
	},
}

// setRate replaces the probabilities that the scenario drew for g.
func setRate(p *builder, g fault.Group, r spec.Rate) {
	f := &injections[g]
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

	if r == spec.RateDrawn {
		r = spec.RateOne / oneOf[spec.Rate](p, choice.ScenarioPrefix+g.String()+"-rate", 20, 5, 2)
	}
	*oneOf(p, choice.ScenarioPrefix+g.String()+"-way", ways...) = uint16(r * choice.ProbOne / spec.RateOne)
	if f.on != nil {
		f.on(p)
	}
}

func (p *builder) netFaults(faults ...fault.Fault) (probs []*uint16) {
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

// disableUnnamedFaults turns off the faults that belong to no group.
func disableUnnamedFaults(p *builder) {
	s, n := p.Server, p.Nemesis
	p.Server = cluster.ServerParams{
		Options: s.Options, Work: s.Work, Election: s.Election, TimerLag: s.TimerLag, TokenGapMax: s.TokenGapMax,
		TokenStep: s.TokenStep, HoldReply: s.HoldReply,
	}
	p.Nemesis = cluster.NemesisParams{
		Burst: n.Burst, CalmMax: n.CalmMax, Budget: n.Budget, Every: n.Every, Restart: n.Restart, Pause: n.Pause,
	}
	p.Net.Faults = network.Faults{}
	p.Net.Buffer = 1 << 20
	p.Net.Conns = max(p.Net.Conns, 8)
	p.Workload.CloseProb = 0
	p.WrongSecret = false
}
