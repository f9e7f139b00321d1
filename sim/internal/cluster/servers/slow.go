package servers

import (
	"ticketing/model/fault"
	"ticketing/model/probe"
	"ticketing/sim/engine/clock"
	"ticketing/sim/internal/cluster/config"
	"ticketing/sim/internal/cluster/env"
)

// This file makes a node slow to commit, or slow to reach.

// probeBacklog is hit when a slow node has several requests waiting.
var probeBacklog = probe.New("server.slow-backlog")

// A slowdown delays each of a node's commits, as a full disk or a noisy neighbor would. Unlike a paused node, a slow
// node keeps replying, but requests can arrive faster than it commits them. At most one node is slow at a time, and the
// zero value means none is.
type slowdown struct {
	node  int16
	work  clock.Time // how long each commit takes
	until clock.Time // when the node returns to normal speed, unless the burst ends first
}

// active reports whether a node is slow.
func (s *slowdown) active() bool { return s.work != 0 }

// slowCommitTimes lists the possible durations of a slow commit. The largest is long enough that a backlog of just a
// few requests makes a client time out.
var slowCommitTimes = [...]clock.Time{
	8 * clock.Millisecond, 32 * clock.Millisecond, 128 * clock.Millisecond, 512 * clock.Millisecond,
}

// drawWorkTime returns the range of durations for node n's next commit. It may inject the SlowNode fault if no node is
// currently slow.
func (s *Servers) drawWorkTime(n int16) config.Window {
	if s.env.Healthy() || s.env.Now() >= s.slow.until {
		s.slow = slowdown{}
	}
	if !s.slow.active() && s.env.MaybeInject(fault.SlowNode, env.AtNode(n)) {
		s.slowDown(n)
	}

	if !s.slow.active() || s.slow.node != n {
		return s.p.Server.Work
	}
	s.env.HitIf(len(s.server.Nodes[n].Proposals) >= 4, probeBacklog)
	return config.Exactly(s.slow.work)
}

// dialDelay returns how long the SlowDial fault would now delay a dial to node n.
func (s *Servers) dialDelay(n int16) clock.Time {
	d := &s.p.Server.SlowDial
	if d.Spared>>n&1 != 0 || d.InBursts && s.env.Healthy() {
		return 0
	}
	return d.Delay
}

// drawDialDelay returns how long connection c's dial to node n is delayed. It may inject the SlowDial fault.
func (s *Servers) drawDialDelay(n int16, c int32) clock.Time {
	delay := s.dialDelay(n)
	if delay == 0 || !s.env.Draws(fault.SlowDial) {
		return 0
	}
	s.env.BeginFault(s.AtConn(c)).Pause = delay
	s.env.Inject(fault.SlowDial)
	return delay
}

// LeaderDelay returns the most time that faults now add to a dial to the leader, including its handshake.
func (s *Servers) LeaderDelay() clock.Time {
	return s.dialDelay(max(0, s.server.Leader)) + s.p.Server.Admission
}

// slowDown makes node n slow for the rest of the burst.
func (s *Servers) slowDown(n int16) {
	work := s.p.Server.SlowWork
	if work == 0 {
		work = slowCommitTimes[s.env.Choose("server.slow-work", len(slowCommitTimes))]
	}
	s.slow = slowdown{node: n, work: work, until: s.env.Now() + s.p.Nemesis.Burst.Max}
}
