package cluster

import (
	"strconv"

	"ticketing/client/wire"
	"ticketing/client/wire/wire04"
	"ticketing/model/fault"
	"ticketing/model/wire03"
)

// accepted opens session c and usually starts its handshake.
func (s *servers) accepted(c int32) {
	at := s.atConn(c)
	node := at.node
	broken := s.broken[node]
	s.server.Open(c)
	s.written[c] = 0
	s.deaf[c] = broken.frozen()

	switch {
	case broken == frozenAfterChallenge && !s.paused.node(node):
		s.server.Challenge(c, s.nonce(c))
	case broken.frozen(), s.strikes(fault.NoChallenge, at):
	case s.paused.node(node): // the kernel accepts, and the challenge waits for the process
		s.arm(s.slot[lateChallenge]+int(c), Window{})
	case s.strikes(fault.CloseOnAccept, at):
		s.server.Close(c)
	case s.strikes(fault.BadChallenge, at):
		bad := s.dialect.badChallenges
		s.send(c, bad[s.choose("server.challenge", len(bad))])
	case s.strikes(fault.LateChallenge, at):
		s.arm(s.slot[lateChallenge]+int(c), s.p.Server.ChallengeDelay)
	default:
		s.deaf[c] = s.strikes(fault.IgnoreInput, at)
		s.challenge(c)
	}
}

// lateChallengeSlots returns how many slots late challenges need. Every slot slows the queue down.
func (s *servers) lateChallengeSlots() int {
	if s.enabled(fault.LateChallenge) || s.enabled(fault.PauseNode) {
		return s.p.Net.Conns
	}
	return 0
}

// cancelChallenge withdraws the late challenge of session c, if there is one.
func (s *servers) cancelChallenge(c int32) {
	if slot := s.slot[lateChallenge] + int(c); slot < s.slot[lateChallenge+1] {
		s.queue.Clear(slot)
	}
}

// challenge sends the challenge of session c.
func (s *servers) challenge(c int32) {
	s.server.Challenge(c, s.nonce(c))
	if !s.p.Server.Wire04 { // there, nothing may precede the verdict
		s.greet(c)
	}
}

// greet sometimes sends an L to the new session c.
func (s *servers) greet(c int32) {
	node := s.server.Sessions[c].Node
	if leader := s.server.Nodes[node].KnownLeader; leader >= 0 && s.strikes(fault.Greeting, s.atConn(c)) {
		slot := wire04.Slot(int(leader), s.p.Nodes)
		s.server.Send(c, &wire.Message{Op: wire.OpNotice, Slot: slot, Text: []byte(s.names.Addrs[leader])})
	}
}

// nonce returns the nonce for session c in s.scratch. Consecutive connections of a client get different ones, except
// in model checking, where that would only add states.
func (s *servers) nonce(c int32) []byte {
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

// maxNonce is the length of the nonce that fills a challenge up to the frame limit.
const maxNonce = wire03.MaxFrame - len(wire03.ChallengeName) - 2

// oddNonces lists valid nonces that a client must not trim, split, decode or truncate.
var oddNonces = [...]string{
	"two words", " ", " padded ", "return\r", "\x00\xff", padding[:maxNonce], "MixedCase-_+/0==", "é열",
}

// badChallenges03 returns first frames that are not valid challenges.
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
