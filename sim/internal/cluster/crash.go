package cluster

import (
	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/network"
)

// A crash keeps one node at a time down until it restarts. The zero value is no crash.
type crash struct {
	active bool
	node   int16
}

func (c *crash) encode(e *encoder) {
	e.Bool(c.active)
	if c.active {
		e.Uint(uint64(c.node))
	}
}

func (n *nemesis) crashNode() {
	if n.crash.active {
		return
	}
	node := n.anyNode()
	if !n.servers.server.Nodes[node].Up { // it is down for good, and must not restart
		return
	}
	n.crash = crash{active: true, node: node}
	if n.pause.node(node) {
		n.endPause()
	}

	n.servers.begin(trace.NodeCrashed, node)
	n.inject(fault.NodeCrash)
	n.servers.stop(node)
	n.arm(n.slot[nodeRestart], n.p.Nemesis.Restart)
}

// restartNode brings the crashed node back, if there is one, as a follower that knows no leader.
func (n *nemesis) restartNode() {
	if !n.crash.active {
		return
	}
	node := n.crash.node
	n.crash = crash{}
	n.queue.Clear(n.slot[nodeRestart])

	n.servers.begin(trace.NodeRestarted, node)
	n.emit()
	n.servers.server.Nodes[node].Up = true
	n.net.SetListening(network.Host(node), true)
}

// crashClient crashes and restarts a client. Its pending operations are lost, and its callers continue.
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
