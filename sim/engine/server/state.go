package server

import (
	"slices"

	"ticketing/model/state"
	"ticketing/sim/engine/clock"
)

// CopyFrom makes s a deep copy of src, except for Host. It reuses the memory of s.
func (s *Server) CopyFrom(src *Server) {
	s.Leader = src.Leader
	s.Changes = src.Changes
	s.Token = src.Token
	s.opts = src.opts

	s.Nodes = state.Resize(s.Nodes, len(src.Nodes))
	for i := range s.Nodes {
		reused := s.Nodes[i].Proposals[:0]
		s.Nodes[i] = src.Nodes[i]
		s.Nodes[i].Proposals = append(reused, src.Nodes[i].Proposals...)
	}

	s.Sessions = state.Resize(s.Sessions, len(src.Sessions))
	for i := range s.Sessions {
		reused := s.Sessions[i].Partial[:0]
		s.Sessions[i] = src.Sessions[i]
		s.Sessions[i].Partial = append(reused, src.Sessions[i].Partial...)
		s.Sessions[i].lost = slices.Clone(src.Sessions[i].lost)
	}

	s.Locks = state.Resize(s.Locks, len(src.Locks))
	for i := range s.Locks {
		reused := s.Locks[i].Queue[:0]
		s.Locks[i] = src.Locks[i]
		s.Locks[i].Queue = append(reused, src.Locks[i].Queue...)
	}
	s.Queued = src.Queued
}

// AppendState appends a canonical encoding of the state, with times relative to now. Servers with equal options and
// equal encodings behave identically from then on, given the same inputs and decisions.
func (s *Server) AppendState(now clock.Time, dst []byte) []byte {
	e := encoder{Dst: dst, s: s, now: now}
	e.Uint(uint64(s.Leader+1), s.Token)
	for i := range s.Locks {
		e.lock(&s.Locks[i])
	}

	e.Uint(uint64(s.Queued))
	for w := range s.Waiters {
		e.Uint(uint64(w.Key), uint64(w.Lease), uint64(w.excess), w.Owner)
		e.replyTo(w.Reply)
		e.end(w.Ends)
	}

	for i := range s.Nodes {
		e.node(&s.Nodes[i])
	}

	for i := range s.Sessions {
		e.session(&s.Sessions[i])
	}
	return e.Dst
}

// An encoder builds the canonical encoding. It adds 1 to values that can be -1.
type encoder struct {
	state.Encoder
	s   *Server
	now clock.Time
}

func (e *encoder) session(sess *Session) {
	e.Bool(sess.Open, sess.Open && sess.Challenged, sess.Open && sess.Authenticated)
	if !sess.Open {
		return
	}
	e.Uint(uint64(sess.Node))
	e.Bytes(sess.Partial)
	if e.s.opts.Wire04 {
		e.Uint(uint64(len(sess.lost)))
		e.Uint(sess.lost...)
	}
	if sess.Challenged && !sess.Authenticated {
		e.Bytes(sess.digest[:])
	}
}

func (e *encoder) lock(l *Lock) {
	e.Bool(l.Held)
	if !l.Held {
		return
	}
	e.Uint(l.Owner, l.Token, uint64(l.Lease))
	if !e.s.opts.LeaseRestarts {
		e.Uint(uint64(e.now - l.Began))
	}
	e.end(l.Ends)
}

func (e *encoder) node(n *Node) {
	e.Bool(n.Up, n.Leads)
	e.Dst = n.Clock.AppendState(e.now, e.Dst)
	e.Uint(uint64(n.KnownLeader+1), uint64(n.Defect), uint64(len(n.Proposals)))
	for i := range n.Proposals {
		p := &n.Proposals[i]
		e.Bool(p.Refuse)
		e.Uint(uint64(p.Op), uint64(p.Key+1), p.Owner, p.Token, uint64(p.Wait), uint64(p.Lease))
		e.replyTo(p.Reply)
	}
}

// end encodes the time remaining until expiry time t. If there is no leader, it encodes nothing because the next leader
// will reschedule the expiry.
func (e *encoder) end(t clock.Time) {
	if e.s.Leader < 0 {
		return
	}
	if t != clock.Never {
		t = max(0, t-e.s.local(e.s.Leader, e.now))
	}
	e.Uint(uint64(t))
}

// replyTo encodes a reply's destination, using 0 for any closed connection.
func (e *encoder) replyTo(to ReplyTo) {
	conn := uint64(0)
	if e.s.reachable(to) {
		conn = uint64(to.Conn + 1)
	}
	e.Uint(conn)
	if e.s.opts.Wire04 {
		e.Uint(to.ID)
	}
}
