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
	component   `state:"own"`
	net         *network.Net `state:"own"`
	servers     *servers     `state:"own"`
	clients     *clients     `state:"own"`
	workload    *workload    `state:"own"`
	byzantine   *byzantine   `state:"own"`
	pause       pause
	calm        int          // grants until the next burst, or 0
	left        int          // remaining turns
	down        int16        // the crashed node, or -1
	partitioned bool         // a one-way partition is in effect
	from, to    network.Host // direction of the partition
}

func (n *nemesis) reset() {
	n.calm = 0
	n.left = 0
	n.down = -1
	n.partitioned = false
	n.from, n.to = 0, 0
	n.pause.host = -1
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
	case n.choose("nemesis.first-burst", 5) == 0:
		n.beginBurst()
	default:
		n.calm = min(n.drawCalm(), 1+n.p.Ops/16)
	}
}

// drawCalm draws the number of grants in a healthy period, log-uniformly.
func (n *nemesis) drawCalm() int { return max(1, n.p.Nemesis.CalmMax>>n.choose("nemesis.calm", 4)) }

// countGrant begins a burst if the healthy period is over, and the recovery phase cannot have begun.
func (n *nemesis) countGrant() {
	if n.calm > 0 && (n.opsLeft > 0 || !n.p.Recovery) {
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

// act takes one turn, injecting at most one fault of each kind.
func (n *nemesis) act() {
	n.left--
	p := &n.p.Nemesis
	for _, f := range [...]struct {
		stream choice.Stream
		name   string
		prob   uint16
		inject func(*nemesis)
	}{
		{choice.Server, "nemesis.step-down", p.StepDownProb, (*nemesis).stepDown},
		{choice.Server, "nemesis.break-leader", p.BreakLeaderProb, (*nemesis).breakLeader},
		{choice.Server, "nemesis.crash", p.CrashProb, (*nemesis).crash},
		{choice.Server, "nemesis.reset", p.ResetProb, (*nemesis).resetConn},
		{choice.Server, "nemesis.partition", p.PartitionProb, (*nemesis).togglePartition},
		{choice.Server, "nemesis.notice", p.NoticeProb, (*nemesis).notify},
		{choice.Server, "nemesis.unsolicited", p.UnsolicitedProb, (*nemesis).unsolicited},
		{choice.Server, "nemesis.close-client", p.CloseClientProb, (*nemesis).closeClient},
		{choice.Clocks, "nemesis.pause-node", p.PauseNodeProb, (*nemesis).pauseNode},
		{choice.Clocks, "nemesis.pause-client", p.PauseClientProb, (*nemesis).pauseClient},
		{choice.Clocks, "nemesis.clock-jump", p.ClockJumpProb, (*nemesis).jumpClock},
		{choice.Workload, "nemesis.restart-client", p.RestartClientProb, (*nemesis).restartClient},
	} {
		if n.on(f.stream).chance(f.name, f.prob) {
			f.inject(n)
		}
	}

	n.servers.jumpLeaderClock()
	n.armNext()
}

// stepDown deposes the leader, which finds out either at once or when it tries to commit.
func (n *nemesis) stepDown() {
	old := n.servers.server.Leader
	if old < 0 {
		return
	}

	n.begin(trace.FaultInjected).Fault = fault.StepDown
	n.emit()

	n.servers.clearLeader()
	if !n.chance("nemesis.unaware", choice.ProbOne/2) && !n.pause.node(old) {
		n.servers.server.StepDown(old)
	}
}

func (n *nemesis) breakLeader() { n.servers.breakLeader() }

func (n *nemesis) crash() {
	if n.down >= 0 {
		return
	}
	n.down = n.anyNode()
	if n.pause.node(n.down) {
		n.pause.end()
	}
	n.servers.crash(n.down)
	n.arm(n.slot[nodeRestart], n.p.Nemesis.Restart)
}

func (n *nemesis) anyNode() int16 {
	return int16(n.choose("nemesis.target", n.p.Nodes))
}

func (n *nemesis) anyClient() int { return n.choose("nemesis.target", n.p.Clients) }

func (n *nemesis) restartNode() {
	if n.down >= 0 {
		n.servers.restart(n.down)
		n.down = -1
	}
}

func (n *nemesis) resetConn() {
	sessions := n.servers.server.Sessions
	c := n.chooseWhere("nemesis.target", len(sessions), func(c int) bool { return sessions[c].Open })
	if c >= 0 {
		n.servers.inject(int32(c), fault.NemesisReset)
		n.net.Cut(&n.queue, n.src, network.Conn(c))
	}
}

// togglePartition starts a one-way partition between a client and a node, or ends the current one.
func (n *nemesis) togglePartition() {
	if n.partitioned {
		n.endPartition()
		return
	}

	n.begin(trace.FaultInjected).Fault = fault.Partition
	n.emit()

	node := network.Host(n.anyNode())
	client := n.clientHost(n.anyClient())
	n.from, n.to = client, node
	if n.choose("nemesis.direction", 2) == 1 {
		n.from, n.to = node, client
	}
	n.partitioned = true
	n.net.Partition(&n.queue, n.from, n.to, true)
}

func (n *nemesis) endPartition() {
	if n.partitioned {
		n.partitioned = false
		n.net.Partition(&n.queue, n.from, n.to, false)
	}
}

// notify makes a node send L, naming an arbitrary node as the leader.
func (n *nemesis) notify() {
	node := n.anyNode()
	n.servers.sendNotices(node, int16(n.choose("nemesis.named-leader", n.p.Nodes)))
}

// unsolicited may send an unsolicited reply on one authenticated connection.
func (n *nemesis) unsolicited() {
	for i := range n.servers.server.Sessions {
		v := &n.servers.server.Sessions[i]
		if v.Open && v.Authenticated && !n.pause.node(v.Node) && n.choose("nemesis.target", 2) == 0 {
			n.byzantine.sendUnsolicited(int32(i))
			return
		}
	}
}

// closeClient closes a client, even if it has requests in flight.
func (n *nemesis) closeClient() {
	if c := n.anyClient(); n.workload.mayClose() && !n.clients.all[c].closing && !n.pause.client(c) {
		n.workload.close(c)
	}
}

// pauseNode pauses a node, usually the leader. The others may elect a new leader meanwhile, causing a split brain.
func (n *nemesis) pauseNode() {
	s := &n.servers.server
	node := s.Leader
	if node < 0 || n.on(choice.Clocks).choose("nemesis.pause-any", 4) == 3 {
		node = n.anyNode()
	}
	if n.pause.host >= 0 || !s.Nodes[node].Up {
		return
	}

	n.pause.begin(network.Host(node))
	if node == s.Leader && len(s.Nodes) > 1 && n.on(choice.Clocks).choose("nemesis.replace-leader", 2) == 0 {
		n.servers.armElection()
	}
}

func (n *nemesis) pauseClient() {
	if n.pause.host >= 0 {
		return
	}
	c := n.anyClient()
	n.pause.begin(n.clientHost(c))
}

// clockJumps lists the amounts by which a client's clock can jump.
var clockJumps = [...]clock.Time{10 * clock.Millisecond, clock.Second, 60 * clock.Second, -10 * clock.Millisecond,
	-clock.Second, -5 * clock.Second}

func (n *nemesis) jumpClock() {
	c := n.anyClient()
	by := clockJumps[n.on(choice.Clocks).choose("nemesis.clock-jump-by", len(clockJumps))]
	running := !n.pause.client(c) && !n.clients.all[c].closed
	if n.clients.adapter.WallClock && running && n.on(choice.Clocks).choose("nemesis.wall-clock", 2) == 1 {
		n.jumpWallClock(c, by)
		return
	}
	n.clients.all[c].clock.Jump(n.queue.Now(), by)
	n.clients.begin(trace.ClockJumped, c).Jump = by
	n.emit()
	n.clients.armTimer(c)
}

// jumpWallClock sets the time of day of client c, and leaves its monotonic clock alone.
func (n *nemesis) jumpWallClock(c int, by clock.Time) {
	e := n.clients.begin(trace.FaultInjected, c)
	e.Fault = fault.WallClockJump
	e.Jump = by
	n.emit()

	n.clients.newInput(adapter.Tick).Jump = by
	n.clients.step(c)
}

// restartClient crashes and restarts a client. Its pending operations are lost, and its callers continue.
func (n *nemesis) restartClient() {
	c := n.anyClient()
	if n.clients.all[c].closing || n.incarnations[c]+1 >= trace.MaxIncarnations {
		return
	}
	if n.pause.client(c) {
		n.pause.end()
	}
	n.clients.crash(c)
	n.workload.crashed(c)
}

// heal ends a burst.
func (n *nemesis) heal() {
	n.healed = true
	n.calm = n.drawCalm()
	n.queue.Clear(n.slot[nemesisTurn])
	n.pause.end()
	n.endPartition()
	n.net.Heal(&n.queue)
	n.restartNode()
	n.queue.Clear(n.slot[nodeRestart])
	n.servers.heal()

	n.begin(trace.FaultsEnded)
	n.emit()
}

func (n *nemesis) copyFrom(src *nemesis) {
	n.calm = src.calm
	n.left = src.left
	n.down = src.down
	n.partitioned = src.partitioned
	n.from = src.from
	n.to = src.to
	n.pause.host = src.pause.host
	n.pause.until = src.pause.until
}

func (n *nemesis) encode(e *encoder) {
	e.Uint(uint64(n.calm), uint64(n.left), uint64(n.down+1), uint64(n.pause.host+1))
	e.Bool(n.partitioned)
	if n.partitioned {
		e.Uint(uint64(n.from), uint64(n.to))
	}
	if n.pause.host >= 0 {
		e.Uint(uint64(max(0, n.pause.until-e.now)))
	}
}
