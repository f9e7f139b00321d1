package scenario

import (
	"time"

	"ticketing/network"
	"ticketing/sim/choice"
	"ticketing/sim/clock"
	"ticketing/sim/internal/cluster"
)

// Scopes are worlds small enough to visit completely (package explore). Each is a scenario that asks nothing: its
// parameters are fixed, every call is one of finitely many, and every fault has a budget in place of an end in time.
//
// Each event happens as early as it may (Instants is 1), and what is under way takes no time at least, so that time
// stands still while messages are in flight: they arrive in every order, and the timers come after.
var Scopes = [...]Scenario{
	{"one-connection", "one connection, two acquires: cancelled, reset, or cut at any byte", "", oneConnection},
	{"leader-change", "two clients want one key and may cancel, and the leader changes once", "", leaderChange},
	{"late-grant", "a late or unsolicited grant, callers that cancel, and the release lane", "", lateGrant},
	{"replies", "two acquires that may be cancelled, and two replies that are false or lost", "", replies},
	{"redirect", "two nodes that redirect a client to each other", "", redirect},
	{"notices", "a node names a leader, right or wrong, twice, and a connection is reset", "", notices},
	{"leader-changes", "leader-change with two changes and a reset: the largest", "", leaderChanges},
}

// always is the odds of what a search takes and leaves: it visits both, whatever the odds.
const always = choice.ProbOne / 2

// bounded makes p a world without faults that one node serves, for one client with so many callers of one acquire each.
func bounded(p *cluster.Params, callers int) {
	p.Nodes, p.Clients, p.Callers, p.Ops = 1, 1, callers, 1
	p.Keys = keyNames[:1]
	p.Instants = 1
	p.HealAt = 0
	p.Net.Faults, p.Net.Buffer, p.Net.Conns = network.Faults{}, 1<<12, 1
	p.Core.MaxAcquires, p.Core.MaxReleases, p.Core.MaxLane, p.Core.MaxHeld, p.Core.MaxClosing = 4, 4, 2, 4, 1
	p.Workload.Think = window(0, 10*time.Millisecond)
	p.Workload.Hold = window(0, 10*time.Millisecond)
	p.Workload.CancelIn = window(0, 10*time.Millisecond)
	p.Workload.WaitsMax, p.Workload.LeaseMin, p.Workload.LeaseMax = 0, 640, 640
	p.Nemesis.Every = window(0, 20*time.Millisecond)
	p.Server.Election = window(0, 20*time.Millisecond)
	p.Nemesis.Restart = window(0, 20*time.Millisecond)
	// Leases and waits that end within this lag of each other end in every order.
	p.Server.TimerLag = 16 * clock.Millisecond
}

// once makes a fault happen at most once.
func once(p *cluster.Params, faults ...network.Fault) {
	for _, f := range faults {
		p.Net.Faults[f], p.Net.Budgets[f] = always, 1
	}
}

func oneConnection(_ *drawer, p *cluster.Params) {
	bounded(p, 2)
	p.Workload.CancelProb = always
	p.Net.Cuts = 0 // every byte
	once(p, network.FaultReset, network.FaultShortWrite, network.FaultWriteError, network.FaultZeroWindow)
}

func leaderChange(_ *drawer, p *cluster.Params) {
	bounded(p, 1)
	p.Nodes, p.Clients = 2, 2
	p.Workload.CancelProb = always
	p.Nemesis.Budget, p.Nemesis.StepDownProb = 1, always
}

func leaderChanges(_ *drawer, p *cluster.Params) {
	leaderChange(nil, p)
	p.Nemesis.Budget = 2
	once(p, network.FaultReset)
}

func lateGrant(_ *drawer, p *cluster.Params) {
	bounded(p, 2)
	p.Workload.CancelProb, p.Workload.CancelReleaseProb = always, always
	p.Nemesis.Budget, p.Nemesis.UnsolicitedProb = 1, always
	once(p, network.FaultStall, network.FaultLeftOver)
}

func replies(_ *drawer, p *cluster.Params) {
	bounded(p, 2)
	p.Workload.CancelProb = always
	p.Server.Byzantine.Probability, p.Server.Byzantine.Budget = always, 2
}

func redirect(_ *drawer, p *cluster.Params) {
	bounded(p, 2)
	p.Nodes = 2
	p.Nemesis.Budget, p.Nemesis.StepDownProb = 2, always
	p.Server.StaleProb, p.Server.NoticeProb = always, always
}

func notices(_ *drawer, p *cluster.Params) {
	bounded(p, 2)
	p.Nodes = 2
	p.Workload.CancelProb = always
	p.Nemesis.Budget, p.Nemesis.NoticeProb = 2, always
	once(p, network.FaultReset)
}
