package cluster

import (
	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/network"
	"ticketing/sim/adapter"
	"ticketing/sim/choice"
	"ticketing/sim/clock"
)

// nemesis begins and ends the bursts of faults. During each, it injects faults into whole processes and connections
// until its budget is spent.
type nemesis struct {
	component `state:"own"`
	net       *network.Net `state:"own"`
	servers   *servers     `state:"own"`
	clients   *clients     `state:"own"`
	workload  *workload    `state:"own"`
	byzantine *byzantine   `state:"own"`
	nemesisState
}

// nemesisState is copied by assignment, and zero when a run begins. Each fault that lasts has a type and a file of its
// own.
type nemesisState struct {
	calm      int // grants until the next burst, or 0
	left      int // remaining turns
	crash     crash
	partition partition
	pause     pause
}

func (n *nemesisState) encode(e *encoder) {
	e.Uint(uint64(n.calm), uint64(n.left))
	n.crash.encode(e)
	n.partition.encode(e)
	n.pause.encode(e)
}

// start begins a run with a burst or with a healthy period, which leaves most of a short run to the faults.
func (n *nemesis) start() {
	if n.p.IsScope() { // it is one burst without an end
		n.begin(trace.FaultsBegan)
		n.emit()
		n.left = n.p.Nemesis.Budget
		n.armNext()
		return
	}

	n.net.Heal(&n.queue)
	switch {
	case n.p.Nemesis.Burst.Max == 0:
	case n.p.Nemesis.OnceAt > 0:
		n.arm(n.slot[nemesisTurn], Window{Min: n.p.Nemesis.OnceAt, Max: n.p.Nemesis.OnceAt})
	case n.choose("nemesis.first-burst", 5) == 0:
		n.beginBurst()
	default:
		n.calm = min(n.drawCalm(), 1+n.p.Ops/16)
	}
}

// drawCalm draws the number of grants in a healthy period, log-uniformly.
func (n *nemesis) drawCalm() int { return max(1, n.p.Nemesis.CalmMax>>n.choose("nemesis.calm", 4)) }

// countGrant begins a burst if the healthy period is over, and the recovery phase cannot have begun. It does not
// count while the callers come to rest, because they would miss that burst.
func (n *nemesis) countGrant() {
	if n.calm > 0 && !n.workload.rest.begun && (n.opsLeft > 0 || !n.p.Recovery) {
		if n.calm--; n.calm == 0 {
			n.beginBurst()
		}
	}
}

func (n *nemesis) beginBurst() {
	n.begin(trace.FaultsBegan)
	n.emit()

	n.healed = false
	n.net.Resume()
	n.left = n.p.Nemesis.Budget
	n.armNext()
	n.arm(n.slot[endOfFaults], n.p.Nemesis.Burst)
	n.extendDeadline(n.burstEnd())
}

// burstEnd returns a time by which the current burst has ended, if there is one, and otherwise the present.
func (n *nemesis) burstEnd() clock.Time {
	if n.healed {
		return n.queue.Now()
	}
	_, latest := n.queue.Window(n.slot[endOfFaults])
	return latest
}

func (n *nemesis) armNext() {
	if n.left == 0 {
		n.queue.Clear(n.slot[nemesisTurn])
		return
	}
	n.arm(n.slot[nemesisTurn], n.p.Nemesis.Every)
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
	{fault.WrongNotice, (*nemesis).notify},
	{fault.Unsolicited, (*nemesis).unsolicited},
	{fault.CloseClient, (*nemesis).closeClient},
	{fault.PauseNode, (*nemesis).pauseNode},
	{fault.PauseClient, (*nemesis).pauseClient},
	{fault.ClockJump, (*nemesis).jumpClock},
	{fault.ClientCrash, (*nemesis).crashClient},
	{fault.LeaseEndsEarly, func(n *nemesis) { n.servers.jumpLeaderClock() }},
}

