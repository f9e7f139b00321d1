package servers

import (
	"ticketing/client/wire"
	"ticketing/sim/engine/server"
)

// The methods in this file let the other parts of the cluster look at the server, to aim their faults.

// Leader returns the only node that can commit, or -1 if there is none.
func (s *Servers) Leader() int16 { return s.server.Leader }

// IsUp reports whether node n's process is running, even if it is paused or frozen.
func (s *Servers) IsUp(n int16) bool { return s.server.Nodes[n].Up }

// NodeOf returns the node that was dialed on connection c.
func (s *Servers) NodeOf(c int32) int16 { return s.server.Sessions[c].Node }

// IsOpen reports whether the node has an open session on connection c.
func (s *Servers) IsOpen(c int32) bool { return s.server.Sessions[c].Open }

// IsAuthenticated reports whether connection c is open, and its client has answered the challenge correctly.
func (s *Servers) IsAuthenticated(c int32) bool {
	return s.IsOpen(c) && s.server.Sessions[c].Authenticated
}

// Holder returns the owner and token of the grant that holds the key with the given index, if the key is held.
func (s *Servers) Holder(key int16) (owner, token uint64, held bool) {
	l := &s.server.Locks[key]
	return l.Owner, l.Token, l.Held
}

// LastToken returns the token counter. All later grants have higher tokens.
func (s *Servers) LastToken() uint64 { return s.server.Token }

// SkipTokens advances the token counter to last, so that no grant uses a token up to that one.
func (s *Servers) SkipTokens(last uint64) { s.server.Token = last }

// UnansweredAcquire returns the key and owner of an unanswered acquire on connection c. It searches the lock queues and
// then the node's uncommitted proposals.
func (s *Servers) UnansweredAcquire(c int32) (key string, owner uint64, ok bool) {
	here := server.ReplyTo{Conn: c, Incarnation: s.server.Sessions[c].Incarnation}
	for w := range s.server.Waiters {
		if w.Reply == here {
			return s.p.Keys[w.Key], w.Owner, true
		}
	}

	proposals := s.server.Nodes[s.NodeOf(c)].Proposals
	for i := range proposals {
		if p := &proposals[i]; p.Reply == here && p.Op == wire.OpAcquire {
			return s.p.Keys[p.Key], p.Owner, true
		}
	}
	return "", 0, false
}
