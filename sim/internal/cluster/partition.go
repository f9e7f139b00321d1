package cluster

import (
	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/network"
)

// A partition blocks traffic in one direction between a client and a node. The zero value means no partition.
type partition struct {
	active   bool
	from, to network.Host
}

// encode appends the partition's state for the model checker.
func (p *partition) encode(e *encoder) {
	e.Bool(p.active)
	if p.active {
		e.Uint(uint64(p.from), uint64(p.to))
	}
}

// togglePartition ends the current partition, if any. Otherwise it starts one with a random node, client and direction.
func (n *nemesis) togglePartition() {
	if n.partition.active {
		n.endPartition()
		return
	}

	n.injectAt(fault.Partition, noTarget)
	node := network.Host(n.anyNode())
	client := n.clientHost(n.anyClient())
	n.partition = partition{active: true, from: client, to: node}
	if n.choose("nemesis.direction", 2) == 1 {
		n.partition = partition{active: true, from: node, to: client}
	}
	n.net.Partition(&n.queue, n.partition.from, n.partition.to, true)
	n.tracePartition(trace.PartitionBegan)
}

// endPartition ends the current partition, if any, and lets traffic flow again.
func (n *nemesis) endPartition() {
	if n.partition.active {
		n.net.Partition(&n.queue, n.partition.from, n.partition.to, false)
		n.tracePartition(trace.PartitionEnded)
		n.partition = partition{}
	}
}

// tracePartition emits an event of the given kind identifying the partitioned client and node, if tracing is enabled.
func (n *nemesis) tracePartition(kind trace.Kind) {
	if n.log.trace == nil {
		return
	}
	p := &n.partition
	v := n.begin(kind)
	v.Node = int16(min(p.from, p.to)) // Nodes have lower host numbers than clients.
	v.Client = int16(max(p.from, p.to) - n.clientHost(0))
	v.ToNode = p.from > p.to
	n.emitDetail()
}