// act takes one turn, injecting at most one fault of each kind.
func (n *nemesis) act() {
	if n.healed { // The only turn outside a burst is the one at NemesisParams.OnceAt.
		n.beginBurst()
		return
	}

	n.left--
	for _, f := range &turnFaults {
		if n.draws(f.fault) {
			f.try(n)
		}
	}
	n.armNext()
}

// stepDown deposes the leader, which finds out either at once or when it tries to commit.
func (n *nemesis) stepDown() {
	old := n.servers.server.Leader
	if old < 0 {
		return
	}

	n.injectAt(fault.StepDown, nowhere)
	n.servers.clearLeader()
	if !n.chance("nemesis.unaware", choice.ProbOne/2) && !n.pause.node(old) {
		n.servers.server.StepDown(old)
	}
}

func (n *nemesis) anyNode() int16 {
	return int16(n.choose("nemesis.target", n.p.Nodes))
}

func (n *nemesis) anyClient() int { return n.choose("nemesis.target", n.p.Clients) }

func (n *nemesis) resetConn() {
	sessions := n.servers.server.Sessions
	c := n.chooseWhere("nemesis.target", len(sessions), func(c int) bool { return sessions[c].Open })
	if c >= 0 {
		n.injectAt(fault.NemesisReset, n.servers.atConn(int32(c)))
		n.net.Cut(&n.queue, n.src, network.Conn(c))
	}
}

// notify makes a node send L, naming an arbitrary node as the leader.
func (n *nemesis) notify() {
	node := n.anyNode()
	n.injectAt(fault.WrongNotice, atNode(node))
	n.servers.sendNotices(node, int16(n.choose("nemesis.named-leader", n.p.Nodes)))
}

// unsolicited may send an unsolicited reply on one authenticated connection.
func (n *nemesis) unsolicited() {
	for i := range n.servers.server.Sessions {
		v := &n.servers.server.Sessions[i]
		if v.Open && v.Authenticated && !n.pause.node(v.Node) && n.choose("nemesis.target", 2) == 0 {
			n.byzantine.sendUnsolicited(int32(i), fault.Unsolicited)
			return
		}
	}
}

// closeClient closes a client, even if it has requests in flight.
func (n *nemesis) closeClient() {
	if c := n.anyClient(); n.workload.mayClose() && !n.clients.all[c].closing && !n.clientPaused(c) {
		n.workload.close(c, fault.CloseClient)
	}
}

// clockJumps lists the amounts by which a client's clock can jump.
var clockJumps = [...]clock.Time{10 * clock.Millisecond, clock.Second, 60 * clock.Second, -10 * clock.Millisecond,
	-clock.Second, -5 * clock.Second}

func (n *nemesis) jumpClock() {
	c := n.anyClient()
	by := clockJumps[n.on(choice.Clocks).choose("nemesis.clock-jump-by", len(clockJumps))]
	running := !n.clientPaused(c) && !n.clients.all[c].closed
	if running && n.draws(fault.WallClockJump) {
		n.jumpWallClock(c, by)
		return
	}
	n.clients.all[c].clock.Jump(n.queue.Now(), by)
	n.clients.begin(trace.ClockJumped, c).Jump = by
	n.inject(fault.ClockJump)
	n.clients.armTimer(c)
}

// jumpWallClock sets the time of day of client c, and leaves its monotonic clock alone.
func (n *nemesis) jumpWallClock(c int, by clock.Time) {
	n.clients.begin(trace.FaultInjected, c).Jump = by
	n.inject(fault.WallClockJump)

	n.clients.newInput(adapter.Tick).Jump = by
	n.clients.step(c)
}

// heal ends a burst.
func (n *nemesis) heal() {
	n.healed = true
	if n.p.Nemesis.OnceAt == 0 {
		n.calm = n.drawCalm()
	}
	n.queue.Clear(n.slot[nemesisTurn])
	n.endPause()
	n.endPartition()
	n.net.Heal(&n.queue)
	n.restartNode()
	n.servers.heal()

	n.begin(trace.FaultsEnded)
	n.emit()
}
