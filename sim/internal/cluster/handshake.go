package cluster

import (
	"strconv"

	"ticketing/client/wire"
	"ticketing/model/fault"
	"ticketing/model/wire03"
	"ticketing/model/wire04"
)

// A node starts the handshake by sending a challenge containing a nonce. The client responds with a digest of the nonce
// and its secret. On wire 0.4, the node then reports whether it accepted the digest.

// accepted opens a session for the newly accepted connection c. The node normally sends its challenge immediately, but
// the challenge may be late, malformed or missing if the node is frozen or paused, or if a fault is injected.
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
	case s.maybeInject(fault.NoChallenge, at):
		// The connection stays open, but the challenge never arrives.
	case s.paused.hasNode(node):
		// The kernel accepts connections even while the process is paused. Schedule the challenge with no delay, so
		// that it is sent as soon as the node resumes.
		s.arm(s.firstSlot[lateChallenge]+int(c), Window{})
	case s.maybeInject(fault.CloseOnAccept, at):
		s.server.Close(c)
	case s.maybeInject(fault.BadChallenge, at):
		bad := s.dialect.badChallenges
		s.writeBytes(c, bad[s.choose("server.challenge", len(bad))])
	case node == s.server.Leader && s.maybeInject(fault.SlowAdmission, at):
		s.arm(s.firstSlot[lateChallenge]+int(c), exactly(s.p.Server.Admission))
	case s.maybeInject(fault.LateChallenge, at):
		s.arm(s.firstSlot[lateChallenge]+int(c), s.p.Server.ChallengeDelay)
	default:
		s.deaf[c] = s.maybeInject(fault.IgnoreInput, at)
		s.challenge(c)
	}
}

// lateChallengeSlots returns the number of event queue slots needed for delayed challenges: one per connection, or none
// if no enabled fault can delay a challenge. Unused slots would slow down the queue.
func (s *servers) lateChallengeSlots() int {
	if s.enabled(fault.LateChallenge) || s.enabled(fault.SlowAdmission) || s.enabled(fault.PauseNode) {
		return s.p.Net.Conns
	}
	return 0
}

// cancelChallenge cancels any delayed challenge for the closed connection c.
func (s *servers) cancelChallenge(c int32) {
	if s.hasSlots(lateChallenge) {
		s.queue.Clear(s.firstSlot[lateChallenge] + int(c))
	}
}

// challenge sends a valid challenge on connection c. On wire 0.3, a leader notice may follow immediately. Wire 0.4
// allows nothing between the challenge and the authentication result, so the notice is sent after authentication.
func (s *servers) challenge(c int32) {
	s.server.Challenge(c, s.makeNonce(c))
	if !s.p.Server.Wire04 {
		s.maybeGreet(c)
	}
}

// maybeGreet may greet the new connection c with a leader notice (L), if the node knows who the leader is.
func (s *servers) maybeGreet(c int32) {
	node := s.server.Sessions[c].Node
	leader := s.server.Nodes[node].KnownLeader
	if leader < 0 || !s.maybeInject(fault.Greeting, s.atConn(c)) {
		return
	}

	// Wire 0.3 identifies the leader by address, and wire 0.4 by node index.
	s.server.Send(c, &wire.Message{
		Op:   wire.OpNotice,
		Text: []byte(s.names.Addrs[leader]),
		Slot: wire04.Slot(int(leader), s.p.Nodes),
	})
}

// makeNonce returns the challenge nonce for connection c. The result aliases s.scratch. Normally a client gets a
// different nonce on each connection, but model checker scopes use a constant to keep the state space small. The
// OddNonce fault substitutes an unusual nonce.
func (s *servers) makeNonce(c int32) []byte {
	s.scratch = s.scratch[:0]
	switch {
	case s.maybeInject(fault.OddNonce, s.atConn(c)):
		s.scratch = append(s.scratch, oddNonces[s.choose("server.nonce", len(oddNonces))]...)
	case s.p.IsScope():
		s.scratch = append(s.scratch, '0')
	default:
		s.scratch = strconv.AppendUint(s.scratch, uint64(s.clients.dialers[c].id), 10)
	}
	return s.scratch
}

// maxNonce is the length of the longest nonce that fits in a wire 0.3 challenge.
const maxNonce = wire03.MaxFrame - len(wire03.ChallengeName) - len(" ") - len("\n")

// oddNonces lists valid nonces that a client must not trim, split, decode or truncate.
var oddNonces = [...]string{
	"two words", " ", " padded ", "return\r", "\x00\xff", padding[:maxNonce], "MixedCase-_+/0==", "é열",
}

// badChallenges03 returns invalid ways for a wire 0.3 node to start the handshake. Some are challenges with a missing
// nonce, a missing name or an oversized nonce. The others are frames that are allowed only after the challenge.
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
