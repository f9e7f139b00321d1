package cluster

import (
	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/network"
)

// clearLeader leaves the cluster without a leader and schedules an election.
func (s *servers) clearLeader() {
	s.server.ClearLeader()
	s.begin(trace.LeaderChanged, trace.None)
	s.emit()
	s.armTimer()
	s.armElection()
}

func (s *servers) armElection() { s.arm(s.slot[election], s.p.Server.Election) }

// elect makes a running node the leader, unless a leader is already running.
func (s *servers) elect() {
	if l := s.server.Leader; l >= 0 && !s.paused.node(l) {
		return
	}
	if n := s.chooseWhere("server.elect", s.p.Nodes, s.running); n >= 0 {
		s.becomeLeader(int16(n))
	} else {
		s.armElection()
	}
}

func (s *servers) running(n int) bool {
	return s.server.Nodes[n].Up && !s.paused.node(int16(n)) && s.broken[n] == notBroken
}

// becomeLeader makes n the leader. Followers usually learn of it at once; a deposed leader finds out when it tries to
// commit.
func (s *servers) becomeLeader(n int16) {
	s.begin(trace.LeaderChanged, n)
	s.emit()

	s.loseGrants(n)
	s.server.BecomeLeader(s.queue.Now(), n)
	s.denyAsOldLeader(n)
	s.armTimer()

	for i := range s.server.Nodes {
		d := &s.server.Nodes[i]
		if int16(i) == n || d.Leads || s.paused.node(int16(i)) || s.broken[i] != notBroken {
			continue
		}
		if s.strikes(fault.StaleLeader, atNode(int16(i))) {
			continue
		}
		d.KnownLeader = n
		if s.strikes(fault.Notice, atNode(int16(i))) {
			s.sendNotices(int16(i), n)
		}
	}
}

func (s *servers) sendNotices(n, leader int16) {
	if !s.paused.node(n) && !s.broken[n].frozen() {
		s.server.SendNotices(n, leader)
	}
}

// stop ends the process of node n. Its proposals and sessions are lost; committed state survives.
func (s *servers) stop(n int16) {
	d := &s.server.Nodes[n]
	d.Up = false
	d.Leads = false
	d.KnownLeader = -1
	d.Proposals = d.Proposals[:0]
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

// heal ensures that there is a leader and that every working node knows it.
func (s *servers) heal() {
	if s.server.Leader < 0 {
		s.queue.Clear(s.slot[election])
		s.elect()
	}

	for i := range s.server.Nodes {
		if d := &s.server.Nodes[i]; d.Leads && int16(i) != s.server.Leader {
			s.server.StepDown(int16(i))
		}
		if s.broken[i] == notBroken {
			s.server.Nodes[i].KnownLeader = s.server.Leader
		}
	}
}
