package nemesis

import (
	"ticketing/model/fault"
	"ticketing/network"
	"ticketing/sim/engine/choice"
	"ticketing/sim/engine/clock"
	"ticketing/sim/internal/cluster/env"
)

// turnFaults lists the faults that the nemesis considers on each turn, in order. The function paired with each fault
// injects it, provided that there is a suitable target.
var turnFaults = [...]struct {
	fault fault.Fault
	try   func(*Nemesis)
}{
	{fault.StepDown, (*Nemesis).stepDown},
	{fault.BreakLeader, func(n *Nemesis) { n.servers.BreakLeader() }},
	{fault.NodeCrash, (*Nemesis).crashNode},
	{fault.NemesisReset, (*Nemesis).resetConn},
	{fault.Partition, (*Nemesis).togglePartition},
	{fault.WrongNotice, (*Nemesis).sendWrongNotice},
	{fault.Unsolicited, (*Nemesis).sendUnsolicited},
	{fault.CloseClient, (*Nemesis).closeClient},
	{fault.PauseNode, (*Nemesis).pauseNode},
	{fault.PauseClient, (*Nemesis).pauseClient},
	{fault.ClockJump, (*Nemesis).jumpClock},
	{fault.ClientCrash, (*Nemesis).crashClient},
	{fault.LeaseEndsEarly, func(n *Nemesis) { n.servers.JumpLeaderClock() }},
}

// act runs one nemesis turn, giving each fault in turnFaults one chance to occur.
func (n *Nemesis) act() {
	n.turnsLeft--
	for _, f := range &turnFaults {
		if n.env.Draws(f.fault) {
			f.try(n)
		}
	}
	n.armNextTurn()
}

// anyNode picks a random node as a fault target.
func (n *Nemesis) anyNode() int16 {
	return int16(n.env.Choose("nemesis.target", n.p.Nodes))
}

// anyClient picks a random client as a fault target.
func (n *Nemesis) anyClient() int { return n.env.Choose("nemesis.target", n.p.Clients) }

// stepDown deposes the leader, if any, and schedules an election. Half the time, the old leader finds out immediately
// (unless it is paused). Otherwise it keeps accepting requests until it tries to commit one.
func (n *Nemesis) stepDown() {
	old := n.servers.Leader()
	if old < 0 {
		return
	}

	n.env.InjectAt(fault.StepDown, env.NoTarget)
	n.servers.ClearLeader()
	unaware := n.env.Chance("nemesis.unaware", choice.ProbOne/2)
	if !unaware && !n.env.IsNodePaused(old) {
		n.servers.StepDown(old)
	}
}

// resetConn resets a random connection that is open on the server side, if there is one.
func (n *Nemesis) resetConn() {
	c := n.env.ChooseWhere("nemesis.target", n.p.Net.Conns, func(c int) bool { return n.servers.IsOpen(int32(c)) })
	if c >= 0 {
		n.env.InjectAt(fault.NemesisReset, n.servers.AtConn(int32(c)))
		n.env.Net.Cut(&n.env.Queue, n.env.Source, network.Conn(c))
	}
}

// sendWrongNotice makes a node tell its clients that an arbitrary node is the leader. A third of the time, the notice
// names an address outside the cluster instead. That variant is skipped during model checking, and it is impossible on
// wire 0.4, where frames carry no addresses.
func (n *Nemesis) sendWrongNotice() {
	node := n.anyNode()
	n.env.InjectAt(fault.WrongNotice, env.AtNode(node))
	if !n.p.IsScope() && !n.p.Server.Wire04 && n.env.Chance("nemesis.stranger", choice.ProbOne/3) {
		n.servers.AnnounceUnknownLeader(node)
		return
	}
	n.servers.SendNotices(node, int16(n.env.Choose("nemesis.named-leader", n.p.Nodes)))
}

// sendUnsolicited may make a node send an unsolicited reply on one authenticated connection. It considers the
// connections in order, skipping those to a paused node, and gives each a 50% chance of being chosen.
func (n *Nemesis) sendUnsolicited() {
	for c := range int32(n.p.Net.Conns) {
		if !n.servers.IsAuthenticated(c) || n.env.IsNodePaused(n.servers.NodeOf(c)) {
			continue
		}
		if n.env.Choose("nemesis.target", 2) == 0 {
			n.forger.SendUnsolicited(c, fault.Unsolicited)
			return
		}
	}
}

// closeClient closes a random client, even one with requests in flight. It acts only near the end of the workload, and
// does nothing if the client is paused or already closing.
func (n *Nemesis) closeClient() {
	c := n.anyClient()
	if !n.workload.MayClose() || n.clients.IsClosing(c) || n.env.IsClientPaused(c) {
		return
	}
	n.workload.CloseClient(c, fault.CloseClient)
}

// clockJumps lists the amounts by which a client's clock can jump.
var clockJumps = [...]clock.Time{10 * clock.Millisecond, clock.Second, 60 * clock.Second, -10 * clock.Millisecond,
	-clock.Second, -5 * clock.Second}

// jumpClock makes a random client's clock jump forward or backward. Under the WallClockJump fault, only the wall clock
// jumps.
func (n *Nemesis) jumpClock() {
	c := n.anyClient()
	by := clockJumps[n.env.WithStream(choice.Clocks).Choose("nemesis.clock-jump-by", len(clockJumps))]

	running := !n.env.IsClientPaused(c) && !n.clients.IsClosed(c)
	if running && n.env.Draws(fault.WallClockJump) {
		n.clients.JumpWallClock(c, by)
		return
	}

	n.clients.JumpClock(c, by)
}
