package server

import (
	"bytes"
	"slices"

	"ticketing/client/wire"
)

// A Session is the server side of a connection.
type Session struct {
	Incarnation uint32 // number of connections that have used this slot
	Node        int16
	Open        bool
	Hello       bool   // the client has authenticated
	Partial     []byte // received bytes that do not yet form a complete request
	Read        uint64 // stream offset of the current request
}

// ReplyTo identifies the connection that a reply belongs to. Slots are reused, so it includes the slot's incarnation.
type ReplyTo struct {
	Conn        int32
	Incarnation uint32
}

const codeProtocol = "protocol"

// Begin assigns slot c to a new connection to node n. The session ignores input until Open.
func (s *Server) Begin(c int32, n int16) {
	sess := &s.Sessions[c]
	sess.Incarnation++
	sess.Node = n
}

// Open starts the session in slot c. Its first request must be H.
func (s *Server) Open(c int32) {
	sess := &s.Sessions[c]
	sess.Open = true
	sess.Hello = false
	sess.Partial = sess.Partial[:0]
	sess.Read = 0
}

// Receive processes bytes that arrived on session c, which need not end at a frame boundary. It does not retain data.
func (s *Server) Receive(c int32, data []byte) {
	sess := &s.Sessions[c]
	if !sess.Open {
		return
	}

	sess.Partial = append(sess.Partial, data...)
	at := 0
	for sess.Open {
		n, err := wire.ParseRequest(sess.Partial[at:], &s.request)
		if err != nil {
			s.malformed(c, sess.Partial[at:])
			break
		}
		if n == 0 {
			break
		}
		at += n
		s.handleRequest(c, &s.request)
		sess.Read += uint64(n)
	}

	sess.Partial = sess.Partial[:copy(sess.Partial, sess.Partial[min(at, len(sess.Partial)):])]
}

// malformed closes a session that sent an invalid frame.
func (s *Server) malformed(c int32, data []byte) {
	s.emit(Event{Kind: EventMalformed, Node: s.Sessions[c].Node, Conn: c, Data: data})
	if s.Driver.Decide(CloseSilently) {
		s.Close(c)
		return
	}
	s.SendError(c, codeProtocol)
}

func (s *Server) handleRequest(c int32, r *wire.Request) {
	sess := &s.Sessions[c]
	key, owner := s.Driver.Resolve(c, r)
	switch {
	case (r.Op == wire.OpHello) == sess.Hello:
		s.SendError(c, codeProtocol)
	case r.Op == wire.OpHello:
		s.hello(c, r)
	case key < 0:
		s.SendError(c, "unknown_key")
	case s.Driver.Decide(ExpireCredential):
		s.SendError(c, wire.CodeAuthFailed)
	case !s.Nodes[sess.Node].Leads:
		s.redirect(c)
	default:
		s.Propose(c, &Proposal{Op: r.Op, Key: key, Owner: owner, Token: r.Token, Wait: r.Wait, Lease: r.Lease})
	}
}

func (s *Server) hello(c int32, r *wire.Request) {
	sess := &s.Sessions[c]
	if string(r.Credential) != s.opts.Credential || s.Driver.Decide(RefuseCredential) {
		s.emit(Event{Kind: EventRefused, Node: sess.Node, Conn: c})
		s.SendError(c, wire.CodeAuthFailed)
		return
	}

	sess.Hello = true
	s.emit(Event{Kind: EventHello, Node: sess.Node, Conn: c})
}

// SendError sends an E frame with the given code and closes session c.
func (s *Server) SendError(c int32, code string) {
	s.write(c, wire.AppendError(s.frame[:0], code, s.opts.Text))
	s.Close(c)
}

// Reply sends node n's reply to a committed request, or emits EventUnanswered if the connection has closed. It takes
// ownership of frame.
func (s *Server) Reply(n int16, to ReplyTo, frame []byte) {
	s.frame = frame[:0]
	if !s.reachable(to) || s.Sessions[to.Conn].Node != n {
		s.emit(Event{Kind: EventUnanswered, Node: n, Conn: to.Conn})
		open := func(sess Session) bool { return sess.Open && sess.Hello && sess.Node == n }
		if c := slices.IndexFunc(s.Sessions, open); c >= 0 && s.Driver.Decide(MisrouteReply) {
			s.Driver.Write(int32(c), frame)
		}
		return
	}
	s.Driver.Reply(to.Conn, frame)
}

// reachable reports whether the connection that to identifies is still open.
func (s *Server) reachable(to ReplyTo) bool {
	sess := &s.Sessions[to.Conn]
	return sess.Open && sess.Incarnation == to.Incarnation
}

func (s *Server) write(c int32, frame []byte) {
	s.frame = frame[:0]
	if s.Sessions[c].Open {
		s.Driver.Write(c, frame)
	}
}

// Close closes session c and its connection from the server side. It does nothing if the session is not open.
func (s *Server) Close(c int32) {
	if s.Sessions[c].Open {
		s.Driver.Close(c)
		s.Closed(c)
	}
}

// Closed tells the server that the connection of session c has ended. It does nothing if the session is not open.
func (s *Server) Closed(c int32) {
	sess := &s.Sessions[c]
	if !sess.Open {
		return
	}
	sess.Open = false

	// If the node closed the session because of a request, that request is still in Partial, with its newline.
	if len(sess.Partial) > 0 && bytes.IndexByte(sess.Partial, '\n') < 0 {
		s.emit(Event{Kind: EventUnfinished, Node: sess.Node, Conn: c, Data: sess.Partial})
	}
	sess.Partial = sess.Partial[:0]

	// Only the leader drops queued acquires: another node cannot change the queue.
	if s.opts.QueueDies && sess.Node == s.Leader {
		s.dropQueued(ReplyTo{Conn: c, Incarnation: sess.Incarnation})
	}
	s.emit(Event{Kind: EventClosed, Node: sess.Node, Conn: c})
}

// dropQueued ends the queued acquires of a connection that has ended.
func (s *Server) dropQueued(conn ReplyTo) {
	for i := 0; i < len(s.Waiters); {
		if s.Waiters[i].Reply != conn {
			i++
			continue
		}
		w := s.dequeue(i)
		s.emit(Event{Kind: EventDropped, Key: w.Key, Owner: w.Owner, Conn: conn.Conn})
	}
}
