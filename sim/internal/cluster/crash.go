package cluster

import (
	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/network"
)

// A crash records a crashed node that is waiting to restart. There is at most one at a time, and the zero value means
// none. Crashed clients restart immediately, so they need no such record.
type crash struct {
	active bool
	node   int16
}

// encode appends the crash state for the model checker.
func (c *crash) encode(e *encoder) {
	e.Bool(c.active)
	if c.active {
		e.Uint(uint64(c.node))
	}
}

// crashNode kills a random node and schedules its restart. It does nothing if another crashed node is still waiting to
// restart.
func (n *nemesis) crashNode() {
	if n.crash.active {
		return
	}
	node := n.anyNode()
	// No crash is active, so a node that is down is permanently broken and must not be restarted.
	if !n.servers.server.Nodes[node].Up {
		return
	}
	n.crash = crash{active: true, node: node}
	if n.pause.hasNode(node) {
		n.endPause()
	}

	n.servers.begin(trace.NodeCrashed, node)
	n.inject(fault.NodeCrash)
	n.servers.stop(node)
	n.arm(n.firstSlot[nodeRestart], n.p.Nemesis.Restart)
}

// restartNode restarts the crashed node, if any, as a follower with no known leader.
func (n *nemesis) restartNode() {
	if !n.crash.active {
		return
	}
	node := n.crash.node
	n.crash = crash{}
	n.queue.Clear(n.firstSlot[nodeRestart])

	n.servers.begin(trace.NodeRestarted, node)
	n.emit()
	n.servers.server.Nodes[node].Up = true
	n.net.SetListening(network.Host(node), true)
}

// crashClient kills a random client's process and restarts it immediately. Pending calls are lost, and the workload
// continues on the new process. A client is spared if it is closing or has already restarted the maximum number of
// times.
func (n *nemesis) crashClient() {
	c := n.anyClient()
	if n.clients.all[c].closing || n.incarnations[c]+1 >= trace.MaxIncarnations {
		return
	}
	if n.clientPaused(c) {
		n.endPause()
	}

	n.clients.begin(trace.ClientCrashed, c)
	n.inject(fault.ClientCrash)
	n.clients.exit(c)
	n.incarnations[c]++
	n.clients.start(c)
	n.workload.crashed(c)
}
