package nemesis

import (
	"ticketing/model/state"
	"ticketing/sim/internal/cluster/env"
)

// A crash records a crashed node that is waiting to restart. There is at most one at a time, and the zero value means
// none. Crashed clients restart immediately, so they need no such record.
type crash struct {
	active bool
	node   int16
}

// encode appends the crash state for the model checker.
func (c *crash) encode(e *state.Encoder) {
	e.Bool(c.active)
	if c.active {
		e.Uint(uint64(c.node))
	}
}

// crashNode kills a random node and schedules its restart. It does nothing if another crashed node is still waiting to
// restart.
func (n *Nemesis) crashNode() {
	if n.crash.active {
		return
	}
	node := n.anyNode()
	// No crash is active, so a node that is down is permanently broken and must not be restarted.
	if !n.servers.IsUp(node) {
		return
	}
	n.crash = crash{active: true, node: node}
	if n.env.IsNodePaused(node) {
		n.env.EndPause()
	}

	n.servers.Crash(node)
	n.env.Arm(env.NodeRestart, 0, n.p.Nemesis.Restart)
}

// restartNode restarts the crashed node, if any.
func (n *Nemesis) restartNode() {
	if !n.crash.active {
		return
	}
	node := n.crash.node
	n.crash = crash{}
	n.env.Disarm(env.NodeRestart, 0)
	n.servers.Restart(node)
}

// crashClient kills a random client's process and restarts it immediately. Pending calls are lost, and the workload
// continues on the new process. A client is spared if it is closing or has already restarted the maximum number of
// times.
func (n *Nemesis) crashClient() {
	c := n.anyClient()
	if !n.clients.MayCrash(c) {
		return
	}
	if n.env.IsClientPaused(c) {
		n.env.EndPause()
	}

	n.clients.Crash(c)
	n.workload.Crashed(c)
}
