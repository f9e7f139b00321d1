package clienttest

import (
	"context"
	"io"
	"net"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"
)

// A Link is the client's end of an in-memory connection with latency. Unlike a [net.Pipe], it buffers up to 16 MiB in
// each direction, and fails a write beyond that instead of blocking it. It does not support deadlines.
type Link struct {
	*conn
	end *linkEnd
}

// DialLink connects to the in-memory listener for addr. The dial takes no time, but all data and the end of the
// connection arrive only after the given latency, in each direction. The network's faults apply to the link too.
func (n *Network) DialLink(ctx context.Context, addr string, latency time.Duration) (*Link, error) {
	requests, replies := newStream(latency), newStream(latency)
	near := &linkEnd{in: replies, out: requests, addr: memoryAddr(addr)}
	if err := n.offer(ctx, addr, &linkEnd{in: requests, out: replies, addr: near.addr}); err != nil {
		return nil, err
	}
	return &Link{n.track(near), near}, nil
}

// Hold sets which directions are held. Nothing arrives in a held direction, not even data that is already on its way or
// the end of the connection. All of it arrives one latency after the hold ends, unless the link is reset first.
func (l *Link) Hold(requests, replies bool) {
	l.end.out.hold(requests)
	l.end.in.hold(replies)
}

// Reset aborts the connection, and discards the data that has not arrived. The client notices immediately, and the node
// after the latency, even if the link is held.
func (l *Link) Reset() { l.reset() }

// A linkEnd is either end of a link.
type linkEnd struct {
	in, out *stream
	addr    net.Addr
}

func (e *linkEnd) Read(b []byte) (int, error)  { return e.in.read(b) }
func (e *linkEnd) Write(b []byte) (int, error) { return e.out.write(b) }

func (e *linkEnd) Close() error {
	e.in.abort(net.ErrClosed)
	e.out.finish()
	return nil
}

func (e *linkEnd) reset() {
	e.in.abort(syscall.ECONNRESET)
	e.out.discard()
}

func (e *linkEnd) LocalAddr() net.Addr              { return e.addr }
func (e *linkEnd) RemoteAddr() net.Addr             { return e.addr }
func (e *linkEnd) SetDeadline(time.Time) error      { return os.ErrNoDeadline }
func (e *linkEnd) SetReadDeadline(time.Time) error  { return os.ErrNoDeadline }
func (e *linkEnd) SetWriteDeadline(time.Time) error { return os.ErrNoDeadline }

const streamMax = 16 << 20 // bytes written and not yet read

// A stream is one direction of a link. It needs no goroutine: the reader waits for a timer, and every change sets that
// timer to when the reader can proceed.
type stream struct {
	latency time.Duration
	ready   *time.Timer

	mu       sync.Mutex
	chunks   []chunk
	size     int
	isHeld   bool
	resumes  time.Time // when the data that a hold delayed arrives
	finished bool      // the last chunk, which has no data, was written
	err      error     // why the reader's end is closed, or nil
}

// A chunk is the unread part of one write. A chunk without data marks the end of the stream.
type chunk struct {
	data    []byte
	arrives time.Time
}

func newStream(latency time.Duration) *stream {
	return &stream{latency: latency, ready: time.NewTimer(0)}
}

// unlock schedules the reader's next attempt, and releases s.mu.
func (s *stream) unlock() {
	if delay, ok := s.readableIn(); ok {
		s.ready.Reset(delay)
	}
	s.mu.Unlock()
}

// readableIn returns how long a read has to wait. It reports false if the read must wait for a change.
func (s *stream) readableIn() (_ time.Duration, ok bool) {
	switch {
	case s.err != nil:
		return 0, true
	case s.isHeld || len(s.chunks) == 0:
		return 0, false
	}
	return max(time.Until(s.chunks[0].arrives), time.Until(s.resumes)), true
}

func (s *stream) isReadable() bool {
	delay, ok := s.readableIn()
	return ok && delay <= 0
}

func (s *stream) read(b []byte) (int, error) {
	s.mu.Lock()
	defer s.unlock()
	for !s.isReadable() {
		s.unlock()
		<-s.ready.C
		s.mu.Lock()
	}

	if s.err != nil {
		return 0, s.err
	}
	first := &s.chunks[0]
	if len(first.data) == 0 {
		return 0, io.EOF
	}
	n := copy(b, first.data)
	s.size -= n
	if first.data = first.data[n:]; len(first.data) == 0 {
		s.chunks = s.chunks[1:]
	}
	return n, nil
}

func (s *stream) write(b []byte) (int, error) {
	s.mu.Lock()
	defer s.unlock()
	switch {
	case s.finished:
		return 0, net.ErrClosed
	case s.size+len(b) > streamMax:
		return 0, syscall.ENOBUFS
	case s.err == nil && len(b) > 0:
		s.push(slices.Clone(b))
	}
	return len(b), nil
}

func (s *stream) push(data []byte) {
	s.chunks = append(s.chunks, chunk{data, time.Now().Add(s.latency)})
	s.size += len(data)
}

// finish closes the writer's end.
func (s *stream) finish() {
	s.mu.Lock()
	defer s.unlock()
	if !s.finished {
		s.finished = true
		s.push(nil)
	}
}

// discard closes the writer's end, and drops the data that has not arrived.
func (s *stream) discard() {
	s.mu.Lock()
	defer s.unlock()
	s.chunks = slices.DeleteFunc(s.chunks, func(c chunk) bool {
		return s.isHeld || time.Now().Before(c.arrives) || time.Now().Before(s.resumes)
	})
	s.isHeld, s.finished = false, true
	s.push(nil)
}

// abort closes the reader's end, so that reads fail with err.
func (s *stream) abort(err error) {
	s.mu.Lock()
	defer s.unlock()
	if s.err == nil {
		s.chunks, s.size, s.err = nil, 0, err
	}
}

func (s *stream) hold(hold bool) {
	s.mu.Lock()
	defer s.unlock()
	if s.isHeld && !hold {
		s.resumes = time.Now().Add(s.latency)
	}
	s.isHeld = hold
}
