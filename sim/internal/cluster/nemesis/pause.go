package nemesis

import (
	"ticketing/model/fault"
	"ticketing/network"
	"ticketing/sim/engine/choice"
	"ticketing/sim/engine/clock"
)

// The nemesis decides whom to pause and for how long. Package env postpones the paused process's actions.

// pauseNode pauses a node, usually the leader. The other nodes may elect a new leader in the meantime, causing a split
// brain.
func (n *Nemesis) pauseNode() {
	node := n.servers.Leader()
	if node < 0 || n.env.WithStream(choice.Clocks).Choose("nemesis.pause-any", 4) == 3 {
		node = n.anyNode()
	}
	if n.env.IsPaused() || !n.servers.IsUp(node) {
		return
	}

	n.pauseHost(fault.PauseNode, network.Host(node))
	canBeReplaced := node == n.servers.Leader() && n.p.Nodes > 1
	if canBeReplaced && n.env.WithStream(choice.Clocks).Choose("nemesis.replace-leader", 2) == 0 {
		n.servers.ArmElection()
	}
}

// pauseClient pauses a client, unless some process is already paused.
func (n *Nemesis) pauseClient() {
	if !n.env.IsPaused() {
		n.pauseHost(fault.PauseClient, n.env.ClientHost(n.anyClient()))
	}
}

// pauseHost pauses the process on host h and records the pause as fault f. The duration is chosen at random from eight
// evenly spaced values. pauseHost must not be called while another process is paused.
func (n *Nemesis) pauseHost(f fault.Fault, h network.Host) {
	in := n.p.Nemesis.Pause
	sevenths := n.env.WithStream(choice.Clocks).Choose("nemesis.pause-length", 8)
	length := in.Min + (in.Max-in.Min)*clock.Time(sevenths)/7
	n.env.Pause(f, h, length)
}
