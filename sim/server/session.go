package server

import (
	"bytes"
	"slices"

	"ticketing/client/wire"
)

// Session is a node's end of a connection.
type Session struct {
	Incarnation uint32 // how many connections have used this place
	Node        int16
	Open        bool
	Hello       bool   // its H was accepted
	Partial     []byte // a request that has not arrived completely
	Read        uint64 // bytes of the requests before the present one
}

// ReplyTo is the connection that a reply goes to: a place among the sessions, and which of its connections.
type ReplyTo struct {
	Conn        int32
	Incarnation uint32
}

const codeProtocol = "protocol"

// Begin gives place c of the sessions to a new connection to node n. The session opens with Open.
func (s *Server) Begin(c int32, n int16) {
	v := &s.Sessions[c]
	v.Incarnation++
	v.Node = n
}

func (s *Server) Open(c int32) {
	v := &s.Sessions[c]
	v.Open, v.Hello, v.Partial, v.Read = true, false, v.Partial[:0], 0
}

// Receive takes what arrived at the node's end of c. It does not keep data.
func (s *Server) Receive(c int32, data []byte) {
	v := &s.Sessions[c]
	if !v.Open {
		return
	}
	v.Partial = append(v.Partial, data...)
	at := 0
	for v.Open {
		n, err := wire.ParseRequest(v.Partial[at:], &s.request)
		if err != nil {
			s.malformed(c, v.Partial[at:])
			break
		}
		if n == 0 {
			break
		}
		at += n
		s.take(c, &s.request)
		v.Read += uint64(n)
	}
	v.Partial = v.Partial[:copy(v.Partial, v.Partial[min(at, len(v.Partial)):])]
}

// malformed ends a session that sent something that is no frame.
func (s *Server) malformed(c int32, data []byte) {
	s.emit(Event{Kind: EventMalformed, Node: s.Sessions[c].Node, Conn: c, Data: data})
	if s.Driver.Decide(CloseSilently) {
		s.Close(c)
		return
	}
	s.SendError(c, codeProtocol)
}

func (s *Server) take(c int32, r *wire.Request) {
	v := &s.Sessions[c]
	key, owner := s.Driver.Resolve(c, r)
	switch {
	case (r.Op == wire.OpHello) == v.Hello:
		s.SendError(c, codeProtocol)
	case r.Op == wire.OpHello:
		s.hello(c, r)
	case key < 0:
		s.SendError(c, "unknown_key")
	case s.Driver.Decide(ExpireCredential):
		s.SendError(c, wire.CodeAuthFailed)
	case !s.Nodes[v.Node].Leads:
		s.redirect(c)
	default:
		s.Propose(c, &Proposal{Op: r.Op, Key: key, Owner: owner, Token: r.Token, Wait: r.Wait, Lease: r.Lease})
	}
}

func (s *Server) hello(c int32, r *wire.Request) {
	v := &s.Sessions[c]
	if string(r.Credential) != s.o.Credential || s.Driver.Decide(RefuseCredential) {
		s.emit(Event{Kind: EventRefused, Node: v.Node, Conn: c})
		s.SendError(c, wire.CodeAuthFailed)
		return
	}
	v.Hello = true
	s.emit(Event{Kind: EventHello, Node: v.Node, Conn: c})
}

func (s *Server) SendError(c int32, code string) {
	s.write(c, wire.AppendError(s.frame[:0], code, s.o.Text))
	s.Close(c)
}

// Reply sends the reply of node n to a committed request, if its connection is still open.
func (s *Server) Reply(n int16, to ReplyTo, frame []byte) {
	s.frame = frame[:0]
	if !s.reachable(to) || s.Sessions[to.Conn].Node != n {
		s.emit(Event{Kind: EventUnanswered, Node: n, Conn: to.Conn})
		open := func(v Session) bool { return v.Open && v.Hello && v.Node == n }
		if c := slices.IndexFunc(s.Sessions, open); c >= 0 && s.Driver.Decide(MisrouteReply) {
			s.Driver.Write(int32(c), frame)
		}
		return
	}
	s.Driver.Reply(to.Conn, frame)
}

// reachable reports whether a reply can still arrive.
func (s *Server) reachable(to ReplyTo) bool {
	v := &s.Sessions[to.Conn]
	return v.Open && v.Incarnation == to.Incarnation
}

func (s *Server) write(c int32, frame []byte) {
	s.frame = frame[:0]
	if s.Sessions[c].Open {
		s.Driver.Write(c, frame)
	}
}

func (s *Server) Close(c int32) {
	if s.Sessions[c].Open {
		s.Driver.Close(c)
		s.Closed(c)
	}
}

// Closed ends the session of c, whose connection has ended.
func (s *Server) Closed(c int32) {
	v := &s.Sessions[c]
	if !v.Open {
		return
	}
	v.Open = false
	// If the node closed the session because of a request, that request is still in Partial, with its newline.
	if len(v.Partial) > 0 && bytes.IndexByte(v.Partial, '\n') < 0 {
		s.emit(Event{Kind: EventUnfinished, Node: v.Node, Conn: c, Data: v.Partial})
	}
	v.Partial = v.Partial[:0]
	// Only the leader drops queued acquires: another node cannot change the queue.
	if s.o.QueueDies && v.Node == s.Leader {
		s.dropQueued(ReplyTo{c, v.Incarnation})
	}
	s.emit(Event{Kind: EventClosed, Node: v.Node, Conn: c})
}

// dropQueued ends the queued acquires of a connection that has ended.
func (s *Server) dropQueued(of ReplyTo) {
	for i := 0; i < len(s.Waiters); {
		if s.Waiters[i].Reply != of {
			i++
			continue
		}
		v := s.dequeue(i)
		s.emit(Event{Kind: EventDropped, Key: v.Key, Owner: v.Owner, Conn: of.Conn})
	}
}
