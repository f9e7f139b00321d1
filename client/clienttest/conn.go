package clienttest

import (
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"
)

// A nodeConn is the server side of a connection. One goroutine executes requests, and another writes replies.
type nodeConn struct {
	net            net.Conn
	handshakeTimer *time.Timer // closes the connection unless the client authenticates in time

	// Server.mu guards the remaining fields.
	out      []byte     // replies waiting to be written
	ended    bool       // the session is over, so out will not grow
	answered bool       // the node has replied to a request
	changed  *sync.Cond // signalled when out, ended or the node's Stall changes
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
			time.Sleep(10 * time.Millisecond) // probably out of file descriptors
		}
	}
}

// open starts a session in a free slot, or closes conn if there is none.
func (s *Server) open(node int16, conn net.Conn) {
	s.lock()
	defer s.unlock()

	for i := range s.conns {
		if s.conns[i] != nil || s.closed {
			continue
		}

		c := &nodeConn{net: conn, changed: sync.NewCond(&s.mu)}
		slot := int32(i)
		c.handshakeTimer = time.AfterFunc(handshakeTimeout, func() {
			s.lock()
			s.refused(conn, fmt.Sprint("no handshake in ", handshakeTimeout))
			if !c.ended {
				s.state.Closed(slot)
			}
			s.unlock()
			conn.Close()
		})
		s.conns[i] = c

		s.state.Begin(slot, node)
		s.state.Open(slot)
		s.running.Go(func() { s.read(c, node, slot) })
		s.running.Go(func() { s.write(c, slot) })
		return
	}

	s.refused(conn, "too many connections")
	conn.Close()
}

// refused reports a rejected client. s.mu must be held.
func (s *Server) refused(conn net.Conn, why string) {
	if s.opts.Refused != nil {
		s.opts.Refused(conn.RemoteAddr(), why)
	}
}

// read sends the challenge, and then executes incoming requests until the session ends.
func (s *Server) read(c *nodeConn, node int16, slot int32) {
	s.lock()
	defer s.unlock()
	if s.await(c, node, BeforeChallenge) {
		s.state.Challenge(slot, newNonce())
	}

	buf := make([]byte, 8<<10)
	for s.await(c, node, c.stage()) {
		s.unlock()
		n, err := c.net.Read(buf)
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
	s.conns[slot] = nil
}
