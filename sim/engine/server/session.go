package server

import (
	"cmp"
	"crypto/subtle"
	"slices"

	"ticketing/client/wire"
	"ticketing/model/wire03"
	"ticketing/model/wire04"
)

// A Session is the server side of a connection.
type Session struct {
	Incarnation   uint32 // number of connections that have used this slot
	Node          int16
	Open          bool
	Challenged    bool   // the node has sent its challenge
	Authenticated bool   // the client has answered the challenge correctly
	Partial       []byte // received bytes that do not yet form a complete request
	Read          uint64 `state:"report"` // stream offset of the current request

	digest [wire03.DigestSize]byte // expected response to the challenge; zero-padded on wire 0.4

	// lost holds the IDs of wire 0.4 acquires that were dropped from the queue but not yet answered.
	lost []uint64 `state:"unexplored: no scope uses wire 0.4"`
}

// servedBy reports whether the session is open on node n and has completed its handshake.
func (sess *Session) servedBy(n int16) bool { return sess.Open && sess.Authenticated && sess.Node == n }

// decode parses the frame at the start of buf, like a wire.Parser.
func (s *Server) decode(sess *Session, buf []byte, m *wire.Message) (int, error) {
	switch {
	case s.opts.Wire04 && sess.Authenticated:
		return wire04.ParseRequest(buf, m)
	case s.opts.Wire04:
		return wire04.ParseDigest(buf, m)
	case sess.Authenticated:
		return wire03.ParseRequest(buf, m)
	}
	return wire03.ParseDigest(buf, m)
}

// Append encodes m in the server's wire format, appends it to dst, and returns the extended buffer.
func (s *Server) Append(dst []byte, m *wire.Message) []byte {
	if s.opts.Wire04 {
		return wire04.Append(dst, m)
	}
	return wire03.Append(dst, m)
}

// encode returns the encoding of m. The result is valid until the next call.
func (s *Server) encode(m *wire.Message) []byte {
	s.frame = s.Append(s.frame[:0], m)
	return s.frame
}

// ReplyTo identifies the connection that a reply belongs to. Slots are reused, so it includes the slot's incarnation.
type ReplyTo struct {
	Conn        int32
	Incarnation uint32
	ID          uint64 `state:"unexplored: no scope uses wire 0.4"` // the request ID on wire 0.4
}

// Begin assigns slot c to a new connection to node n. The session ignores input until Open.
func (s *Server) Begin(c int32, n int16) {
	sess := &s.Sessions[c]
	sess.Incarnation++
	sess.Node = n
}

// Open starts the session in slot c. The client cannot authenticate before Challenge.
func (s *Server) Open(c int32) {
	sess := &s.Sessions[c]
	sess.Open = true
	sess.Challenged = false
	sess.Authenticated = false
	sess.Partial = sess.Partial[:0]
	sess.Read = 0
	sess.lost = nil
}

// Challenge starts the handshake on session c, unless the session is closed. The nonce must be valid for a
// wire.OpChallenge; on wire 0.4, it is truncated or padded to wire04.NonceSize bytes. A host can simulate a slow or
// unresponsive node by calling Challenge late or not at all.
func (s *Server) Challenge(c int32, nonce []byte) {
	sess := &s.Sessions[c]
	sess.Challenged = true
	if s.opts.Wire04 {
		s.challenge04(c, nonce)
		return
	}
	sess.digest = wire03.Digest(s.opts.Secret, nonce)
	s.text = append(s.text[:0], cmp.Or(s.opts.ChallengeName, wire03.ChallengeName)...)
	s.Send(c, &wire.Message{Op: wire.OpChallenge, Key: s.text, Text: nonce})
}

// Receive processes bytes that arrived on session c, which need not end at a frame boundary. It does not retain data.
func (s *Server) Receive(c int32, data []byte) {
	sess := &s.Sessions[c]
	if !sess.Open {
		return
	}

	// Keep Partial empty while requests execute, so that Closed does not mistake them for an incomplete frame.
	data = append(sess.Partial, data...)
	sess.Partial = data[:0]
	for sess.Open {
		n, err := s.decode(sess, data, &s.in)
		switch {
		case err != nil:
			s.malformed(c, data, err)
		case n == 0:
			sess.Partial = append(sess.Partial, data...)
			return
		case s.in.Op == wire.OpKeySet:
			s.reject(c, s.in.ID, wire04.CodeBadKeySet)
		case s.in.Op != wire.OpKeepAlive:
			s.handle(c, &s.in)
		}
		data = data[n:]
		sess.Read += uint64(n)
	}
}

// malformed closes a session that sent an invalid frame.
func (s *Server) malformed(c int32, data []byte, err error) {
	if !s.Sessions[c].Authenticated {
		data = nil // it may contain a digest (rule redact)
	}
	s.emit(Event{Kind: EventMalformed, Node: s.Sessions[c].Node, Conn: c, Data: data})

	if s.Host.Decide(CloseSilently) {
		s.Close(c)
		return
	}
	if reason, ok := err.(wire.Error); ok {
		s.reject(c, 0, reason.String())
	} else if id, code, ok := wire04.Rejection(data, err); ok {
		s.reject(c, id, code)
	}
	s.Close(c)
}

