package cluster

import (
	"ticketing/client/wire"
	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/network"
)

// The cluster appoints the leader directly instead of running a consensus protocol. Three fields track leadership:
//
//   - Server.Leader is the only node that can commit.
//   - Node.Leads is set if the node believes it is the leader. It stays set on a deposed leader until it steps down.
//   - Node.KnownLeader is where a follower redirects its clients.

// clearLeader leaves the cluster without a leader and schedules an election.
func (s *servers) clearLeader() {
	s.server.ClearLeader()
	s.begin(trace.LeaderChanged, trace.None)
	s.emit()
	s.armTimer()
	s.armElection()
}

// armElection schedules a call to elect for when the election ends.
func (s *servers) armElection() { s.arm(s.firstSlot[election], s.p.Server.Election) }

// elect ends an election by picking a random leader, or schedules another election if no node is eligible. It does
// nothing if there is already a running leader, which happens when a paused leader resumes before the election ends.
func (s *servers) elect() {
	if l := s.server.Leader; l >= 0 && !s.paused.hasNode(l) {
		return
	}
	if n := s.chooseWhere("server.elect", s.p.Nodes, s.electable); n >= 0 {
		s.becomeLeader(int16(n))
	} else {
		s.armElection()
	}
}

// electable reports whether node n can become the leader. It must be up and neither paused nor broken.
func (s *servers) electable(n int) bool {
	return s.server.Nodes[n].Up && !s.paused.hasNode(int16(n)) && s.broken[n] == notBroken
}

// becomeLeader makes node n the leader and notifies the followers. It may also inject the GrantsLost or
// DenialByOldLeader fault, if enabled.
func (s *servers) becomeLeader(n int16) {
	s.begin(trace.LeaderChanged, n)
	s.emit()

	s.maybeLoseGrants(n)
	s.server.BecomeLeader(s.queue.Now(), n)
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
func (s *servers) tellFollower(n, leader int16) {
	node := &s.server.Nodes[n]
	if node.Leads { // A deposed leader finds out only when it tries to commit.
		return
	}
	if s.paused.hasNode(n) || s.broken[n] != notBroken {
		return
	}
	if s.maybeInject(fault.StaleLeader, atNode(n)) {
		return
	}

	node.KnownLeader = leader
	if s.maybeInject(fault.Notice, atNode(n)) {
		s.sendNotices(n, leader)
	}
}

// canSend reports whether node n is neither paused nor frozen.
func (s *servers) canSend(n int16) bool { return !s.paused.hasNode(n) && !s.broken[n].frozen() }

// sendNotices makes node n send a leader notice (L) to each of its clients, unless the node is paused or frozen.
func (s *servers) sendNotices(n, leader int16) {
	if s.canSend(n) {
		s.server.SendNotices(n, leader)
	}
}

// unknownAddr is an address that no client is configured to use. We use an IP address so that a stray dial shows up in
// the trace without needing a DNS lookup.
const unknownAddr = "127.0.0.1:5224"

// announceUnknownLeader is like sendNotices but names unknownAddr as the leader.
func (s *servers) announceUnknownLeader(n int16) {
	for c := range s.server.Sessions {
		session := &s.server.Sessions[c]
		if session.Open && session.Authenticated && session.Node == n && s.canSend(n) {
			s.server.Send(int32(c), &wire.Message{Op: wire.OpNotice, Text: []byte(unknownAddr)})
		}
	}
}

// stop kills node n's process. Its uncommitted proposals and its sessions are lost, but committed state survives.
func (s *servers) stop(n int16) {
	node := &s.server.Nodes[n]
	node.Up = false
	node.Leads = false
	node.KnownLeader = -1
	node.Proposals = node.Proposals[:0]
	s.armNode(n)

	s.net.SetListening(network.Host(n), false)
	s.net.Crash(&s.queue, s.src, network.Host(n))
	for c := range s.server.Sessions {
		if s.server.Sessions[c].Node == n {
			s.server.Closed(int32(c))
		}
	}
	if s.server.Leader == n {
		s.clearLeader()
	}
}

// heal restores normal operation at the end of a fault burst. It elects a leader if necessary, makes deposed leaders
// step down, and tells every working node who the leader is.
func (s *servers) heal() {
	if s.server.Leader < 0 {
		s.queue.Clear(s.firstSlot[election])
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
