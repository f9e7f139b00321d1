package servers

import (
	"slices"
	"strconv"
	"strings"

	"ticketing/client/wire"
	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/model/wire03"
	"ticketing/model/wire04"
	"ticketing/network"
	"ticketing/sim/internal/cluster/config"
	"ticketing/sim/internal/cluster/env"
)

// A node starts the handshake by sending a challenge containing a nonce. The client responds with a digest of the nonce
// and its secret. On wire 0.4, the node then reports whether it accepted the digest.

// accepted opens a session for the newly accepted connection c. The node normally sends its challenge immediately, but
// the challenge may be late, malformed or missing if the node is frozen or paused, or if a fault is injected.
func (s *Servers) accepted(c int32) {
	at := s.AtConn(c)
	node := s.NodeOf(c)
	broken := s.broken[node]
	s.server.Open(c)
	s.written[c] = 0
	s.deaf[c] = broken.frozen()

	switch {
	case broken == frozenAfterChallenge && !s.env.IsNodePaused(node):
		s.server.Challenge(c, s.makeNonce(c))
	case broken.frozen():
		// The connection stays open and silent.
	case s.env.MaybeInject(fault.NoChallenge, at):
		s.beginChallenge(c) // The connection stays open, but the challenge never ends.
	case s.env.IsNodePaused(node):
		// The kernel accepts connections even while the process is paused. Schedule the challenge with no delay, so
		// that it is sent as soon as the node resumes.
		s.env.Arm(env.LateChallenge, int(c), config.Window{})
	case s.env.MaybeInject(fault.CloseOnAccept, at):
		s.server.Close(c)
	case s.env.MaybeInject(fault.BadChallenge, at):
		bad := badChallenges[s.p.Traits.Wire]
		s.WriteBytes(c, bad[s.env.Choose("server.challenge", len(bad))])
	case (node == s.server.Leader || s.p.Server.SlowFollowers) && s.env.MaybeInject(fault.SlowAdmission, at):
		s.env.Arm(env.LateChallenge, int(c), config.Exactly(s.p.Server.Admission))
	case s.env.MaybeInject(fault.LateChallenge, at):
		s.env.Arm(env.LateChallenge, int(c), s.p.Server.ChallengeDelay)
	default:
		s.deaf[c] = s.env.MaybeInject(fault.IgnoreInput, at)
		s.challenge(c)
	}
}

// lateChallengeSlots returns the number of event queue slots needed for delayed challenges: one per connection, or none
// if no enabled fault can delay a challenge. Unused slots would slow down the queue.
func lateChallengeSlots(p *config.Params) int {
	if p.Rates[fault.LateChallenge] > 0 || p.Rates[fault.SlowAdmission] > 0 || p.Rates[fault.PauseNode] > 0 {
		return p.Net.Conns
	}
	return 0
}

// cancelChallenge cancels any delayed challenge for the closed connection c.
func (s *Servers) cancelChallenge(c int32) {
	if lateChallengeSlots(s.p) > 0 {
		s.env.Disarm(env.LateChallenge, int(c))
	}
}

// challenge sends a valid challenge on connection c. On wire 0.3, a leader notice may follow immediately. Wire 0.4
// allows nothing between the challenge and the authentication result, so the notice is sent after authentication.
func (s *Servers) challenge(c int32) {
	s.server.Challenge(c, s.makeNonce(c))
	if !s.p.Server.Wire04 {
		s.maybeGreet(c)
	}
}

// beginChallenge sends nothing on connection c, or the start of a challenge: its first byte, or all but its last. A
// client must not take those bytes as a reason to stop its handshake timer.
func (s *Servers) beginChallenge(c int32) {
	if s.p.IsScope() || s.env.IsNodePaused(s.NodeOf(c)) {
		return
	}
	whole := validChallenges[s.p.Traits.Wire]
	if size := [...]int{0, 1, len(whole) - 1}[s.env.Choose("server.challenge-part", 3)]; size > 0 {
		s.WriteBytes(c, whole[:size])
	}
}

