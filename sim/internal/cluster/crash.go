package cluster

import (
	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/network"
)

// A crash records the node that has crashed and is waiting for its restart. There is at most one at a time, and the
// zero value means none. Clients need no such record, because they restart at once.
type crash struct {
	active bool
	node   int16
}

// encode appends the state of c for the model checker.
func (c *crash) encode(e *encoder) {
	e.Bool(c.active)
	if c.active {
		e.Uint(uint64(c.node))
	}
}

// crashNode draws a node, ends its process and schedules its restart. It does nothing while another crashed node is
// waiting for its restart.
func (n *nemesis) crashNode() {
	if n.crash.active {
		return
	}
	node := n.anyNode()
	if !n.servers.server.Nodes[node].Up { // The node is down for good, and must not get a restart.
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

// restartNode brings the crashed node back, if there is one, as a follower that knows no leader.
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

// crashClient draws a client, ends its process and starts a new incarnation at once. Its open calls are lost, and its
// callers continue. It does nothing if the client is being closed, or has had as many incarnations as a trace allows.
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
