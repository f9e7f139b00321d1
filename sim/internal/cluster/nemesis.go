package cluster

import (
	"ticketing/model/trace"
	"ticketing/network"
	"ticketing/sim/choice"
	"ticketing/sim/clock"
)

// nemesis injects the faults of whole processes and connections: leaders step down, nodes crash, clocks jump. It has a
// budget, and stops when the faults end.
type nemesis struct {
	*env
	net       *network.Net
	servers   *servers
	clients   *clients
	callers   *workload
	byzantine *byzantine
	pause     pause
	left      int   // what is left of the budget
	down      int16 // the node that is to restart, or -1: at most one is down
	blocked   bool  // one direction between two hosts is blocked
	from, to  network.Host
}

func (n *nemesis) reset() {
	n.left, n.down, n.blocked = n.p.Nemesis.Budget, -1, false
	n.from, n.to = 0, 0
	n.pause.host = -1
}

func (n *nemesis) armNext() {
	if n.left == 0 || n.healed {
		n.queue.Clear(n.slot[nemesisTurn])
		return
	}
	n.arm(n.slot[nemesisTurn], n.p.Nemesis.Every)
}

// act injects at most one fault of each kind.
func (n *nemesis) act() {
	n.left--
	p := &n.p.Nemesis
	for _, f := range [...]struct {
		stream choice.Stream
		name   string
		odds   uint16
		inject func(*nemesis)
	}{
		{choice.Server, "nemesis.step-down", p.StepDownProb, (*nemesis).stepDown},
		{choice.Server, "nemesis.crash", p.CrashProb, (*nemesis).crash},
		{choice.Server, "nemesis.reset", p.ResetProb, (*nemesis).resetConn},
		{choice.Server, "nemesis.block", p.PartitionProb, (*nemesis).block},
		{choice.Server, "nemesis.notice", p.NoticeProb, (*nemesis).notify},
		{choice.Server, "nemesis.unsolicited", p.UnsolicitedProb, (*nemesis).unsolicited},
		{choice.Server, "nemesis.close-client", p.CloseClientProb, (*nemesis).closeClient},
		{choice.Clocks, "nemesis.pause-node", p.PauseNodeProb, (*nemesis).pauseNode},
		{choice.Clocks, "nemesis.pause-client", p.PauseClientProb, (*nemesis).pauseClient},
		{choice.Clocks, "nemesis.clock-jump", p.ClockJumpProb, (*nemesis).jumpClock},
		{choice.Workload, "nemesis.restart-client", p.RestartClientProb, (*nemesis).restartClient},
	} {
		if n.chance(f.stream, f.name, f.odds) {
			f.inject(n)
		}
	}
	n.servers.jumpLeaderClock()
	n.armNext()
}

// stepDown takes the lead from the leader. It learns that at once, or when it tries to commit.
func (n *nemesis) stepDown() {
	old := n.servers.service.Leader
	if old < 0 {
		return
	}
	n.env.begin(trace.FaultInjected).Fault = "nemesis.step-down"
	n.emit()
	n.servers.clearLeader()
	if !n.chance(choice.Server, "nemesis.unaware", choice.ProbOne/2) && !n.pause.node(old) {
		n.servers.service.StepDown(old)
	}
}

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
	return int16(n.choose(choice.Server, "nemesis.target", n.p.Nodes))
}

func (n *nemesis) anyClient() int { return n.choose(choice.Server, "nemesis.target", n.p.Clients) }

func (n *nemesis) restartNode() {
	if n.down >= 0 {
		n.servers.restart(n.down)
		n.down = -1
	}
}

func (n *nemesis) resetConn() {
	sessions := n.servers.service.Sessions
	c := n.pick(choice.Server, "nemesis.target", len(sessions), func(c int) bool { return sessions[c].Open })
	if c >= 0 {
		n.servers.beginOn(trace.FaultInjected, int32(c)).Fault = "nemesis.reset"
		n.emit()
		n.net.Cut(&n.queue, n.src, network.Conn(c))
	}
}

