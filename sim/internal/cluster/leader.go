package cluster

import (
	"ticketing/client/wire"
	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/network"
)

// There is no consensus protocol: the cluster appoints the leader. Server.Leader is the one node that can commit.
// Node.Leads says that a node believes that it leads, which a deposed leader does until it steps down.
// Node.KnownLeader is the node to which a follower redirects its clients.

// clearLeader leaves the cluster without a leader and schedules an election.
func (s *servers) clearLeader() {
	s.server.ClearLeader()
	s.begin(trace.LeaderChanged, trace.None)
	s.emit()
	s.armTimer()
	s.armElection()
}

// armElection schedules the end of an election, at which elect appoints the leader.
func (s *servers) armElection() { s.arm(s.firstSlot[election], s.p.Server.Election) }

// elect ends an election by drawing a new leader. If no node can be elected, it schedules another election. It does
// nothing if there is a leader that is not paused, as when the election was called during a pause that has since ended.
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

// electable reports whether node n can become the leader: it is up, and neither paused nor broken.
func (s *servers) electable(n int) bool {
	return s.server.Nodes[n].Up && !s.paused.hasNode(int16(n)) && s.broken[n] == notBroken
}

// becomeLeader makes node n the leader, and tells the followers. A change of leader is also the opportunity for two
// faults of the self-test, which are off in ordinary runs.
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

// tellFollower lets node n learn of a new leader, which it may then announce to its clients. With the fault
// StaleLeader, the node misses the news.
func (s *servers) tellFollower(n, leader int16) {
	node := &s.server.Nodes[n]
	if node.Leads { // A deposed leader finds out only when it tries to commit.
		return
	}
	if s.paused.hasNode(n) || s.broken[n] != notBroken {
		return
	}
	if s.strikes(fault.StaleLeader, atNode(n)) {
		return
	}

	node.KnownLeader = leader
	if s.strikes(fault.Notice, atNode(n)) {
		s.sendNotices(n, leader)
	}
}

// canSend reports whether node n is neither paused nor frozen.
func (s *servers) canSend(n int16) bool { return !s.paused.hasNode(n) && !s.broken[n].frozen() }

// sendNotices makes node n send each of its clients an L that names leader, if it can.
func (s *servers) sendNotices(n, leader int16) {
	if s.canSend(n) {
		s.server.SendNotices(n, leader)
	}
}

// strangerAddr is an address with which no client is configured. It needs no resolver, so the trace shows the dial of a
// real process that trusts it.
const strangerAddr = "127.0.0.1:5224"

// nameStranger is like sendNotices, with strangerAddr as the leader.
func (s *servers) nameStranger(n int16) {
	for c := range s.server.Sessions {
		session := &s.server.Sessions[c]
		if session.Open && session.Authenticated && session.Node == n && s.canSend(n) {
			s.server.Send(int32(c), &wire.Message{Op: wire.OpNotice, Text: []byte(strangerAddr)})
		}
	}
}

// stop ends the process of node n. Its proposals and sessions are lost; committed state survives.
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

// heal restores order at the end of a burst: there is a leader, deposed leaders have stepped down, and every node that
// is not broken knows the leader.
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
