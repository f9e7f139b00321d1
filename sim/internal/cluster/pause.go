package cluster

import (
	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/network"
	"ticketing/sim/engine/choice"
	"ticketing/sim/engine/clock"
)

// A pause suspends a process, as garbage collection or a frozen virtual machine would. The process's timers and input
// are deferred until it resumes. At most one process is paused at a time, and the zero value means none is.
type pause struct {
	active bool
	host   network.Host
	until  clock.Time
}

// hasHost reports whether the process on host h, a node or a client, is paused.
func (p *pause) hasHost(h network.Host) bool { return p.active && p.host == h }

// hasNode reports whether node n is paused.
func (p *pause) hasNode(n int16) bool { return p.hasHost(network.Host(n)) }

// encode appends the pause state for the model checker.
func (p *pause) encode(e *encoder) {
	e.Bool(p.active)
	if p.active {
		e.Uint(uint64(p.host), uint64(max(0, p.until-e.now)))
	}
}

func (n *nemesis) clientPaused(c int) bool { return n.pause.hasHost(n.clientHost(c)) }

// pauseNode pauses a node, usually the leader. The other nodes may elect a new leader in the meantime, causing a split
// brain.
func (n *nemesis) pauseNode() {
	s := &n.servers.server
	node := s.Leader
	if node < 0 || n.withStream(choice.Clocks).choose("nemesis.pause-any", 4) == 3 {
		node = n.anyNode()
	}
	if n.pause.active || !s.Nodes[node].Up {
		return
	}

	n.pauseHost(fault.PauseNode, network.Host(node))
	canBeReplaced := node == s.Leader && len(s.Nodes) > 1
	if canBeReplaced && n.withStream(choice.Clocks).choose("nemesis.replace-leader", 2) == 0 {
		n.servers.armElection()
	}
}

// pauseClient pauses a client, unless some process is already paused.
func (n *nemesis) pauseClient() {
	if !n.pause.active {
		n.pauseHost(fault.PauseClient, n.clientHost(n.anyClient()))
	}
}

// pauseHost pauses the process on host h and records the pause as fault f. The duration is chosen at random from eight
// evenly spaced values. pauseHost must not be called while another process is paused.
func (n *nemesis) pauseHost(f fault.Fault, h network.Host) {
	in := n.p.Nemesis.Pause
	sevenths := n.withStream(choice.Clocks).choose("nemesis.pause-length", 8)
	length := in.Min + (in.Max-in.Min)*clock.Time(sevenths)/7
	n.pause = pause{active: true, host: h, until: n.queue.Now() + length}
	n.queue.Set(n.firstSlot[endOfPause], n.pause.until, n.pause.until)

	n.beginPauseEvent(trace.ProcessPaused).Pause = length
	n.inject(f)
}

// endPause resumes the paused process, if there is one.
func (n *nemesis) endPause() {
	if !n.pause.active {
		return
	}

	// A pause ends early if the process crashes or the burst ends, so reschedule any postponed actions to run now.
	for id := range n.queue.Len() {
		if n.queue.Armed(id) && n.slotPaused(id) {
			if opens, _ := n.queue.Window(id); opens == n.pause.until {
				n.queue.Set(id, n.queue.Now(), n.queue.Now())
			}
		}
	}

	n.beginPauseEvent(trace.ProcessResumed)
	n.emit()
	n.pause = pause{}
	n.queue.Clear(n.firstSlot[endOfPause])
}

// beginPauseEvent starts an event of the given kind for the paused client or node.
func (n *nemesis) beginPauseEvent(kind trace.Kind) *trace.Event {
	e := n.begin(kind)
	if client := int(n.pause.host) - n.p.Nodes; client >= 0 { // Nodes have lower host numbers than clients.
		e.Client = int16(client)
	} else {
		e.Node = int16(n.pause.host)
	}
	return e
}

// postponeIfPaused checks whether a slot that just fired belongs to the paused process. If so, it reschedules the slot
// for the end of the pause and returns true, and the caller must skip the slot's action.
func (n *nemesis) postponeIfPaused(id int) bool {
	if !n.pause.active || n.queue.Now() >= n.pause.until || !n.slotPaused(id) {
		return false
	}
	n.queue.Set(id, n.pause.until, n.pause.until)
	return true
}

// slotPaused reports whether an event queue slot belongs to the paused process. For example, a process owns the slots
// for its timers and its incoming network traffic.
func (n *nemesis) slotPaused(id int) bool {
	use, i := n.useOf(id)
	return use.host != nil && n.pause.hasHost(use.host(i))
}