func (s *Server) handle(c int32, m *wire.Message) {
	key := s.Host.Resolve(c, m)
	switch {
	case m.Op == wire.OpDigest:
		s.authenticate(c, m.Text)
	case s.Host.Decide(ExpireSecret):
		s.sendError(c, wire03.CodeAuthFailed)
	case !wire03.IsLeaderCheck(m) && s.Host.Decide(HangUp):
		s.Close(c)
	case s.Nodes[s.Sessions[c].Node].Defect != NoDefect:
		s.mishandle(c, m)
	case !s.Nodes[s.Sessions[c].Node].Leads:
		s.redirect(c, m.ID)
	case wire03.IsLeaderCheck(m):
		s.Propose(c, NoKey, m)
	case key < 0 && m.Op == wire.OpRelease: // an unknown key is never held, so there is nothing to commit
		s.Send(c, &wire.Message{Op: wire.OpNotFound, Key: m.Key, Token: m.Token, ID: m.ID})
	case key < 0 && s.opts.Wire04:
		s.reject(c, m.ID, wire04.CodeBadKey)
	case key < 0:
		s.sendError(c, "unknown_key")
	default:
		s.Propose(c, key, m)
	}
}

func (s *Server) authenticate(c int32, digest []byte) {
	sess := &s.Sessions[c]
	want := sess.digest[:]
	if s.opts.Wire04 {
		want = want[:wire04.DigestSize]
	}
	valid := sess.Challenged && subtle.ConstantTimeCompare(digest, want) == 1
	if !valid || s.Host.Decide(RefuseSecret) {
		s.emit(Event{Kind: EventRefused, Node: sess.Node, Conn: c})
		s.sendError(c, wire03.CodeAuthFailed)
		return
	}

	sess.Authenticated = true
	if s.opts.Wire04 {
		s.Send(c, &wire.Message{Op: wire.OpAccepted})
	}
	s.emit(Event{Kind: EventAuthenticated, Node: sess.Node, Conn: c})
}

// Send writes m to session c if the session is open.
func (s *Server) Send(c int32, m *wire.Message) {
	if s.Sessions[c].Open {
		s.Host.Write(c, s.encode(m))
	}
}

// sendLeader sends a redirect (M) or a leader notice (L). Wire 0.3 identifies the leader by address, and wire 0.4 by
// slot.
func (s *Server) sendLeader(c int32, op wire.Op, id uint64, leader int16) {
	s.text = append(s.text[:0], s.opts.Addrs[leader]...)
	s.Send(c, &wire.Message{Op: op, ID: id, Slot: s.slot(leader), Text: s.text})
}

// reject answers a request with an error instead of executing it. On wire 0.3, an error applies to the whole session,
// so reject ignores the request ID and closes the session. On wire 0.4, the reason must be a valid error code.
func (s *Server) reject(c int32, id uint64, reason string) {
	s.text = append(s.text[:0], reason...)
	s.Send(c, &wire.Message{Op: wire.OpError, ID: id, Text: s.text})
	if !s.opts.Wire04 {
		s.Close(c)
	}
}

// sendError sends an error with the given reason and closes session c. Version 0.4 of the protocol supports only one
// session-level error, a refused handshake. For any other error, a 0.4 session is closed without a message.
func (s *Server) sendError(c int32, reason string) {
	switch sess := &s.Sessions[c]; {
	case !s.opts.Wire04:
		s.reject(c, 0, reason)
	case reason == wire03.CodeAuthFailed && sess.Challenged && !sess.Authenticated:
		s.Send(c, &wire.Message{Op: wire.OpRefused})
	}
	s.Close(c)
}

// Reply sends node n's reply to a committed request. If the connection has closed, it emits EventUnanswered instead.
// Reply fills in m.Key from the given key index, which must be NoKey when replying to a leader check.
func (s *Server) Reply(n int16, to ReplyTo, key int32, m wire.Message) {
	if key == NoKey {
		s.key = append(s.key[:0], wire03.LeaderCheckKey...)
	} else {
		s.key = s.Host.AppendKey(s.key[:0], key)
	}
	s.out = m
	s.out.Key = s.key
	s.out.ID = to.ID

	if s.reachable(to) && s.Sessions[to.Conn].Node == n {
		s.Host.Reply(to.Conn, &s.out, s.encode(&s.out))
		return
	}

	s.emit(Event{Kind: EventUnanswered, Node: n, Conn: to.Conn})
	other := slices.IndexFunc(s.Sessions, func(sess Session) bool { return sess.servedBy(n) })
	if other >= 0 && s.Host.Decide(MisrouteReply) {
		s.Send(int32(other), &s.out)
	}
}

// reachable reports whether a reply's destination connection is still open.
func (s *Server) reachable(to ReplyTo) bool {
	sess := &s.Sessions[to.Conn]
	return sess.Open && sess.Incarnation == to.Incarnation
}

// Close closes session c and its connection from the server side. It does nothing if the session is not open.
func (s *Server) Close(c int32) {
	if s.Sessions[c].Open {
		s.Host.Close(c)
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

	if sess.Authenticated && len(sess.Partial) > 0 {
		s.emit(Event{Kind: EventUnfinished, Node: sess.Node, Conn: c, Data: sess.Partial})
	}
	sess.Partial = sess.Partial[:0]

	// Only the leader drops queued acquires, because no other node can change the queue.
	if s.opts.QueueDies && sess.Node == s.Leader {
		s.dropQueued(ReplyTo{Conn: c, Incarnation: sess.Incarnation})
	}
	s.emit(Event{Kind: EventClosed, Node: sess.Node, Conn: c})
}

// dropQueued removes a closed connection's queued acquires.
func (s *Server) dropQueued(conn ReplyTo) {
	s.dequeueFunc(s.Locks, func(w Waiter) bool {
		dropped := w.Reply.Conn == conn.Conn && w.Reply.Incarnation == conn.Incarnation
		if dropped {
			s.emit(Event{Kind: EventDropped, Key: w.Key, Owner: w.Owner, Conn: conn.Conn})
		}
		return dropped
	})
}
