// Package nemesis divides a run into alternating fault bursts and healthy periods. A burst ends after a set time. A
// healthy period lasts until a set number of locks have been granted, so the clients get work done between bursts no
// matter how slow the cluster is.
//
// During a burst, the nemesis takes up to config.NemesisParams.Budget turns. On each turn it may inject faults that
// affect a whole process or connection, such as crashes and partitions. It owns the schedule, picks the victims, and
// remembers what the end of the burst must repair. It may use every other part of the cluster. Faults that affect a
// single call or frame are injected by the part that handles it.
//
// Start with turnFaults in turn.go. The bursts are in nemesis.go.
package nemesis

import (
	"ticketing/model/state"
	"ticketing/model/trace"
	"ticketing/sim/internal/cluster/clients"
	"ticketing/sim/internal/cluster/config"
	"ticketing/sim/internal/cluster/env"
	"ticketing/sim/internal/cluster/forger"
	"ticketing/sim/internal/cluster/servers"
	"ticketing/sim/internal/cluster/workload"
)

// A Nemesis schedules a run's fault bursts, and acts during them.
type Nemesis struct {
	env      env.Handle         `state:"own"`
	p        *config.Params     `state:"own"`
	servers  *servers.Servers   `state:"own"`
	clients  *clients.Clients   `state:"own"`
	workload *workload.Workload `state:"own"`
	forger   *forger.Forger     `state:"own"`
	run
}

// run is the nemesis's mutable state. It is zeroed at the start of a run and can be copied by assignment. Each
// long-lived fault has its own type, defined in a separate file.
type run struct {
	grantsToBurst int // grants remaining until the next burst, or 0 if not counting down
	turnsLeft     int // how many more turns the nemesis may take in this burst
	crash         crash
	partition     partition
}

// Init connects n to the rest of the cluster, and registers the actions that n schedules.
func (n *Nemesis) Init(e env.Handle, s *servers.Servers, cs *clients.Clients, w *workload.Workload, f *forger.Forger) {
	n.env, n.p, n.servers, n.clients, n.workload, n.forger = e, &e.Params, s, cs, w, f

	e.Register(env.StartOfBurst, env.SlotUse{Count: env.OneUnlessScope, Fire: func(int) { n.beginBurst() }})
	e.Register(env.NemesisTurn, env.SlotUse{Count: env.One, Fire: func(int) { n.act() }})
	e.Register(env.NodeRestart, env.SlotUse{Count: env.One, Fire: func(int) { n.restartNode() }})
	e.Register(env.EndOfBurst, env.SlotUse{Count: env.One, Fire: func(int) { n.endBurst() }})
}

// Reset prepares n for a new run.
func (n *Nemesis) Reset() { n.run = run{} }

// CopyFrom copies src's state into n when the cluster is cloned.
func (n *Nemesis) CopyFrom(src *Nemesis) { n.run = src.run }

// Encode appends the nemesis's state for the model checker.
func (n *Nemesis) Encode(e *state.Encoder) {
	e.Uint(uint64(n.grantsToBurst), uint64(n.turnsLeft))
	n.crash.encode(e)
	n.partition.encode(e)
}

// Start begins the run with either a fault burst or a healthy period. A model checker scope is one endless burst.
func (n *Nemesis) Start() {
	p := &n.p.Nemesis
	if n.p.IsScope() {
		n.env.Begin(trace.FaultsBegan)
		n.env.Emit()
		n.turnsLeft = p.Budget
		n.armNextTurn()
		return
	}

	n.env.Net.Heal(&n.env.Queue)
	switch {
	case p.Burst.Max == 0:
		// The run has no bursts.
	case p.OnceAt > 0:
		n.env.Arm(env.StartOfBurst, 0, config.Exactly(p.OnceAt))
	case p.BurstFirst || n.env.Choose("nemesis.first-burst", 5) == 0:
		n.beginBurst()
	default:
		// Cap the first healthy period so that a short run does not end before its first fault.
		n.grantsToBurst = min(n.drawHealthyGrants(), 1+n.p.Ops/16)
	}
}

// drawHealthyGrants chooses how many locks must be granted before the next fault burst. It divides CalmMax by 1, 2, 4
// or 8 at random. The result is at least 1.
func (n *Nemesis) drawHealthyGrants() int {
	return max(1, n.p.Nemesis.CalmMax>>n.env.Choose("nemesis.calm", 4))
}

// CountGrant is called whenever a caller acquires a lock. It starts the next fault burst once enough locks have been
// granted since the last burst.
func (n *Nemesis) CountGrant() {
	if n.grantsToBurst == 0 {
		return
	}
	if n.p.Recovery && n.env.OpsLeft() == 0 { // The recovery phase may have started, and it must be free of bursts.
		return
	}

	n.grantsToBurst--
	if n.grantsToBurst == 0 {
		n.beginBurst()
	}
}

// beginBurst enables cluster and network faults, and schedules the first nemesis turn and the end of the burst.
func (n *Nemesis) beginBurst() {
	n.env.Begin(trace.FaultsBegan)
	n.env.Emit()

	n.env.SetHealthy(false)
	n.env.Net.Resume() // Re-enable network faults.
	n.turnsLeft = n.p.Nemesis.Budget
	n.armNextTurn()
	n.env.Arm(env.EndOfBurst, 0, n.p.Nemesis.Burst)
	n.env.ExpectWorkUntil(n.env.BurstEnd())
}

// armNextTurn schedules the nemesis's next turn, if it has any left in this burst.
func (n *Nemesis) armNextTurn() {
	if n.turnsLeft == 0 {
		n.env.Disarm(env.NemesisTurn, 0)
		return
	}
	n.env.Arm(env.NemesisTurn, 0, n.p.Nemesis.Every)
}

// endBurst disables faults and starts a healthy period. It ends any pause or partition, restarts any crashed node, and
// ensures that there is a leader. Permanently broken nodes stay broken.
func (n *Nemesis) endBurst() {
	n.env.SetHealthy(true)
	if n.p.Nemesis.OnceAt == 0 {
		n.grantsToBurst = n.drawHealthyGrants()
	}
	n.env.Disarm(env.NemesisTurn, 0)
	n.env.EndPause()
	n.endPartition()
	n.env.Net.Heal(&n.env.Queue)
	n.restartNode()
	n.servers.Heal()

	n.env.Begin(trace.FaultsEnded)
	n.env.Emit()
}