// block blocks one direction between a client and a node, or ends the block that there is.
func (n *nemesis) block() {
	if n.blocked {
		n.unblock()
		return
	}
	n.env.begin(trace.FaultInjected).Fault = "nemesis.block"
	n.emit()
	node := network.Host(n.anyNode())
	client := n.clientHost(n.anyClient())
	n.from, n.to = client, node
	if n.choose(choice.Server, "nemesis.direction", 2) == 1 {
		n.from, n.to = node, client
	}
	n.blocked = true
	n.net.Partition(&n.queue, n.from, n.to, true)
}

func (n *nemesis) unblock() {
	if n.blocked {
		n.blocked = false
		n.net.Partition(&n.queue, n.from, n.to, false)
	}
}

// notify makes a node send L with any node as the leader.
func (n *nemesis) notify() {
	node := n.anyNode()
	n.servers.sendNotices(node, int16(n.choose(choice.Server, "nemesis.named-leader", n.p.Nodes)))
}

// unsolicited makes a node send a grant that was not asked for.
func (n *nemesis) unsolicited() {
	for i := range n.servers.service.Sessions {
		v := &n.servers.service.Sessions[i]
		if v.Open && v.Hello && !n.pause.node(v.Node) && n.choose(choice.Server, "nemesis.target", 2) == 0 {
			n.byzantine.sendUnsolicited(int32(i))
			return
		}
	}
}

// closeClient closes a client, whatever it has under way.
func (n *nemesis) closeClient() {
	if c := n.anyClient(); !n.clients.all[c].closing && !n.pause.client(c) {
		n.callers.close(c)
	}
}

// pauseNode pauses a node, most often the leader. The others may elect another meanwhile: then two believe that they
// lead.
func (n *nemesis) pauseNode() {
	s := &n.servers.service
	node := s.Leader
	if node < 0 || n.choose(choice.Clocks, "nemesis.pause-any", 4) == 3 {
		node = n.anyNode()
	}
	if n.pause.host >= 0 || !s.Nodes[node].Up {
		return
	}
	n.pause.begin(network.Host(node))
	if node == s.Leader && len(s.Nodes) > 1 && n.choose(choice.Clocks, "nemesis.replace-leader", 2) == 0 {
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

// clockJumps are by how much the clock of a client jumps.
var clockJumps = [...]clock.Time{10 * clock.Millisecond, clock.Second, 60 * clock.Second, -10 * clock.Millisecond,
	-clock.Second, -5 * clock.Second}

func (n *nemesis) jumpClock() {
	c := n.anyClient()
	by := clockJumps[n.choose(choice.Clocks, "nemesis.clock-jump-by", len(clockJumps))]
	n.clients.all[c].clock.Jump(n.queue.Now(), by)
	n.clients.begin(trace.ClockJumped, c).Jump = by
	n.emit()
	n.clients.armTimer(c)
}

// restartClient ends a client process and starts it again. Its operations end with it; its callers go on.
func (n *nemesis) restartClient() {
	c := n.anyClient()
	if n.clients.all[c].closing || n.lives[c]+1 >= trace.MaxIncarnations {
		return
	}
	if n.pause.client(c) {
		n.pause.end()
	}
	n.clients.crash(c)
	n.callers.crashed(c)
}

// heal ends the faults: from here on the service works, and the world must come to rest.
func (n *nemesis) heal() {
	n.healed = true
	n.queue.Clear(n.slot[nemesisTurn])
	n.pause.end()
	n.unblock()
	n.net.Heal(&n.queue)
	n.restartNode()
	n.queue.Clear(n.slot[nodeRestart])
	n.servers.heal()
	n.env.begin(trace.FaultsEnded)
	n.emit()
}

func (n *nemesis) copyFrom(src *nemesis) {
	n.left, n.down = src.left, src.down
	n.blocked, n.from, n.to = src.blocked, src.from, src.to
	n.pause.host, n.pause.until = src.pause.host, src.pause.until
}

func (n *nemesis) append(e *encoder) {
	e.Uint(uint64(n.left), uint64(n.down+1), uint64(n.pause.host+1))
	e.Bool(n.blocked)
	if n.blocked {
		e.Uint(uint64(n.from), uint64(n.to))
	}
	if n.pause.host >= 0 {
		e.Uint(uint64(max(0, n.pause.until-e.now)))
	}
}
