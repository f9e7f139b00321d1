package cluster

import (
	"slices"

	"ticketing/model/fault"
	"ticketing/sim/server"
)

// A minority of the nodes may break for good. Such a node is never elected and stays broken between bursts, so a client
// has to find its way around it (the liveness mode of TigerBeetle's simulator). Unless it is down, it keeps its sockets
// open.

// A breakage is the way in which a node is broken.
type breakage uint8

const (
	notBroken breakage = iota

	// A frozen node sends nothing on the connections that it has. These say how far a new one gets.
	frozenOnDial
	frozenOnAccept
	frozenAfterChallenge

	mute
	refusing
	misleading
	hangingUp

	down
)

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
}

func (b breakage) frozen() bool { return breakages[b].fault == fault.SilentNode }

// breakFollowers breaks the nodes that are so from the start.
func (s *servers) breakFollowers() {
	follows := func(n int) bool { return int16(n) != s.server.Leader && s.broken[n] == notBroken }
	for range s.p.Server.BrokenNodes {
		n := int16(s.chooseWhere("server.broken-node", s.p.Nodes, follows))
		if b := s.drawBreakage(); b != notBroken {
			s.breakNode(n, b)
		}
	}
}

// breakLeader breaks the leader, provided that a majority remains to elect another.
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
	s.mislead(n)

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

// drawBreakage draws how the next node breaks. Half of the time it follows an earlier one, as if for a common cause.
// It returns notBroken if every way is turned off.
func (s *servers) drawBreakage() breakage {
	if earlier := slices.Max(s.broken[:]); earlier != notBroken && s.choose("server.common-cause", 2) == 1 {
		return earlier
	}
	fits := func(b int) bool {
		f := breakages[b].fault
		costsFirstCall := s.p.FirstCall && f.Row().Poses
		return s.enabled(f) && !costsFirstCall
	}
	return breakage(max(0, s.chooseWhere("server.breakage", len(breakages), fits)))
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

// mislead decides whom the misleading nodes name, now that node n has broken. Two of them name each other.
func (s *servers) mislead(n int16) {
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