// validChallenges holds a challenge for each wire format.
var validChallenges = [...][]byte{
	trace.Wire03: wire03.Append(nil, &wire.Message{
		Op: wire.OpChallenge, Key: []byte(wire03.ChallengeName), Text: []byte("0"),
	}),
	trace.Wire04: wire04.Append(nil, &wire.Message{Op: wire.OpChallenge, Text: make([]byte, wire04.NonceSize)}),
}

// maybeGreet may greet the new connection c with a leader notice (L), if the node knows who the leader is.
func (s *Servers) maybeGreet(c int32) {
	node := s.server.Sessions[c].Node
	leader := s.server.Nodes[node].KnownLeader
	if leader < 0 || !s.env.MaybeInject(fault.Greeting, s.AtConn(c)) {
		return
	}

	// Wire 0.3 identifies the leader by address, and wire 0.4 by node index.
	s.server.Send(c, &wire.Message{
		Op:   wire.OpNotice,
		Text: []byte(s.p.Addrs()[leader]),
		Slot: wire04.Slot(int(leader), s.p.Nodes),
	})
}

// makeNonce returns the challenge nonce for connection c. The result aliases s.scratch. Normally a client gets a
// different nonce on each connection, but model checker scopes use a constant to keep the state space small. The
// OddNonce fault substitutes an unusual nonce.
func (s *Servers) makeNonce(c int32) []byte {
	s.scratch = s.scratch[:0]
	switch {
	case s.env.MaybeInject(fault.OddNonce, s.AtConn(c)):
		s.scratch = append(s.scratch, oddNonces[s.env.Choose("server.nonce", len(oddNonces))]...)
	case s.p.IsScope():
		s.scratch = append(s.scratch, '0')
	default:
		s.scratch = strconv.AppendUint(s.scratch, uint64(s.env.DialerOf(network.Conn(c)).ID), 10)
	}
	return s.scratch
}

// longNonce is the longest nonce that fits in a wire 0.3 challenge.
var longNonce = strings.Repeat("x", wire03.MaxFrame-len(wire03.ChallengeName)-len(" ")-len("\n"))

// oddNonces lists valid nonces that a client must not trim, split, decode or truncate.
var oddNonces = [...]string{
	"two words", " ", " padded ", "return\r", "\x00\xff", longNonce, "MixedCase-_+/0==", "é열",
}

// badChallenges lists invalid first frames for each wire format.
var badChallenges = [...][][]byte{trace.Wire03: badChallenges03(), trace.Wire04: badChallenges04()}

// badChallenges03 returns invalid ways for a wire 0.3 node to start the handshake. Some are challenges with a missing
// nonce, a missing name or an oversized nonce. The others are frames that are allowed only after the challenge.
func badChallenges03() (all [][]byte) {
	for _, m := range []wire.Message{
		{Op: wire.OpChallenge, Key: []byte(wire03.ChallengeName)},
		{Op: wire.OpChallenge, Text: []byte("nameless")},
		{Op: wire.OpChallenge, Key: []byte(wire03.ChallengeName), Text: []byte(longNonce + "x")},
		{Op: wire.OpKeepAlive},
		{Op: wire.OpError, Text: []byte(wire03.CodeNoLeader)},
		{Op: wire.OpMoved, Text: []byte("n1:1")},
	} {
		all = append(all, wire03.Append(nil, &m))
	}
	return all
}

// badChallenges04 returns challenges that each have one corrupted byte in the name, version, mode or Slot field.
func badChallenges04() (all [][]byte) {
	for at := range wire04.ChallengeSize - wire04.NonceSize {
		bad := slices.Clone(validChallenges[trace.Wire04])
		bad[at] ^= 0x20
		all = append(all, bad)
	}
	return all
}
