package scenario

import (
	"time"

	"ticketing/client/demux"
	"ticketing/model/fault"
)

// Every outage run follows this schedule, regardless of what the client does.
const (
	// outageBegins is when faults start. The delay gives clients time to find the leader.
	outageBegins = 5 * time.Second
	outageLasts  = 10 * time.Second
	// OutageCallsEnd is the time at which callers stop making acquires. An outage can leave locks held until their
	// leases expire, so we keep going well past the outage to measure how long callers wait for those locks.
	OutageCallsEnd = 30 * time.Second
)

// Outages lists the scenarios used by package bench. They share a typical workload, and each injects one kind of fault.
var Outages = [...]Scenario{
	outage("no-outage", "Nothing fails.", 0),
	outage("step-down", "The leader steps down, and a new one is elected within 300 ms.", 1, fault.StepDown),
	outage("node-crash", "A node, possibly the leader, crashes and restarts within 2 s.", 1, fault.NodeCrash),
	outage("reset", "One connection is reset.", 1, fault.NemesisReset),
	outage("leader-down", "The leader stays down and refuses connections.", 1, fault.BreakLeader, fault.DownNode),
	outage("frozen-leader", "The leader freezes permanently but keeps its sockets open.", 1,
		fault.BreakLeader, fault.SilentNode),
	outage("broken-leader", "The leader permanently ignores, refuses, misdirects or hangs up on every request.", 1,
		fault.BreakLeader, fault.MuteNode, fault.RefusingNode, fault.MisleadingNode, fault.HangingUpNode),
	outage("slow-leader", "For 10 s, the leader takes 128 ms per request.", 1, fault.SlowNode),
	outage("lost-replies", "For 10 s, 1 reply in 64 is lost with its connection.", 64, fault.DropReply),
	outage("late-replies", "For 10 s, 1 reply in 32 is 1 to 6 s late.", 32, fault.HoldReply),
	outage("stalls", "For 10 s, 1 write in 128 stalls its connection for 2 s or more.", 128, fault.Stall),
}

// outage returns a scenario that injects the given faults with probability 1/n per opportunity. The nemesis acts once.
func outage(name, about string, n uint16, faults ...fault.Fault) Scenario {
	nodes := 1
	for _, f := range faults {
		nodes = max(nodes, f.Row().Nodes)
	}
	return Scenario{Name: name, About: about, Nodes: nodes, draw: func(p *builder) {
		ordinaryUse(p)
		for _, f := range faults {
			p.Rates[f] = oneIn(n)
		}
	}}
}

// ordinaryUse configures a small, busy deployment with default client options. Nothing is randomized. The values are
// within the limits of every kind of client, so all clients are measured on the same workload.
func ordinaryUse(p *builder) {
	p.Nodes, p.Clients, p.Callers, p.keys = 3, 2, 8, 8
	p.long = true
	p.LastCallAt = OutageCallsEnd
	p.Core = demux.Options{Jitter: 0x5eed}
	p.setLatency(ms, 10*ms)
	p.Net.Conns = 64 // enough that no client runs out of connections
	p.Net.StallMin = 2 * time.Second

	// On wire 0.4 a wait of 0 would be a try-lock, which fails without any outage.
	w := &p.Workload
	w.WaitsMin, w.WaitsMax = 1000, 5000
	w.LeaseMin, w.LeaseMax, w.Tags = 10_000, 10_000, true
	w.Think, w.Hold, w.Retry = window(0, 500*ms), window(0, 200*ms), window(100*ms, 200*ms)

	s := &p.Server
	s.Election, s.HoldReply = window(150*ms, 300*ms), window(time.Second, 6*time.Second)
	s.LeaseRestarts = false
	s.SlowWork = 128 * ms // Fixed, because a random value would dominate the metrics over so few seeds.

	n := &p.Nemesis
	n.OnceAt, n.Burst = outageBegins, window(outageLasts, outageLasts)
	n.Budget, n.Every = 1, window(ms, 100*ms)
	clear(p.Rates[:])
}

// sizeOutage gives the callers more operations than they can complete in time, and the network a chunk for each.
func sizeOutage(p *builder) {
	p.Ops = 320 * p.Clients * p.Callers
	p.Net.Chunks = max(8, p.Callers)
}

// isOutage reports whether the run is one of [Outages].
func (p *builder) isOutage() bool { return p.Nemesis.OnceAt > 0 }
