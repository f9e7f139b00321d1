package cluster

import (
	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/network"
	"ticketing/sim/choice"
	"ticketing/sim/clock"
)

// A pause suspends one process at a time, as garbage collection or a frozen virtual machine would. The timers and input
// of the process wait until it resumes. The zero value is no pause.
type pause struct {
	active bool
	host   network.Host
	until  clock.Time
}

func (p *pause) has(h network.Host) bool { return p.active && p.host == h }

func (p *pause) node(n int16) bool { return p.has(network.Host(n)) }

func (p *pause) encode(e *encoder) {
	e.Bool(p.active)
	if p.active {
		e.Uint(uint64(p.host), uint64(max(0, p.until-e.now)))
	}
}

func (n *nemesis) clientPaused(c int) bool { return n.pause.has(n.clientHost(c)) }

// pauseNode pauses a node, usually the leader. The others may elect a new leader meanwhile, causing a split brain.
func (n *nemesis) pauseNode() {
	s := &n.servers.server
	node := s.Leader
	if node < 0 || n.on(choice.Clocks).choose("nemesis.pause-any", 4) == 3 {
		node = n.anyNode()
	}
	if n.pause.active || !s.Nodes[node].Up {
		return
	}

	n.beginPause(fault.PauseNode, network.Host(node))
	if node == s.Leader && len(s.Nodes) > 1 && n.on(choice.Clocks).choose("nemesis.replace-leader", 2) == 0 {
		n.servers.armElection()
	}
}

func (n *nemesis) pauseClient() {
	if !n.pause.active {
		n.beginPause(fault.PauseClient, n.clientHost(n.anyClient()))
	}
}

// beginPause pauses the process on host h. No other pause may be in effect.
func (n *nemesis) beginPause(f fault.Fault, h network.Host) {
	in := n.p.Nemesis.Pause
	length := in.Min + (in.Max-in.Min)*clock.Time(n.on(choice.Clocks).choose("nemesis.pause-length", 8))/7
	n.pause = pause{active: true, host: h, until: n.queue.Now() + length}
	n.queue.Set(n.slot[endOfPause], n.pause.until, n.pause.until)

	n.beginPauseEvent(trace.ProcessPaused).Pause = length
	n.inject(f)
}

// endPause resumes the paused process, if there is one.
func (n *nemesis) endPause() {
	if !n.pause.active {
		return
	}

	for id := range n.queue.Len() {
		// Postponed slots become due now, even if the pause ends early.
		if n.queue.Armed(id) && n.slotPaused(id) {
			if opens, _ := n.queue.Window(id); opens == n.pause.until {
				n.queue.Set(id, n.queue.Now(), n.queue.Now())
			}
		}
	}

	n.beginPauseEvent(trace.ProcessResumed)
	n.emit()
	n.pause = pause{}
	n.queue.Clear(n.slot[endOfPause])
}

func (n *nemesis) beginPauseEvent(kind trace.Kind) *trace.Event {
	e := n.begin(kind)
	if client := int(n.pause.host) - n.p.Nodes; client >= 0 {
		e.Client = int16(client)
	} else {
		e.Node = int16(n.pause.host)
	}
	return e
}

// postpone moves a slot of the paused process to the end of the pause, and reports whether it did.
func (n *nemesis) postpone(id int) bool {
	if !n.pause.active || n.queue.Now() >= n.pause.until || !n.slotPaused(id) {
		return false
	}
	n.queue.Set(id, n.pause.until, n.pause.until)
	return true
}

// slotPaused reports whether a slot belongs to the paused process.
func (n *nemesis) slotPaused(id int) bool {
	use, i := n.useOf(id)
	return use.host != nil && n.pause.has(use.host(i))
}
