package nemesis

import (
	"ticketing/model/fault"
	"ticketing/model/state"
	"ticketing/model/trace"
	"ticketing/network"
	"ticketing/sim/internal/cluster/env"
)

// A partition blocks traffic in one direction between a client and a node. The zero value means no partition.
type partition struct {
	active   bool
	from, to network.Host
}

// encode appends the partition's state for the model checker.
func (p *partition) encode(e *state.Encoder) {
	e.Bool(p.active)
	if p.active {
		e.Uint(uint64(p.from), uint64(p.to))
	}
}

// togglePartition ends the current partition, if any. Otherwise it starts one with a random node, client and direction.
func (n *Nemesis) togglePartition() {
	if n.partition.active {
		n.endPartition()
		return
	}

	n.env.InjectAt(fault.Partition, env.NoTarget)
	node := network.Host(n.anyNode())
	client := n.env.ClientHost(n.anyClient())
	n.partition = partition{active: true, from: client, to: node}
	if n.env.Choose("nemesis.direction", 2) == 1 {
		n.partition = partition{active: true, from: node, to: client}
	}
	n.env.Net.Partition(&n.env.Queue, n.partition.from, n.partition.to, true)
	n.tracePartition(trace.PartitionBegan)
}

// endPartition ends the current partition, if any, and lets traffic flow again.
func (n *Nemesis) endPartition() {
	if n.partition.active {
		n.env.Net.Partition(&n.env.Queue, n.partition.from, n.partition.to, false)
		n.tracePartition(trace.PartitionEnded)
		n.partition = partition{}
	}
}

// tracePartition emits an event of the given kind identifying the partitioned client and node, if tracing is enabled.
func (n *Nemesis) tracePartition(kind trace.Kind) {
	if !n.env.Tracing() {
		return
	}
	p := &n.partition
	v := n.env.Begin(kind)
	v.Node = int16(min(p.from, p.to)) // Nodes have lower host numbers than clients.
	v.Client = int16(max(p.from, p.to) - n.env.ClientHost(0))
	v.ToNode = p.from > p.to
	n.env.EmitDetail()
}
