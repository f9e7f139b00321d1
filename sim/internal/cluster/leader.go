package cluster

import (
	"ticketing/model/trace"
	"ticketing/network"
	"ticketing/sim/choice"
)

// clearLeader leaves the service without a leader until the next election.
func (s *servers) clearLeader() {
	s.service.ClearLeader()
	s.begin(trace.LeaderChanged, trace.None)
	s.emit()
	s.armTimer()
	s.armElection()
}

func (s *servers) armElection() { s.arm(s.slot[election], s.p.Server.Election) }

// elect makes one of the nodes that are running the leader, if there is none or it is paused.
func (s *servers) elect() {
	if l := s.service.Leader; l >= 0 && !s.paused.node(l) {
		return
	}
	if n := s.pick(choice.Server, "service.elect", s.p.Nodes, s.running); n >= 0 {
		s.becomeLeader(int16(n))
	} else {
		s.armElection()
	}
}

func (s *servers) running(n int) bool { return s.service.Nodes[n].Up && !s.paused.node(int16(n)) }

// becomeLeader makes n the leader. The other nodes learn it now, or when they try to commit.
func (s *servers) becomeLeader(n int16) {
	s.begin(trace.LeaderChanged, n)
	s.emit()
	s.restoreBackup()
	s.loseGrants(n)
	s.service.BecomeLeader(s.queue.Now(), n)
	s.denyAsOldLeader(n)
	s.armTimer()
	for i := range s.service.Nodes {
		d := &s.service.Nodes[i]
		if int16(i) == n || d.Leads || s.paused.node(int16(i)) ||
			s.chance(choice.Server, "service.stale-leader", s.p.Server.StaleProb) {
			continue
		}
		d.KnownLeader = n
		if s.chance(choice.Server, "service.notice", s.p.Server.NoticeProb) {
			s.sendNotices(int16(i), n)
		}
	}
}

func (s *servers) sendNotices(n, leader int16) {
	if !s.paused.node(n) {
		s.service.SendNotices(n, leader)
	}
}

// crash stops a node until its restart. It forgets what it held; what was committed stays.
func (s *servers) crash(n int16) {
	s.begin(trace.NodeCrashed, n)
	s.emit()
	d := &s.service.Nodes[n]
	d.Up, d.Leads, d.KnownLeader, d.Proposals = false, false, -1, d.Proposals[:0]
	s.armNode(n)
	s.net.SetListening(network.Host(n), false)
	s.net.Crash(&s.queue, s.src, network.Host(n))
	for c := range s.service.Sessions {
		if s.service.Sessions[c].Node == n {
			s.service.Closed(int32(c))
		}
	}
	if s.service.Leader == n {
		s.clearLeader()
	}
}

// restart starts a node that has crashed, as a follower that knows no leader.
func (s *servers) restart(n int16) {
	s.begin(trace.NodeRestarted, n)
	s.emit()
	s.service.Nodes[n].Up = true
	s.net.SetListening(network.Host(n), true)
}

// heal ends the faults of the service: there is a leader, and every node knows it.
func (s *servers) heal() {
	if s.service.Leader < 0 {
		s.queue.Clear(s.slot[election])
		s.elect()
	}
	for i := range s.service.Nodes {
		if d := &s.service.Nodes[i]; d.Leads && int16(i) != s.service.Leader {
			s.service.StepDown(int16(i))
		}
		s.service.Nodes[i].KnownLeader = s.service.Leader
	}
	v := &s.p.Server
	v.DropReplyProb, v.RefuseCredentialProb, v.HideLeaderProb = 0, 0, 0
	v.ExpireCredentialProb, v.CloseOnAcceptProb, v.IgnoreInputProb = 0, 0, 0
}
