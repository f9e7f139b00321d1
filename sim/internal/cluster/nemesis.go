package cluster

import (
	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/network"
	"ticketing/sim/adapter"
	"ticketing/sim/engine/choice"
	"ticketing/sim/engine/clock"
)

// nemesis divides a run into alternating fault bursts and healthy periods. A burst ends after a set time. A healthy
// period lasts until a set number of locks have been granted, so the clients get work done between bursts no matter how
// slow the cluster is.
//
// During a burst, the nemesis takes up to NemesisParams.Budget turns. On each turn it may inject faults that affect a
// whole process or connection, such as crashes and partitions.
type nemesis struct {
	component `state:"own"`
	net       *network.Net `state:"own"`
	servers   *servers     `state:"own"`
	clients   *clients     `state:"own"`
	workload  *workload    `state:"own"`
	byzantine *byzantine   `state:"own"`
	nemesisState
}

// nemesisState is the nemesis's mutable state. It is zeroed at the start of a run and can be copied by assignment. Each
// long-lived fault has its own type, defined in a separate file.
type nemesisState struct {
	grantsToBurst int // grants remaining until the next burst, or 0 if not counting down
	turnsLeft     int // how many more turns the nemesis may take in this burst
	crash         crash
	partition     partition
	pause         pause
}

// encode appends the nemesis's state for the model checker.
func (n *nemesisState) encode(e *encoder) {
	e.Uint(uint64(n.grantsToBurst), uint64(n.turnsLeft))
	n.crash.encode(e)
	n.partition.encode(e)
	n.pause.encode(e)
}

// start begins the run with either a fault burst or a healthy period. A model checker scope is one endless burst.
func (n *nemesis) start() {
	p := &n.p.Nemesis
	if n.p.IsScope() {
		n.begin(trace.FaultsBegan)
		n.emit()
		n.turnsLeft = p.Budget
		n.armNextTurn()
		return
	}

	n.net.Heal(&n.queue)
	switch {
	case p.Burst.Max == 0:
		// The run has no bursts.
	case p.OnceAt > 0:
		n.arm(n.firstSlot[startOfBurst], exactly(p.OnceAt))
	case p.BurstFirst || n.choose("nemesis.first-burst", 5) == 0:
		n.beginBurst()
	default:
		// Cap the first healthy period so that a short run does not end before its first fault.
		n.grantsToBurst = min(n.drawHealthyGrants(), 1+n.p.Ops/16)
	}
}

// drawHealthyGrants chooses how many locks must be granted before the next fault burst. It divides CalmMax by 1, 2, 4
// or 8 at random. The result is at least 1.
func (n *nemesis) drawHealthyGrants() int {
	return max(1, n.p.Nemesis.CalmMax>>n.choose("nemesis.calm", 4))
}

// countGrant is called whenever a caller acquires a lock. It starts the next fault burst once enough locks have been
// granted since the last burst.
func (n *nemesis) countGrant() {
	if n.grantsToBurst == 0 {
		return
	}
	if n.workload.idle.begun { // The callers are going idle, so a burst would have no calls to disrupt.
		return
	}
	if n.p.Recovery && n.opsLeft == 0 { // The recovery phase may have started, and it must be free of bursts.
		return
	}

	n.grantsToBurst--
	if n.grantsToBurst == 0 {
		n.beginBurst()
	}
}

// beginBurst enables cluster and network faults, and schedules the first nemesis turn and the end of the burst.
func (n *nemesis) beginBurst() {
	n.begin(trace.FaultsBegan)
	n.emit()

	n.healthy = false
	n.net.Resume() // Re-enable network faults.
	n.turnsLeft = n.p.Nemesis.Budget
	n.armNextTurn()
	n.arm(n.firstSlot[endOfBurst], n.p.Nemesis.Burst)
	n.expectWorkUntil(n.burstEnd())
}

// burstEnd returns the latest time the current burst can end, or the current time if no burst is in progress.
func (n *nemesis) burstEnd() clock.Time {
	if n.healthy {
		return n.queue.Now()
	}
	_, latest := n.queue.Window(n.firstSlot[endOfBurst])
	return latest
}

// armNextTurn schedules the nemesis's next turn, if it has any left in this burst.
func (n *nemesis) armNextTurn() {
	if n.turnsLeft == 0 {
		n.queue.Clear(n.firstSlot[nemesisTurn])
		return
	}
	n.arm(n.firstSlot[nemesisTurn], n.p.Nemesis.Every)
}

// turnFaults lists the faults that the nemesis considers on each turn, in order. The function paired with each fault
// injects it, provided that there is a suitable target.
var turnFaults = [...]struct {
	fault fault.Fault
	try   func(*nemesis)
}{
	{fault.StepDown, (*nemesis).stepDown},
	{fault.BreakLeader, func(n *nemesis) { n.servers.breakLeader() }},
	{fault.NodeCrash, (*nemesis).crashNode},
	{fault.NemesisReset, (*nemesis).resetConn},
	{fault.Partition, (*nemesis).togglePartition},
	{fault.WrongNotice, (*nemesis).sendWrongNotice},
	{fault.Unsolicited, (*nemesis).sendUnsolicited},
	{fault.CloseClient, (*nemesis).closeClient},
	{fault.PauseNode, (*nemesis).pauseNode},
	{fault.PauseClient, (*nemesis).pauseClient},
	{fault.ClockJump, (*nemesis).jumpClock},
	{fault.ClientCrash, (*nemesis).crashClient},
	{fault.LeaseEndsEarly, func(n *nemesis) { n.servers.jumpLeaderClock() }},
}

