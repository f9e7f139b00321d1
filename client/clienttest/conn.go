package clienttest

import (
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"ticketing/sim/engine/server"
)

// A nodeConn is the server side of a connection. One goroutine executes requests, and another writes replies.
type nodeConn struct {
	net            net.Conn
	opened         time.Time
	handshakeTimer *time.Timer // closes the connection unless the client authenticates in time

	// Server.mu guards the remaining fields.
	out      []byte     // replies waiting to be written
	ended    bool       // the session is over, so out will not grow
	answered bool       // the node has replied to a request
	changed  *sync.Cond // signaled when out, ended or the node's Stall changes
}

const (
	outMax           = 4 << 20          // bytes of unsent replies at which the node drops a client
	writeTimeout     = 5 * time.Second  // time limit for one write
	handshakeTimeout = 10 * time.Second // time limit for the TLS handshake and authentication
)

func (s *Server) accept(node int16, l net.Listener) {
	for {
		conn, err := l.Accept()
		switch {
		case err == nil:
			s.open(node, conn)
		case errors.Is(err, net.ErrClosed):
			return
		default:
			s.lock()
			s.evict() // probably out of file descriptors
			s.unlock()
			time.Sleep(time.Millisecond)
		}
	}
}

// open starts a session, or closes conn if there is no slot for it.
func (s *Server) open(node int16, conn net.Conn) {
	s.lock()
	defer s.unlock()

	slot := s.freeSlot()
	if slot < 0 || s.closed {
		s.refused(conn, "too many connections")
		conn.Close()
		return
	}

	c := &nodeConn{net: conn, opened: time.Now(), changed: sync.NewCond(&s.mu)}
	c.handshakeTimer = time.AfterFunc(handshakeTimeout, func() {
		s.lock()
		defer s.unlock()
		s.expel(c, slot, fmt.Sprint("no handshake in ", handshakeTimeout))
	})
	s.conns[slot] = c

	s.state.Begin(slot, node)
	s.state.Open(slot)
	s.running.Go(func() { s.read(c, node, slot) })
	s.running.Go(func() { s.write(c, slot) })
}

// freeSlot returns a slot for a new session, or -1 if there is none. Slots are added on demand, because most servers
// live for one short test.
func (s *Server) freeSlot() int32 {
	if slot := slices.Index(s.conns, nil); slot >= 0 {
		return int32(slot)
	}
	if len(s.conns) == connsMax {
		return s.evict()
	}
	s.conns, s.state.Sessions = append(s.conns, nil), append(s.state.Sessions, server.Session{})
	return int32(len(s.conns) - 1)
}

// evict disconnects the oldest unauthenticated peer and returns its slot, or -1 if there is none. This keeps peers that
// lack the secret from occupying every slot. Choosing the oldest protects a legitimate client that has just connected
// and is still authenticating.
func (s *Server) evict() int32 {
	oldest := -1
	for i, c := range s.conns {
		if c == nil || s.state.Sessions[i].Authenticated {
			continue
		}
		if oldest < 0 || c.opened.Before(s.conns[oldest].opened) {
			oldest = i
		}
	}
	if oldest >= 0 {
		s.expel(s.conns[oldest], int32(oldest), "no handshake, and too many connections")
	}
	return int32(oldest)
}

// expel ends an unauthenticated peer's session.
func (s *Server) expel(c *nodeConn, slot int32, why string) {
	if !c.ended {
		s.refused(c.net, why)
		s.state.Closed(slot)
	}
	s.running.Go(func() { c.net.Close() }) // closing a TLS connection can block on the client
}

// refused reports a rejected client. s.mu must be held.
func (s *Server) refused(conn net.Conn, why string) {
	if s.opts.Refused != nil {
		s.opts.Refused(conn.RemoteAddr(), why)
	}
}

// readBuffers recycles read buffers, because a client without a leader opens many short connections.
var readBuffers = sync.Pool{New: func() any { return new([8 << 10]byte) }}

// read sends the challenge, and then executes incoming requests until the session ends.
func (s *Server) read(c *nodeConn, node int16, slot int32) {
	s.lock()
	defer s.unlock()
	if s.await(c, node, BeforeChallenge) {
		s.state.Challenge(slot, newNonce())
	}

	buf := readBuffers.Get().(*[8 << 10]byte)
	defer readBuffers.Put(buf)
	for s.await(c, node, c.stage()) {
		s.unlock()
		n, err := c.net.Read(buf[:])
		s.lock()
		if s.await(c, node, c.stage()) {
			s.state.Receive(slot, buf[:n])
		}
		if err != nil && !c.ended {
			s.state.Closed(slot)
		}
	}
}

// newNonce returns 16 random base64url characters.
func newNonce() []byte {
	var random [12]byte
	rand.Read(random[:])
	return base64.RawURLEncoding.AppendEncode(nil, random[:])
}

// write sends replies until the session ends or a write fails, and then frees the slot.
func (s *Server) write(c *nodeConn, slot int32) {
	var out []byte
	var err error
	for last := false; !last && err == nil; {
		s.mu.Lock()
		for len(c.out) == 0 && !c.ended {
			c.changed.Wait()
		}
		out, c.out = c.out, out[:0]
		last = c.ended
		s.mu.Unlock()

		if len(out) > 0 {
			c.net.SetWriteDeadline(time.Now().Add(writeTimeout))
			_, err = c.net.Write(out)
			c.net.SetWriteDeadline(time.Time{}) // a stale deadline would break TLS's own writes
		}
	}

	c.net.Close() // also stops the reader
	s.lock()
	defer s.unlock()
	if !c.ended {
		s.state.Closed(slot)
	}
	if s.conns[slot] == c { // if c was evicted, the slot may have been reused
		s.conns[slot] = nil
	}
}
