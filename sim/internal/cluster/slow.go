package cluster

import (
	"ticketing/model/fault"
	"ticketing/model/probe"
	"ticketing/sim/clock"
)

// probeBacklog is hit when a slow node has several requests waiting.
var probeBacklog = probe.New("server.slow-backlog")

// A slowness makes one node at a time take long over each commit, as a full disk or a busy neighbor would. Unlike a
// paused node it keeps answering, but requests come faster than it does. The zero value is no slowness.
type slowness struct {
	node  int16
	work  clock.Time // how long each commit takes
	until clock.Time
}

// slowWork has the times that a slow commit can take. A few of the longest add up to a client's timeouts.
var slowWork = [...]clock.Time{
	8 * clock.Millisecond, 32 * clock.Millisecond, 128 * clock.Millisecond, 512 * clock.Millisecond,
}

// workTime returns how long node n takes over its next commit. That is the opportunity for the node to become slow.
func (s *servers) workTime(n int16) Window {
	now := s.queue.Now()
	if s.healed || now >= s.slow.until {
		s.slow = slowness{}
	}
	if s.slow == (slowness{}) && s.strikes(fault.SlowNode, atNode(n)) {
		work := s.p.Server.SlowWork
		if work == 0 {
			work = slowWork[s.choose("server.slow-work", len(slowWork))]
		}
		s.slow = slowness{node: n, work: work, until: now + s.p.Nemesis.Burst.Max}
	}

	if s.slow.work == 0 || s.slow.node != n {
		return s.p.Server.Work
	}
	s.clients.hitIf(len(s.server.Nodes[n].Proposals) >= 4, probeBacklog)
	return Window{Min: s.slow.work, Max: s.slow.work}
}
