package clienttest

import (
	"errors"
	"fmt"
	"net"
	"sync"
	"time"
)

// nodeConn is a node's end of a connection. One goroutine executes requests, another writes replies.
type nodeConn struct {
	net   net.Conn
	hello *time.Timer // sends the client away; stopped when it has shown its credential
	// The mutex of the Service guards the rest.
	out     []byte     // replies that are to be written
	ended   bool       // no more will follow
	changed *sync.Cond // out or ended has
}

const (
	outMax     = 4 << 20          // bytes that wait for a client that does not read; then the node closes
	writeStall = 5 * time.Second  // for one write
	helloMax   = 10 * time.Second // from the connect to the credential, with the handshake of TLS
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
			time.Sleep(10 * time.Millisecond) // as a rule, too many files are open
		}
	}
}

// open starts a session at a free place.
func (s *Server) open(node int16, conn net.Conn) {
	s.lock()
	defer s.unlock()
	for i := range s.conns {
		if s.conns[i] != nil || s.closed {
			continue
		}
		c, place := &nodeConn{net: conn, changed: sync.NewCond(&s.mu)}, int32(i)
		c.hello = time.AfterFunc(helloMax, func() {
			s.lock()
			s.refused(conn, fmt.Sprint("no credential in ", helloMax))
			s.unlock()
			conn.Close()
		})
		s.conns[i] = c
		s.state.Begin(place, node)
		s.state.Open(place)
		s.running.Go(func() { s.read(c, place) })
		s.running.Go(func() { s.write(c, place) })
		return
	}
	s.refused(conn, "too many connections")
	conn.Close()
}

// refused reports a client that is sent away. The mutex is locked.
func (s *Server) refused(conn net.Conn, why string) {
	if s.o.Refused != nil {
		s.o.Refused(conn.RemoteAddr(), why)
	}
}

// read executes what arrives.
func (s *Server) read(c *nodeConn, place int32) {
	buf := make([]byte, 8<<10)
	for ended := false; !ended; {
		n, err := c.net.Read(buf)
		s.lock()
		if !c.ended {
			s.state.Receive(place, buf[:n])
		}
		if err != nil && !c.ended {
			s.state.Closed(place)
		}
		ended = c.ended
		s.unlock()
	}
}

// write writes replies until the session has ended, or the client takes none. Then the place is free.
func (s *Server) write(c *nodeConn, place int32) {
	var out []byte
	var err error
	for last := false; !last && err == nil; {
		s.mu.Lock()
		for len(c.out) == 0 && !c.ended {
			c.changed.Wait()
		}
		out, c.out, last = c.out, out[:0], c.ended
		s.mu.Unlock()
		if len(out) > 0 {
			c.net.SetWriteDeadline(time.Now().Add(writeStall))
			_, err = c.net.Write(out)
			c.net.SetWriteDeadline(time.Time{}) // TLS may write by itself later
		}
	}
	c.net.Close() // the reader ends, too
	s.lock()
	defer s.unlock()
	if !c.ended {
		s.state.Closed(place)
	}
	s.conns[place] = nil
}
