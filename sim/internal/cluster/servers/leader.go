package servers

import (
	"ticketing/client/wire"
	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/network"
	"ticketing/sim/internal/cluster/env"
)

// The leader is appointed directly instead of running a consensus protocol. Three fields track leadership:
//
//   - Server.Leader is the only node that can commit.
//   - Node.Leads is set if the node believes it is the leader. It stays set on a deposed leader until it steps down.
//   - Node.KnownLeader is where a follower redirects its clients.

// ClearLeader leaves the cluster without a leader and schedules an election.
func (s *Servers) ClearLeader() {
	s.server.ClearLeader()
	s.begin(trace.LeaderChanged, trace.None)
	s.env.Emit()
	s.armTimer()
	s.ArmElection()
}

// StepDown makes the deposed leader n find out that it no longer leads.
func (s *Servers) StepDown(n int16) { s.server.StepDown(n) }

// ArmElection starts an election, which replaces the leader if there is none or the leader is paused when it ends.
func (s *Servers) ArmElection() { s.env.Arm(env.Election, 0, s.p.Server.Election) }

// elect ends an election by picking a random leader, or schedules another election if no node is eligible. It does
// nothing if there is already a running leader, which happens when a paused leader resumes before the election ends.
func (s *Servers) elect() {
	if l := s.server.Leader; l >= 0 && !s.env.IsNodePaused(l) {
		return
	}
	if n := s.env.ChooseWhere("server.elect", s.p.Nodes, s.electable); n >= 0 {
		s.becomeLeader(int16(n))
	} else {
		s.ArmElection()
	}
}

// electable reports whether node n can become the leader. It must be up and neither paused nor broken.
func (s *Servers) electable(n int) bool {
	return s.server.Nodes[n].Up && !s.env.IsNodePaused(int16(n)) && s.broken[n] == notBroken
}

// becomeLeader makes node n the leader and notifies the followers. It may also inject the GrantsLost or
// DenialByOldLeader fault, if enabled.
func (s *Servers) becomeLeader(n int16) {
	s.begin(trace.LeaderChanged, n)
	s.env.Emit()

	s.maybeLoseGrants(n)
	s.server.BecomeLeader(s.env.Now(), n)
	s.maybeDenyAsOldLeader(n)
	s.armTimer()

	for other := range int16(len(s.server.Nodes)) {
		if other != n {
			s.tellFollower(other, n)
		}
	}
}

// tellFollower notifies node n of a new leader, unless the StaleLeader fault drops the notification. The node may then
// announce the new leader to its clients.
func (s *Servers) tellFollower(n, leader int16) {
	node := &s.server.Nodes[n]
	if node.Leads { // A deposed leader finds out only when it tries to commit.
		return
	}
	if s.env.IsNodePaused(n) || s.broken[n] != notBroken {
		return
	}
	if s.env.MaybeInject(fault.StaleLeader, env.AtNode(n)) {
		return
	}

	node.KnownLeader = leader
	if s.env.MaybeInject(fault.Notice, env.AtNode(n)) {
		s.SendNotices(n, leader)
	}
}

// canSend reports whether node n is neither paused nor frozen.
func (s *Servers) canSend(n int16) bool { return !s.env.IsNodePaused(n) && !s.broken[n].frozen() }

// SendNotices makes node n send a leader notice (L) to each of its clients, unless the node is paused or frozen.
func (s *Servers) SendNotices(n, leader int16) {
	if s.canSend(n) {
		s.server.SendNotices(n, leader)
	}
}

// unknownAddr is an address that no client is configured to use. We use an IP address so that a stray dial shows up in
// the trace without needing a DNS lookup.
const unknownAddr = "127.0.0.1:5224"

// AnnounceUnknownLeader is like SendNotices but names unknownAddr as the leader.
func (s *Servers) AnnounceUnknownLeader(n int16) {
	for c := range s.server.Sessions {
		session := &s.server.Sessions[c]
		if session.Open && session.Authenticated && session.Node == n && s.canSend(n) {
			s.server.Send(int32(c), &wire.Message{Op: wire.OpNotice, Text: []byte(unknownAddr)})
		}
	}
}

// Crash kills node n's process, and records the NodeCrash fault.
func (s *Servers) Crash(n int16) {
	s.begin(trace.NodeCrashed, n)
	s.env.Inject(fault.NodeCrash)
	s.stop(n)
}

// Restart restarts the crashed node n as a follower with no known leader.
func (s *Servers) Restart(n int16) {
	s.begin(trace.NodeRestarted, n)
	s.env.Emit()
	s.server.Nodes[n].Up = true
	s.env.Net.SetListening(network.Host(n), true)
}

// stop kills node n's process. Its uncommitted proposals and its sessions are lost, but committed state survives.
func (s *Servers) stop(n int16) {
	node := &s.server.Nodes[n]
	node.Up = false
	node.Leads = false
	node.KnownLeader = -1
	node.Proposals = node.Proposals[:0]
	s.armNode(n)

	s.env.Net.SetListening(network.Host(n), false)
	s.env.Net.Crash(&s.env.Queue, s.env.Source, network.Host(n))
	for c := range s.server.Sessions {
		if s.server.Sessions[c].Node == n {
			s.server.Closed(int32(c))
		}
	}
	if s.server.Leader == n {
		s.ClearLeader()
	}
}

// Heal restores normal operation at the end of a fault burst. It elects a leader if necessary, makes deposed leaders
// step down, and tells every working node who the leader is.
func (s *Servers) Heal() {
	if s.server.Leader < 0 {
		s.env.Disarm(env.Election, 0)
		s.elect()
	}

	for i := range s.server.Nodes {
		if s.server.Nodes[i].Leads && int16(i) != s.server.Leader {
			s.server.StepDown(int16(i))
		}
		if s.broken[i] == notBroken {
			s.server.Nodes[i].KnownLeader = s.server.Leader
		}
	}
}
