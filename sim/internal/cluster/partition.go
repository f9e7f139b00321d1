package cluster

import (
	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/network"
)

// A partition holds back the traffic in one direction between a client and a node. The zero value is no partition.
type partition struct {
	active   bool
	from, to network.Host
}

// encode appends the state of the partition, for the model checker.
func (p *partition) encode(e *encoder) {
	e.Bool(p.active)
	if p.active {
		e.Uint(uint64(p.from), uint64(p.to))
	}
}

// togglePartition ends the current partition, if there is one. Otherwise it starts one, for which it draws the node,
// the client and the direction.
func (n *nemesis) togglePartition() {
	if n.partition.active {
		n.endPartition()
		return
	}

	n.injectAt(fault.Partition, nowhere)
	node := network.Host(n.anyNode())
	client := n.clientHost(n.anyClient())
	n.partition = partition{active: true, from: client, to: node}
	if n.choose("nemesis.direction", 2) == 1 {
		n.partition = partition{active: true, from: node, to: client}
	}
	n.net.Partition(&n.queue, n.partition.from, n.partition.to, true)
	n.tracePartition(trace.PartitionBegan)
}

// endPartition ends the current partition, if there is one, so that the traffic flows again.
func (n *nemesis) endPartition() {
	if n.partition.active {
		n.net.Partition(&n.queue, n.partition.from, n.partition.to, false)
		n.tracePartition(trace.PartitionEnded)
		n.partition = partition{}
	}
}

// tracePartition emits an event of the given kind that says whom the partition separates, if tracing is on.
func (n *nemesis) tracePartition(kind trace.Kind) {
	if n.log.trace == nil {
		return
	}
	p := &n.partition
	v := n.begin(kind)
	v.Node = int16(min(p.from, p.to)) // The hosts of the nodes come first.
	v.Client = int16(max(p.from, p.to) - n.clientHost(0))
	v.ToNode = p.from > p.to
	n.emitDetail()
}
