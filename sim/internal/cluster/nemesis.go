package cluster

import (
	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/network"
	"ticketing/sim/adapter"
	"ticketing/sim/engine/choice"
	"ticketing/sim/engine/clock"
)

// nemesis divides a run into bursts of faults and healthy periods. A burst lasts for a time. A healthy period lasts
// until a number of locks have been granted, so that the clients get work done however slow the cluster is.
//
// During a burst the nemesis also takes turns of its own, up to NemesisParams.Budget. In each it may inject faults that
// strike a whole process or connection, such as crashes and partitions.
type nemesis struct {
	component `state:"own"`
	net       *network.Net `state:"own"`
	servers   *servers     `state:"own"`
	clients   *clients     `state:"own"`
	workload  *workload    `state:"own"`
	byzantine *byzantine   `state:"own"`
	nemesisState
}

// nemesisState is the part of the nemesis that changes during a run. It is copied by assignment, and is zero when a run
// begins. Each fault that lasts has a type and a file of its own.
type nemesisState struct {
	grantsToBurst int // how many more grants the healthy period lasts, or 0 if no grant will begin a burst
	turnsLeft     int // how many more turns the nemesis may take in this burst
	crash         crash
	partition     partition
	pause         pause
}

// encode appends the state of the nemesis for the model checker.
func (n *nemesisState) encode(e *encoder) {
	e.Uint(uint64(n.grantsToBurst), uint64(n.turnsLeft))
	n.crash.encode(e)
	n.partition.encode(e)
	n.pause.encode(e)
}

// start decides whether a run begins with a burst or with a healthy period. A scope is a single burst that never ends.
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
		n.arm(n.firstSlot[nemesisTurn], Window{Min: p.OnceAt, Max: p.OnceAt})
	case p.BurstFirst || n.choose("nemesis.first-burst", 5) == 0:
		n.beginBurst()
	default:
		// The first healthy period is limited to a small part of the run, or a short run could end before any fault.
		n.grantsToBurst = min(n.drawHealthyGrants(), 1+n.p.Ops/16)
	}
}

// drawHealthyGrants draws for how many grants a healthy period lasts: all, a half, a quarter or an eighth of CalmMax,
// and at least one.
func (n *nemesis) drawHealthyGrants() int {
	return max(1, n.p.Nemesis.CalmMax>>n.choose("nemesis.calm", 4))
}

// countGrant is called for each grant that a caller receives. It counts down the healthy period, and begins the next
// burst when that is over.
func (n *nemesis) countGrant() {
	if n.grantsToBurst == 0 {
		return
	}
	if n.workload.rest.begun { // The callers are about to pause for long, so a burst would find no calls to strike.
		return
	}
	if n.p.Recovery && n.opsLeft == 0 { // The recovery phase may have begun, and no burst may disturb it.
		return
	}

	n.grantsToBurst--
	if n.grantsToBurst == 0 {
		n.beginBurst()
	}
}

// beginBurst turns the faults on, in the cluster and in the network. It schedules the first turn of the nemesis and the
// end of the burst.
func (n *nemesis) beginBurst() {
	n.begin(trace.FaultsBegan)
	n.emit()

	n.healthy = false
	n.net.Resume() // The network resumes its faults.
	n.turnsLeft = n.p.Nemesis.Budget
	n.armNextTurn()
	n.arm(n.firstSlot[endOfBurst], n.p.Nemesis.Burst)
	n.expectWorkUntil(n.burstEnd())
}

// burstEnd returns the latest time at which the current burst can end. In a healthy period it returns the present time.
func (n *nemesis) burstEnd() clock.Time {
	if n.healthy {
		return n.queue.Now()
	}
	_, latest := n.queue.Window(n.firstSlot[endOfBurst])
	return latest
}

// armNextTurn schedules the next turn of the nemesis, if it has any left in this burst.
func (n *nemesis) armNextTurn() {
	if n.turnsLeft == 0 {
		n.queue.Clear(n.firstSlot[nemesisTurn])
		return
	}
	n.arm(n.firstSlot[nemesisTurn], n.p.Nemesis.Every)
}

