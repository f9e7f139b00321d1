package cluster

import (
	"ticketing/model/fault"
	"ticketing/model/probe"
	"ticketing/sim/engine/clock"
)

// probeBacklog is hit when a slow node has several requests waiting.
var probeBacklog = probe.New("server.slow-backlog")

// A slowness makes one node at a time take long over each commit, as a full disk or a busy neighbor would. Unlike a
// paused node it keeps answering, but requests can arrive faster than it commits them. The zero value means that no
// node is slow.
type slowness struct {
	node  int16
	work  clock.Time // how long each commit takes
	until clock.Time // when the node is fast again, unless the burst ends first
}

// active reports whether a node is slow.
func (s *slowness) active() bool { return s.work != 0 }

// slowCommitTimes has the times that a slow commit can take. A backlog of a few requests at the longest time is enough
// to reach a client's timeouts.
var slowCommitTimes = [...]clock.Time{
	8 * clock.Millisecond, 32 * clock.Millisecond, 128 * clock.Millisecond, 512 * clock.Millisecond,
}

// drawWorkTime returns the window for the time that node n takes over its next commit. Each commit is also an
// opportunity for the node to become slow, if no node is.
func (s *servers) drawWorkTime(n int16) Window {
	if s.healthy || s.queue.Now() >= s.slow.until {
		s.slow = slowness{}
	}
	if !s.slow.active() && s.strikes(fault.SlowNode, atNode(n)) {
		s.slowDown(n)
	}

	if !s.slow.active() || s.slow.node != n {
		return s.p.Server.Work
	}
	s.clients.hitIf(len(s.server.Nodes[n].Proposals) >= 4, probeBacklog)
	return Window{Min: s.slow.work, Max: s.slow.work}
}

// slowDown makes node n slow for the rest of the burst.
func (s *servers) slowDown(n int16) {
	work := s.p.Server.SlowWork
	if work == 0 {
		work = slowCommitTimes[s.choose("server.slow-work", len(slowCommitTimes))]
	}
	s.slow = slowness{node: n, work: work, until: s.queue.Now() + s.p.Nemesis.Burst.Max}
}
