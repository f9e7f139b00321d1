package server

import (
	"cmp"

	"ticketing/client/wire"
	"ticketing/model/wire04"
)

// This file implements server behavior specific to wire 0.4. On that wire, a redirect (M) or error (E) applies to a
// single request, and the session stays open. Both replies guarantee that the request was not executed. The guarantee
// holds even for a queued acquire, because a new leader never inherits the queue.

// slot returns the slot that identifies node n on the wire.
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

// loseQueued drops queued acquires after a leader change. It drops those from closed sessions and those on any node n
// for which lost(n) is true. For open sessions, it saves the request IDs so that redirectLost can reply later.
func (s *Server) loseQueued(lost func(n int16) bool) {
	s.dequeueFunc(s.Locks, func(w Waiter) bool {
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

// answerPending resolves all pending requests on node n after it steps down. Uncommitted proposals are answered as
// indeterminate because the node cannot know whether its successor will commit them.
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
