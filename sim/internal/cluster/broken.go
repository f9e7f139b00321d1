package cluster

import (
	"slices"

	"ticketing/model/fault"
	"ticketing/sim/engine/server"
)

// A minority of the nodes may break for good. Such a node is never elected and stays broken between bursts, so a client
// that keeps returning to it makes no progress. (The liveness mode of TigerBeetle's simulator has the same purpose.)
// Unless the node is down, it keeps its sockets open.

// A breakage is the way in which a node is broken.
type breakage uint8

const (
	notBroken breakage = iota

	// A frozen node sends nothing on the connections that it has. The three kinds differ in how far a new one gets.
	frozenOnDial         // the dial is never answered
	frozenOnAccept       // the connection opens, but no challenge comes
	frozenAfterChallenge // the challenge comes, and nothing after it

	// These nodes pose as the leader: they complete the handshake and pass the leader check, but fail every request.
	mute       // the node does not reply
	refusing   // the node replies with the error not_active
	misleading // the node redirects the client to a node that need not be the leader
	hangingUp  // the node closes the connection

	down // the process has ended, so dials are refused

	// A detached node has left the cluster and says so, even to a leader check. The two kinds differ in their error.
	inactive   // not_active
	leaderless // no_leader
)

// breakages has, for each breakage, the fault under which it is reported. For a node that still answers, it also
// has the defect with which package server carries that out.
var breakages = [...]struct {
	fault  fault.Fault
	defect server.Defect
}{
	frozenOnDial:         {fault: fault.SilentNode},
	frozenOnAccept:       {fault: fault.SilentNode},
	frozenAfterChallenge: {fault: fault.SilentNode},
	mute:                 {fault.MuteNode, server.Mute},
	refusing:             {fault.RefusingNode, server.Refusing},
	misleading:           {fault.MisleadingNode, server.Misleading},
	hangingUp:            {fault.HangingUpNode, server.HangingUp},
	down:                 {fault: fault.DownNode},
	inactive:             {fault.DetachedNode, server.Inactive},
	leaderless:           {fault.DetachedNode, server.Leaderless},
}

// frozen reports whether b is one of the three kinds of frozen node.
func (b breakage) frozen() bool { return breakages[b].fault == fault.SilentNode }

// breakFollowers breaks as many followers as ServerParams.BrokenNodes says. It is called at the start of a run, once
// there is a leader.
func (s *servers) breakFollowers() {
	isWorkingFollower := func(n int) bool { return int16(n) != s.server.Leader && s.broken[n] == notBroken }
	for range s.p.Server.BrokenNodes {
		n := int16(s.chooseWhere("server.broken-node", s.p.Nodes, isWorkingFollower))
		if b := s.drawBreakage(); b != notBroken {
			s.breakNode(n, b)
		}
	}
}

// breakLeader breaks the leader, provided that the other working nodes are a majority, which can elect a new one.
func (s *servers) breakLeader() {
	working := 0
	for _, b := range s.broken[:s.p.Nodes] {
		if b == notBroken {
			working++
		}
	}
	n := s.server.Leader
	if n < 0 || 2*(working-1) <= s.p.Nodes {
		return
	}

	if b := s.drawBreakage(); b != notBroken {
		s.injectAt(fault.BreakLeader, atNode(n))
		s.breakNode(n, b)
	}
}

// breakNode breaks node n for good, in the way b. The node loses its proposals, and if it was the leader, an election
// follows.
func (s *servers) breakNode(n int16, b breakage) {
	s.injectAt(breakages[b].fault, atNode(n))
	s.broken[n] = b
	if b == down {
		s.stop(n)
		return
	}

	node := &s.server.Nodes[n]
	node.Defect = breakages[b].defect
	node.Leads = false
	node.Proposals = node.Proposals[:0]
	s.armNode(n)
	s.chooseFalseLeaders(n)

	for c := range s.server.Sessions {
		if b.frozen() && s.server.Sessions[c].Node == n {
			s.deaf[c] = true
			s.dropHeld(int32(c))
		}
	}
	if s.server.Leader == n {
		s.clearLeader()
	}
}

// drawBreakage draws how the next node breaks. If another node is broken already, then half of the time the next breaks
// in the same way, as if for a common cause. drawBreakage returns notBroken if every way is turned off.
func (s *servers) drawBreakage() breakage {
	earlier := slices.Max(s.broken[:]) // Any broken node would do as the model, and notBroken is the lowest value.
	if earlier != notBroken && s.choose("server.common-cause", 2) == 1 {
		return earlier
	}

	allowed := func(b int) bool {
		f := breakages[b].fault
		if s.p.FirstCall && f.Row().Poses {
			// The first acquire must be granted in this run, but even a correct client would send it to a node that
			// poses as the leader.
			return false
		}
		return s.enabled(f)
	}
	b := s.chooseWhere("server.breakage", len(breakages), allowed)
	if b < 0 {
		return notBroken
	}
	return breakage(b)
}

// noteBrokenNode repeats the report of a broken node when a client dials it, on connection c. Otherwise an excerpt of a
// long run would not say why that connection fails. It is no new fault, and is not counted.
func (s *servers) noteBrokenNode(c int32) {
	at := s.atConn(c)
	if b := s.broken[at.node]; b != notBroken {
		s.beginFault(at).Fault = breakages[b].fault
		s.emit()
	}
}

// chooseFalseLeaders decides where the misleading nodes redirect their clients, now that node n has broken. If n is
// misleading, it names an arbitrary node. But if another node is misleading already, that node and n name each other,
// so two misleading nodes send a client round in a circle.
func (s *servers) chooseFalseLeaders(n int16) {
	if s.broken[n] == misleading {
		s.server.Nodes[n].KnownLeader = int16(s.choose("server.misled-to", s.p.Nodes))
	}
	for other, b := range s.broken {
		if b == misleading && int16(other) != n {
			s.server.Nodes[other].KnownLeader = n
			s.server.Nodes[n].KnownLeader = int16(other)
		}
	}
}
