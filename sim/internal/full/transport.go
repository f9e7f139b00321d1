package main

import (
	"context"
	"fmt"
	"net"
	"runtime"
	"strings"
	"time"

	"ticketing/sim/adapter"
	"ticketing/sim/adapter/wasm/guest"
)

// A transport dials connections that provide only the minimum required by client.Options.Dial.
type transport struct {
	env     *guest.Env
	monitor *monitor
	kernel  bool      // whether a failed write reports the number of bytes sent rather than 0
	tls     *tlsNodes // nil without TLS
}

func (t *transport) dial(ctx context.Context, addr string) (net.Conn, error) {
	t.monitor.streamsBegun++
	conn, err := t.env.Dial(ctx, addr)
	if err != nil {
		t.monitor.streamsEnded++
		return nil, err
	}

	// The core abandons a connection before it dials the next, so a dial that is still wanted is the latest.
	s := &stream{Conn: conn, transport: t, state: &connState{closed: true}}
	if ctx.Err() == nil {
		s.state = t.monitor.latest
	}
	if t.tls != nil {
		return t.tls.terminate(s, addr, conn.(faultInjector)), nil
	}
	return s, nil
}

// A stream is a connection created by a transport.
type stream struct {
	net.Conn
	*transport
	state  *connState
	closed bool
}

// KernelStream reports whether the client can trust the byte count returned by a failed write.
func (s *stream) KernelStream() bool { return s.kernel }

func (s *stream) Read(p []byte) (int, error) {
	n, err := s.Conn.Read(p)
	s.monitor.read(s.state, p[:n])
	return n, err
}

func (s *stream) Write(p []byte) (int, error) {
	s.monitor.writing(p)
	n, err := s.Conn.Write(p)
	if err != nil && s.state.closed && s.tls == nil && s.env.Choose("stuck-write", 2) == 1 {
		s.keepReading(p)
	}
	if err != nil && !s.kernel {
		n = 0
	}
	return n, err
}

// keepReading acts like a transport that is slow to abort a write. It holds on to p until the client has had time to
// write on its next connection, and checks that p is unchanged.
func (s *stream) keepReading(p []byte) {
	before := checksum(p)
	s.monitor.streamsClosing++
	time.Sleep(time.Second)
	s.monitor.streamsClosing--
	if checksum(p) != before {
		fail(s.env, adapter.PropertyIOLoop, "the bytes of a write change before Write returns")
	}
}

func (s *stream) Close() error {
	s.monitor.streamsClosing++
	err := s.Conn.Close()
	s.monitor.streamsClosing--
	if !s.closed { // count the stream as closed even if Close failed
		s.closed = true
		s.monitor.streamsEnded++
	}
	return err
}

func (s *stream) SetDeadline(time.Time) error {
	problem := "the client sets a deadline, which a transport need not support"
	var callers []any
	pcs := make([]uintptr, 8)
	frames := runtime.CallersFrames(pcs[:runtime.Callers(2, pcs)])
	for frame, more := frames.Next(); more; frame, more = frames.Next() {
		if frame.Function == "crypto/tls.(*Conn).Close" { // It sets a deadline for the alert that it writes.
			problem = "the client closes its TLS connection, which can block, instead of the transport"
		}
		if !strings.HasPrefix(frame.Function, "main.") {
			callers = append(callers, fmt.Sprintf("  at %s, %s:%d", frame.Function, frame.File, frame.Line))
		}
	}
	fail(s.env, adapter.PropertyIOLoop, problem, callers...)
	return nil
}

func (s *stream) SetReadDeadline(t time.Time) error  { return s.SetDeadline(t) }
func (s *stream) SetWriteDeadline(t time.Time) error { return s.SetDeadline(t) }
