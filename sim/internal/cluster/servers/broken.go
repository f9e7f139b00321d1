package servers

import (
	"slices"

	"ticketing/model/fault"
	"ticketing/sim/engine/clock"
	"ticketing/sim/engine/server"
	"ticketing/sim/internal/cluster/config"
	"ticketing/sim/internal/cluster/env"
)

// This file implements permanent failures of a minority of the nodes. Like the liveness mode of TigerBeetle's
// simulator, these failures test that the client makes progress even if some nodes never recover.
//
// A broken node is never elected and is not repaired when a fault burst ends, so the client has to find another node.
// Unless its process has exited, the broken node keeps its sockets open.

// A failureMode describes how a node is broken.
type failureMode uint8

const (
	notBroken failureMode = iota

	// A frozen node sends nothing on its existing connections. The three modes differ in how far a new connection gets.
	frozenOnDial         // the dial is never answered
	frozenOnAccept       // the connection opens, but no challenge is sent
	frozenAfterChallenge // the node sends the challenge and then goes silent

	// A false leader completes the handshake and passes the leader check, but fails every other request.
	mute       // the node does not reply
	refusing   // the node replies with a not_active error
	misleading // the node redirects the client to an arbitrary node
	hangingUp  // the node closes the connection

	down // the process has exited, so dials are refused

	// A detached node has left the cluster and rejects every request, even leader checks, with one of two errors.
	inactive   // not_active
	leaderless // no_leader
)

// failureModes gives the fault to report in the trace for each failure mode. For modes in which the node still
// responds, it also gives the server.Defect that implements the behavior.
var failureModes = [...]struct {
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

// frozen reports whether b is one of the three frozen modes.
func (b failureMode) frozen() bool { return failureModes[b].fault == fault.SilentNode }

// breakFollowers picks ServerParams.BrokenNodes followers at random and makes them fail permanently. It is called at
// the start of a run, after the first leader is chosen.
func (s *Servers) breakFollowers() {
	isWorkingFollower := func(n int) bool { return int16(n) != s.server.Leader && s.broken[n] == notBroken }
	for range s.p.Server.BrokenNodes {
		n := int16(s.env.ChooseWhere("server.broken-node", s.p.Nodes, isWorkingFollower))
		if b := s.drawFailureMode(); b != notBroken {
			s.breakNode(n, b)
		}
	}
}

// canLoseLeader reports whether there is a leader, and the remaining nodes have a majority to elect a new one.
func (s *Servers) canLoseLeader() bool {
	working := 0
	for _, b := range s.broken[:s.p.Nodes] {
		if b == notBroken {
			working++
		}
	}
	return s.server.Leader >= 0 && 2*(working-1) > s.p.Nodes
}

// BreakLeader permanently breaks the leader in a random way, if the cluster can lose it.
func (s *Servers) BreakLeader() {
	if !s.canLoseLeader() {
		return
	}
	if b := s.drawFailureMode(); b != notBroken {
		s.env.InjectAt(fault.BreakLeader, env.AtNode(s.server.Leader))
		s.breakNode(s.server.Leader, b)
	}
}

// FreezeLeaderIn schedules the leader to freeze permanently after the given delay, if the cluster can lose it by then.
func (s *Servers) FreezeLeaderIn(delay clock.Time) {
	s.env.Arm(env.LeaderFreeze, 0, config.Exactly(delay))
}

// freezeLeader permanently freezes the leader, if the cluster can lose it.
func (s *Servers) freezeLeader() {
	if s.canLoseLeader() {
		s.env.InjectAt(fault.BreakLeader, env.AtNode(s.server.Leader))
		s.breakNode(s.server.Leader, frozenOnAccept)
	}
}

// breakNode permanently puts node n into failure mode b. The node loses its uncommitted proposals, and if it was the
// leader, an election follows.
func (s *Servers) breakNode(n int16, b failureMode) {
	s.env.InjectAt(failureModes[b].fault, env.AtNode(n))
	s.broken[n] = b
	if b == down {
		s.stop(n)
		return
	}

	node := &s.server.Nodes[n]
	node.Defect = failureModes[b].defect
	node.Leads = false
	node.Proposals = node.Proposals[:0]
	s.armNode(n)
	s.chooseRedirectTargets(n)

	for c := range s.server.Sessions {
		if b.frozen() && s.server.Sessions[c].Node == n {
			s.deaf[c] = true
			s.dropDelayed(int32(c))
		}
	}
	if s.server.Leader == n {
		s.ClearLeader()
	}
}

// drawFailureMode returns a random failure mode, or notBroken if every mode is disabled. If a node is already broken,
// we reuse its mode half the time to simulate failures with a common cause.
func (s *Servers) drawFailureMode() failureMode {
	earlier := slices.Max(s.broken[:]) // notBroken is the lowest value, so Max finds a broken node's mode, if any.
	if earlier != notBroken && s.env.Choose("server.common-cause", 2) == 1 {
		return earlier
	}

	allowed := func(b int) bool {
		f := failureModes[b].fault
		if s.p.FirstCall && f.Row().PassesLeaderCheck {
			// In this run, the client's first acquire must succeed. Exclude modes in which the broken node looks like a
			// working leader, because even a correct client could send the acquire there.
			return false
		}
		return s.env.Enabled(f)
	}
	b := s.env.ChooseWhere("server.breakage", len(failureModes), allowed)
	if b < 0 {
		return notBroken
	}
	return failureMode(b)
}

// noteBrokenNode repeats a broken node's fault event when a client dials that node on connection c. This way, even an
// excerpt from a long trace shows why the connection failed. The event does not count as a new fault.
func (s *Servers) noteBrokenNode(c int32) {
	if b := s.broken[s.NodeOf(c)]; b != notBroken {
		s.env.BeginFault(s.AtConn(c)).Fault = failureModes[b].fault
		s.env.Emit()
	}
}

// chooseRedirectTargets updates the redirect targets after node n breaks. A node in the "misleading" failure mode
// initially redirects clients to a random node. When a second node breaks, we point the two broken nodes at each other.
// If both are misleading, this creates a redirect loop.
func (s *Servers) chooseRedirectTargets(n int16) {
	if s.broken[n] == misleading {
		s.server.Nodes[n].KnownLeader = int16(s.env.Choose("server.misled-to", s.p.Nodes))
	}
	for other, b := range s.broken {
		if b == misleading && int16(other) != n {
			s.server.Nodes[other].KnownLeader = n
			s.server.Nodes[n].KnownLeader = int16(other)
		}
	}
}
