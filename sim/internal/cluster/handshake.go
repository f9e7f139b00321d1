package cluster

import (
	"strconv"

	"ticketing/client/wire"
	"ticketing/model/fault"
	"ticketing/model/wire03"
	"ticketing/model/wire04"
)

// A node begins the handshake by sending a challenge with a nonce. The client answers with a digest of the nonce and
// its secret. On wire 0.4, the node then says whether it accepts the digest.

// accepted opens the session for connection c, which a node has just accepted. Usually the node sends its challenge at
// once. If it is frozen or paused, or a fault strikes, the challenge may be late, malformed or missing.
func (s *servers) accepted(c int32) {
	at := s.atConn(c)
	node := at.node
	broken := s.broken[node]
	s.server.Open(c)
	s.written[c] = 0
	s.deaf[c] = broken.frozen()

	switch {
	case broken == frozenAfterChallenge && !s.paused.hasNode(node):
		s.server.Challenge(c, s.makeNonce(c))
	case broken.frozen():
		// The connection stays open and silent.
	case s.strikes(fault.NoChallenge, at):
		// The connection stays open, and the client waits in vain.
	case s.paused.hasNode(node):
		// The kernel has accepted the connection. The challenge is due at once, but is postponed until the pause ends.
		s.arm(s.firstSlot[lateChallenge]+int(c), Window{})
	case s.strikes(fault.CloseOnAccept, at):
		s.server.Close(c)
	case s.strikes(fault.BadChallenge, at):
		bad := s.dialect.badChallenges
		s.writeBytes(c, bad[s.choose("server.challenge", len(bad))])
	case node == s.server.Leader && s.strikes(fault.SlowAdmission, at):
		s.arm(s.firstSlot[lateChallenge]+int(c), Window{Min: s.p.Server.Admission, Max: s.p.Server.Admission})
	case s.strikes(fault.LateChallenge, at):
		s.arm(s.firstSlot[lateChallenge]+int(c), s.p.Server.ChallengeDelay)
	default:
		s.deaf[c] = s.strikes(fault.IgnoreInput, at)
		s.challenge(c)
	}
}

// lateChallengeSlots returns how many slots of the event queue a run needs for late challenges: one per connection if a
// fault can delay a challenge. Other runs get none, because every slot slows the queue down.
func (s *servers) lateChallengeSlots() int {
	if s.enabled(fault.LateChallenge) || s.enabled(fault.SlowAdmission) || s.enabled(fault.PauseNode) {
		return s.p.Net.Conns
	}
	return 0
}

// cancelChallenge withdraws the late challenge of connection c, which has ended, if one is scheduled.
func (s *servers) cancelChallenge(c int32) {
	if s.hasSlots(lateChallenge) {
		s.queue.Clear(s.firstSlot[lateChallenge] + int(c))
	}
}

// challenge sends a valid challenge on connection c. On wire 0.3, a greeting may follow at once. On wire 0.4, nothing
// may come between the challenge and the node's answer to the digest, so the greeting waits until then.
func (s *servers) challenge(c int32) {
	s.server.Challenge(c, s.makeNonce(c))
	if !s.p.Server.Wire04 {
		s.maybeGreet(c)
	}
}

// maybeGreet may send a greeting on the new connection c: an L that names the leader, if the node knows one.
func (s *servers) maybeGreet(c int32) {
	node := s.server.Sessions[c].Node
	leader := s.server.Nodes[node].KnownLeader
	if leader < 0 || !s.strikes(fault.Greeting, s.atConn(c)) {
		return
	}

	// Wire 0.3 names the leader by its address, and wire 0.4 by a number, which it calls a slot.
	s.server.Send(c, &wire.Message{
		Op:   wire.OpNotice,
		Text: []byte(s.names.Addrs[leader]),
		Slot: wire04.Slot(int(leader), s.p.Nodes),
	})
}

// makeNonce returns the nonce for the challenge on connection c, in s.scratch. A fault may pick an unusual one.
// Otherwise consecutive connections of a client get different ones, except in a scope, where that would only add
// states.
func (s *servers) makeNonce(c int32) []byte {
	s.scratch = s.scratch[:0]
	switch {
	case s.strikes(fault.OddNonce, s.atConn(c)):
		s.scratch = append(s.scratch, oddNonces[s.choose("server.nonce", len(oddNonces))]...)
	case s.p.IsScope():
		s.scratch = append(s.scratch, '0')
	default:
		s.scratch = strconv.AppendUint(s.scratch, uint64(s.clients.dialers[c].id), 10)
	}
	return s.scratch
}

// maxNonce is the length of the nonce that fills a challenge of wire 0.3 up to the frame limit.
const maxNonce = wire03.MaxFrame - len(wire03.ChallengeName) - len(" ") - len("\n")

// oddNonces lists valid nonces that a client must not trim, split, decode or truncate.
var oddNonces = [...]string{
	"two words", " ", " padded ", "return\r", "\x00\xff", padding[:maxNonce], "MixedCase-_+/0==", "é열",
}

// badChallenges03 returns the frames that a node of wire 0.3 can send in place of a valid challenge: challenges without
// a nonce, without a name or with a nonce that is too long, and frames that are valid only later.
func badChallenges03() (all [][]byte) {
	for _, m := range []wire.Message{
		{Op: wire.OpChallenge, Key: []byte(wire03.ChallengeName)},
		{Op: wire.OpChallenge, Text: []byte("nameless")},
		{Op: wire.OpChallenge, Key: []byte(wire03.ChallengeName), Text: []byte(padding[:maxNonce+1])},
		{Op: wire.OpKeepAlive},
		{Op: wire.OpError, Text: []byte(wire03.CodeNoLeader)},
		{Op: wire.OpMoved, Text: []byte("n1:1")},
	} {
		all = append(all, wire03.Append(nil, &m))
	}
	return all
}