// act runs one nemesis turn, giving each fault in turnFaults one chance to occur.
func (n *nemesis) act() {
	n.turnsLeft--
	for _, f := range &turnFaults {
		if n.draws(f.fault) {
			f.try(n)
		}
	}
	n.armNextTurn()
}

// stepDown deposes the leader, if any, and schedules an election. Half the time, the old leader finds out immediately
// (unless it is paused). Otherwise it keeps accepting requests until it tries to commit one.
func (n *nemesis) stepDown() {
	old := n.servers.server.Leader
	if old < 0 {
		return
	}

	n.injectAt(fault.StepDown, noTarget)
	n.servers.clearLeader()
	unaware := n.chance("nemesis.unaware", choice.ProbOne/2)
	if !unaware && !n.pause.hasNode(old) {
		n.servers.server.StepDown(old)
	}
}

// anyNode picks a random node as a fault target.
func (n *nemesis) anyNode() int16 {
	return int16(n.choose("nemesis.target", n.p.Nodes))
}

// anyClient picks a random client as a fault target.
func (n *nemesis) anyClient() int { return n.choose("nemesis.target", n.p.Clients) }

// resetConn resets a random connection that is open on the server side, if there is one.
func (n *nemesis) resetConn() {
	sessions := n.servers.server.Sessions
	c := n.chooseWhere("nemesis.target", len(sessions), func(c int) bool { return sessions[c].Open })
	if c >= 0 {
		n.injectAt(fault.NemesisReset, n.servers.atConn(int32(c)))
		n.net.Cut(&n.queue, n.src, network.Conn(c))
	}
}

// sendWrongNotice makes a node tell its clients that an arbitrary node is the leader. A third of the time, the notice
// names an address outside the cluster instead. That variant is skipped during model checking, and it is impossible on
// wire 0.4, where frames carry no addresses.
func (n *nemesis) sendWrongNotice() {
	node := n.anyNode()
	n.injectAt(fault.WrongNotice, atNode(node))
	if !n.p.IsScope() && !n.p.Server.Wire04 && n.chance("nemesis.stranger", choice.ProbOne/3) {
		n.servers.announceUnknownLeader(node)
		return
	}
	n.servers.sendNotices(node, int16(n.choose("nemesis.named-leader", n.p.Nodes)))
}

// sendUnsolicited may make a node send an unsolicited reply on one authenticated connection. It considers the
// connections in order, skipping those to a paused node, and gives each a 50% chance of being chosen.
func (n *nemesis) sendUnsolicited() {
	for c := range n.servers.server.Sessions {
		session := &n.servers.server.Sessions[c]
		if !session.Open || !session.Authenticated || n.pause.hasNode(session.Node) {
			continue
		}
		if n.choose("nemesis.target", 2) == 0 {
			n.byzantine.sendUnsolicited(int32(c), fault.Unsolicited)
			return
		}
	}
}

// closeClient closes a random client, even one with requests in flight. It acts only near the end of the workload, and
// does nothing if the client is paused or already closing.
func (n *nemesis) closeClient() {
	c := n.anyClient()
	if !n.workload.mayClose() || n.clients.all[c].closing || n.clientPaused(c) {
		return
	}
	n.workload.closeClient(c, fault.CloseClient)
}

// clockJumps lists the amounts by which a client's clock can jump.
var clockJumps = [...]clock.Time{10 * clock.Millisecond, clock.Second, 60 * clock.Second, -10 * clock.Millisecond,
	-clock.Second, -5 * clock.Second}

// jumpClock makes a random client's clock jump forward or backward. Under the WallClockJump fault, only the wall clock
// jumps.
func (n *nemesis) jumpClock() {
	c := n.anyClient()
	by := clockJumps[n.withStream(choice.Clocks).choose("nemesis.clock-jump-by", len(clockJumps))]

	// The simulator does not keep a wall clock for the client, so it has to deliver a wall-clock jump as an input. A
	// paused or closed client cannot receive that input.
	running := !n.clientPaused(c) && !n.clients.all[c].closed
	if running && n.draws(fault.WallClockJump) {
		n.jumpWallClock(c, by)
		return
	}

	n.clients.jumpClock(c, by)
}

// jumpWallClock shifts client c's wall clock by the given amount without changing its monotonic clock.
func (n *nemesis) jumpWallClock(c int, by clock.Time) {
	n.clients.begin(trace.FaultInjected, c).Jump = by
	n.inject(fault.WallClockJump)

	n.clients.newInput(adapter.Tick).Jump = by
	n.clients.step(c)
}

// endBurst disables faults and starts a healthy period. It ends any pause or partition, restarts any crashed node, and
// ensures that there is a leader. Permanently broken nodes stay broken.
func (n *nemesis) endBurst() {
	n.healthy = true
	if n.p.Nemesis.OnceAt == 0 {
		n.grantsToBurst = n.drawHealthyGrants()
	}
	n.queue.Clear(n.firstSlot[nemesisTurn])
	n.endPause()
	n.endPartition()
	n.net.Heal(&n.queue)
	n.restartNode()
	n.servers.heal()

	n.begin(trace.FaultsEnded)
	n.emit()
}
