package scenario

import (
	"time"

	"ticketing/client/demux"
	"ticketing/model/fault"
)

// The timetable of every run of an outage. It does not depend on what the client does.
const (
	// outageBegins is the time before which nothing fails, so that the clients can find the leader.
	outageBegins = 5 * time.Second
	outageLasts  = 10 * time.Second
	// OutageCallsEnd is the time after which the callers start no acquire. It leaves the locks that the outage has
	// stranded time to expire, so that their cost to other callers counts.
	OutageCallsEnd = 30 * time.Second
)

// Outages lists the scenarios of package bench. All have the same ordinary workload, and each has one kind of fault.
var Outages = [...]Scenario{
	outage("no-outage", "Nothing fails.", 0),
	outage("step-down", "The leader steps down, and a new one is elected within 300 ms.", 1, fault.StepDown),
	outage("node-crash", "A node, perhaps the leader, crashes and is back within 2 s.", 1, fault.NodeCrash),
	outage("reset", "One connection is reset.", 1, fault.NemesisReset),
	outage("leader-down", "The leader stays down, and refuses connections.", 1, fault.BreakLeader, fault.DownNode),
	outage("frozen-leader", "The leader falls silent for good, with its sockets open.", 1,
		fault.BreakLeader, fault.SilentNode),
	outage("broken-leader", "For good, the leader ignores, refuses, misdirects or hangs up on every request.", 1,
		fault.BreakLeader, fault.MuteNode, fault.RefusingNode, fault.MisleadingNode, fault.HangingUpNode),
	outage("slow-leader", "For 10 s, the leader takes 128 ms over each request.", 1, fault.SlowNode),
	outage("lost-replies", "For 10 s, 1 reply in 64 is lost with its connection.", 64, fault.DropReply),
	outage("late-replies", "For 10 s, 1 reply in 32 is 1 to 6 s late.", 32, fault.HoldReply),
	outage("stalls", "For 10 s, 1 write in 128 stalls its connection for 2 s or more.", 128, fault.Stall),
}

// outage returns the scenario in which the given faults strike at one in n opportunities. The nemesis has one turn.
func outage(name, about string, n uint16, faults ...fault.Fault) Scenario {
	return Scenario{Name: name, About: about, draw: func(p *builder) {
		ordinaryUse(p)
		for _, f := range faults {
			p.Rates[f] = oneIn(n)
		}
	}}
}

// ordinaryUse describes a small, busy deployment whose clients have their default options. It draws nothing.
// The values are ones that fit leaves alone for every kind of client, so that all get the same calls.
func ordinaryUse(p *builder) {
	p.Nodes, p.Clients, p.Callers, p.keys = 3, 2, 8, 8
	p.Ops, p.long = 4096, true // more than the callers get to
	p.LastCallAt = OutageCallsEnd
	p.Core = demux.Options{Jitter: 0x5eed}
	p.Net.DelayMin, p.Net.DelayMax = ms, 10*ms
	p.Net.Conns = 64 // No client is to run out of them.
	p.Net.StallMin = 2 * time.Second

	// On wire 0.4 a wait of 0 would be a try-lock, which fails without any outage.
	w := &p.Workload
	w.WaitsMin, w.WaitsMax = 1000, 5000
	w.LeaseMin, w.LeaseMax, w.Tags = 10_000, 10_000, true
	w.Think, w.Hold, w.Retry = window(0, 500*ms), window(0, 200*ms), window(100*ms, 200*ms)

	s := &p.Server
	s.Election, s.HoldReply = window(150*ms, 300*ms), window(time.Second, 6*time.Second)
	s.LeaseRestarts = false
	s.SlowWork = 128 * ms // If it were drawn, a client's figures would depend more on its few seeds than on itself.

	n := &p.Nemesis
	n.OnceAt, n.Burst = outageBegins, window(outageLasts, outageLasts)
	n.Budget, n.Every = 1, window(ms, 100*ms)
	clear(p.Rates[:])
}

// isOutage reports whether the run is one of [Outages].
func (p *builder) isOutage() bool { return p.Nemesis.OnceAt > 0 }