// turnFaults has the faults that the nemesis draws in each turn, in the order of the draws. Each function picks a
// target, and injects its fault if there is one.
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

// act takes one turn of the nemesis. It draws each of the turnFaults once, and tries to inject those that strike.
func (n *nemesis) act() {
	if n.healthy { // The only turn outside a burst is the one at NemesisParams.OnceAt.
		n.beginBurst()
		return
	}

	n.turnsLeft--
	for _, f := range &turnFaults {
		if n.draws(f.fault) {
			f.try(n)
		}
	}
	n.armNextTurn()
}

// stepDown deposes the leader, if there is one, and calls an election. Half of the time the old leader learns of that
// at once, unless it is paused. Otherwise it goes on accepting requests until it tries to commit one.
func (n *nemesis) stepDown() {
	old := n.servers.server.Leader
	if old < 0 {
		return
	}

	n.injectAt(fault.StepDown, nowhere)
	n.servers.clearLeader()
	unaware := n.chance("nemesis.unaware", choice.ProbOne/2)
	if !unaware && !n.pause.hasNode(old) {
		n.servers.server.StepDown(old)
	}
}

// anyNode draws the node that a fault strikes.
func (n *nemesis) anyNode() int16 {
	return int16(n.choose("nemesis.target", n.p.Nodes))
}

// anyClient draws the client that a fault strikes.
func (n *nemesis) anyClient() int { return n.choose("nemesis.target", n.p.Clients) }

// resetConn draws one of the connections that a node has open, if there are any, and resets it.
func (n *nemesis) resetConn() {
	sessions := n.servers.server.Sessions
	c := n.chooseWhere("nemesis.target", len(sessions), func(c int) bool { return sessions[c].Open })
	if c >= 0 {
		n.injectAt(fault.NemesisReset, n.servers.atConn(int32(c)))
		n.net.Cut(&n.queue, n.src, network.Conn(c))
	}
}

// sendWrongNotice makes a node send its clients an L that names an arbitrary node as the leader. One time in three
// it names a stranger instead, except in a scope, and on wire 0.4, which has no addresses in its frames.
func (n *nemesis) sendWrongNotice() {
	node := n.anyNode()
	n.injectAt(fault.WrongNotice, atNode(node))
	if !n.p.IsScope() && !n.p.Server.Wire04 && n.chance("nemesis.stranger", choice.ProbOne/3) {
		n.servers.nameStranger(node)
		return
	}
	n.servers.sendNotices(node, int16(n.choose("nemesis.named-leader", n.p.Nodes)))
}

// sendUnsolicited may make a node send a reply that nobody has asked for. It tosses a coin for each connection that has
// completed its handshake with a node that is not paused, and uses the first that wins.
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

// closeClient draws a client and closes it, even if it has requests in flight. It does so only near the end of the
// workload, and not to a client that is paused or is being closed already.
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

// jumpClock draws a client and makes its clock jump forward or back. With the fault WallClockJump, only its time of day
// jumps.
func (n *nemesis) jumpClock() {
	c := n.anyClient()
	by := clockJumps[n.withStream(choice.Clocks).choose("nemesis.clock-jump-by", len(clockJumps))]

	// The cluster does not keep the time of day, but tells the client of the jump in a step. So the client must be able
	// to take one.
	running := !n.clientPaused(c) && !n.clients.all[c].closed
	if running && n.draws(fault.WallClockJump) {
		n.jumpWallClock(c, by)
		return
	}

	n.clients.jumpClock(c, by)
}

// jumpWallClock moves the time of day of client c by the given amount, and leaves its monotonic clock alone.
func (n *nemesis) jumpWallClock(c int, by clock.Time) {
	n.clients.begin(trace.FaultInjected, c).Jump = by
	n.inject(fault.WallClockJump)

	n.clients.newInput(adapter.Tick).Jump = by
	n.clients.step(c)
}

// endBurst turns the faults off and begins a healthy period. It ends the pause and the partition, restarts the crashed
// node, and sees to it that there is a leader. Nodes that have broken for good stay broken.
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
