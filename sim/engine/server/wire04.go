package server

import (
	"cmp"

	"ticketing/client/wire"
	"ticketing/model/wire04"
)

// This file has what the server does only on wire 0.4. There, M and E answer one request and promise that it was not
// executed, so the session stays open. A node can promise that of a queued acquire only because no other node inherits
// its queue.

// slot returns the name of node n on the wire.
func (s *Server) slot(n int16) uint8 { return wire04.Slot(int(n), len(s.Nodes)) }

func (s *Server) challenge04(c int32, nonce []byte) {
	var padded [wire04.NonceSize]byte
	copy(padded[:], nonce)

	sess := &s.Sessions[c]
	slot := s.slot(sess.Node)
	digest := wire04.Digest(s.opts.Secret, cmp.Or(s.opts.Fingerprint, wire04.DefaultFingerprint()), slot, padded[:])
	copy(sess.digest[:], digest[:])
	s.Send(c, &wire.Message{Op: wire.OpChallenge, Slot: slot, Text: padded[:]})
}

// loseQueued removes the queued acquires of closed sessions, and of the nodes for which lost returns true. Open
// sessions remember theirs until redirectLost.
func (s *Server) loseQueued(lost func(n int16) bool) {
	s.dequeueFunc(func(w Waiter) bool {
		if s.reachable(w.Reply) {
			sess := &s.Sessions[w.Reply.Conn]
			if !lost(sess.Node) {
				return false
			}
			sess.lost = append(sess.lost, w.Reply.ID)
		}
		s.emit(Event{Kind: EventLost, Key: w.Key, Owner: w.Owner})
		return true
	})
}

// redirectLost makes node n answer the acquires that were removed from its queue.
func (s *Server) redirectLost(n int16) {
	for c := range s.Sessions {
		if sess := &s.Sessions[c]; sess.servedBy(n) {
			for _, id := range sess.lost {
				s.redirect(int32(c), id)
			}
			sess.lost = sess.lost[:0]
		}
	}
}

// answerPending ends every request of node n, which has stepped down with the given proposals. The node cannot know
// whether its successor commits those.
func (s *Server) answerPending(n int16, proposals []Proposal) {
	for _, p := range proposals {
		if s.reachable(p.Reply) {
			s.Send(p.Reply.Conn, &wire.Message{Op: wire.OpIndeterminate, ID: p.Reply.ID})
		}
	}
	for c := range s.Sessions {
		if s.Sessions[c].servedBy(n) && s.Host.Decide(CloseSilently) {
			s.Close(int32(c))
		}
	}
	s.loseQueued(func(node int16) bool { return node == n })
	s.redirectLost(n)
}
