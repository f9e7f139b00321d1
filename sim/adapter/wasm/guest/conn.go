package guest

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"

	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/sim/adapter"
)

// abortWait is how long a Write interrupted by Close waits for the network to report how many bytes it accepted.
const abortWait = 10 * time.Millisecond

// A conn is a connection on the simulated network.
type conn struct {
	env     *Env
	id      trace.ConnID
	addr    address
	changed sync.Cond // broadcast after every change to the fields below

	opened bool   // the dial succeeded
	ended  bool   // the network ended the connection
	reset  bool   // the connection was reset, and no Read has reported it yet
	closed bool   // the client closed the connection
	unread []byte // bytes received but not yet read
	last   bool   // no more bytes will arrive
	eof    bool   // a Read reported the end of the stream, possibly before the network ended the connection
	empty  bool   // the last Read returned no bytes, so the next must make progress
	dialed bool   // Dial returned the connection
	late   bool   // the context was already done when Dial returned

	writer   sync.Mutex // serializes calls to Write
	writing  bool       // a write is in flight
	accepted int        // upper bound on how many bytes of the latest write the network accepted
	failed   bool       // the latest write failed

	readDeadline, writeDeadline time.Time
}

// Dial connects to addr over the simulated network. The connection behaves like TCP and supports deadlines. An
// interrupted Write may overstate the number of bytes written but never understates it.
//
// A refused dial fails with ECONNREFUSED. After a reset, the first Read with no data left fails with ECONNRESET, and
// every Write fails with EPIPE.
//
// The "conn.*" faults add behavior that is unusual for TCP but legal for other transports:
//
//   - Read may return no bytes, overwrite its entire buffer, or return bytes along with an error.
//   - Errors other than deadline errors may be of any type.
//   - Close may return an error, or block for up to 5 s as a TLS connection's does. It unblocks Read and Write first.
//   - Dial may return a connection even though ctx is done.
func (e *Env) Dial(ctx context.Context, addr string) (net.Conn, error) {
	e.Yield()
	defer e.Yield()

	c := &conn{env: e, addr: address(addr), changed: sync.Cond{L: noLock{}}}
	if ctx.Err() != nil {
		return nil, c.opError("dial", ctx.Err())
	}
	e.lastConn++
	c.id = e.lastConn
	e.conns[c.id] = c
	e.unclosed = append(e.unclosed, c)
	e.dialed[addr] = true
	emit(&adapter.Effect{Kind: adapter.Dial, Conn: c.id, Addr: addr})

	stop := context.AfterFunc(ctx, c.changed.Broadcast)
	defer stop()
	for !c.opened {
		switch {
		case c.ended:
			e.forget(c)
			return nil, c.failure("dial", syscall.ECONNREFUSED)
		case ctx.Err() != nil && c.MaybeInject(fault.LateDial):
			// Simulate a dial that succeeds despite being cancelled. Dial must return promptly and cannot wait for the
			// network, so return a connection that is already reset. The client must still close it.
			emit(&adapter.Effect{Kind: adapter.Close, Conn: c.id})
			c.opened, c.ended, c.reset = true, true, true
			continue
		case ctx.Err() != nil:
			c.close()
			e.forget(c)
			return nil, c.opError("dial", ctx.Err())
		}
		c.wait(time.Time{})
	}
	c.dialed = true
	c.late = ctx.Err() != nil
	if c.ended {
		e.sockets.Ended(c.id, e.uptime())
	}
	return c, nil
}

// forget removes c from the connections that the client still has to close.
func (e *Env) forget(c *conn) {
	e.unclosed = slices.DeleteFunc(e.unclosed, func(other *conn) bool { return other == c })
}

// hasOpenConn reports whether Dial has returned a connection that the client has not closed.
func (e *Env) hasOpenConn() bool {
	return slices.ContainsFunc(e.unclosed, func(c *conn) bool { return c.dialed })
}

// describedMax is the maximum number of connections listed in a leak report.
const describedMax = 8

// describeUnclosed describes up to describedMax of the client's unclosed connections, one per line.
func (e *Env) describeUnclosed() (lines []string) {
	for _, c := range e.unclosed[:min(len(e.unclosed), describedMax)] {
		state := "has not been closed"
		switch {
		case !c.dialed:
			state = "is still being dialed"
		case c.closed:
			state = "is being closed, but Close has not returned"
		case c.late:
			state += "; Dial returned it after its context was done"
		}
		lines = append(lines, fmt.Sprintf("connection %d, to %s, %s", c.id, c.addr, state))
	}
	return lines
}

// handle applies a network event to c.
func (c *conn) handle(in *adapter.Input) {
	switch in.Kind {
	case adapter.Opened:
		c.opened = true
	case adapter.Received:
		if !c.ended {
			c.unread = append(c.unread, in.Data...)
			c.last = in.Last
		}
	case adapter.Wrote:
		c.writing = false
		c.accepted = in.N
		c.failed = in.Failed
	case adapter.Ended:
		if c.dialed && !c.ended && !c.closed {
			c.env.sockets.Ended(c.id, c.env.uptime())
		}
		c.ended = true
		c.reset = in.Failed
		delete(c.env.conns, c.id)
	}
	c.changed.Broadcast()
}

// wait blocks until c changes or the deadline, if any, passes.
func (c *conn) wait(deadline time.Time) {
	if !deadline.IsZero() {
		defer time.AfterFunc(time.Until(deadline), c.changed.Broadcast).Stop()
	}
	c.env.blocked++
	c.changed.Wait()
	c.env.blocked--
}

func expired(deadline time.Time) bool { return !deadline.IsZero() && time.Until(deadline) <= 0 }

// Read implements [net.Conn].
func (c *conn) Read(p []byte) (int, error) {
	defer c.env.Yield()
	if len(p) > 0 && c.MaybeInject(fault.ScratchRead) {
		scribble(p)
	}
	for {
		switch {
		case c.closed:
			return 0, c.failure("read", net.ErrClosed)
		case expired(c.readDeadline):
			return 0, c.opError("read", os.ErrDeadlineExceeded)
		case len(p) == 0:
			return 0, nil
		case len(c.unread) > 0 && !c.empty && c.MaybeInject(fault.EmptyRead):
			c.empty = true
			return 0, nil
		case len(c.unread) > 0:
			c.empty = false
			n := copy(p, c.unread)
			c.unread = c.unread[n:]
			if len(c.unread) == 0 && (c.last || c.ended) && c.MaybeInject(fault.DataWithEnd) {
				c.eof = true
				return n, c.endOfStream()
			}
			return n, nil
		case c.ended, c.eof:
			return 0, c.endOfStream()
		}
		c.wait(c.readDeadline)
	}
}

// scribble fills p with a byte that cannot start a frame. p must not be empty.
func scribble(p []byte) {
	p[0] = 0xdb
	for done := 1; done < len(p); done *= 2 {
		copy(p[done:], p[:done])
	}
}

// endOfStream returns the error for a Read at the end of the stream. A reset is reported once; later reads return
// io.EOF.
func (c *conn) endOfStream() error {
	if c.reset {
		c.reset = false
		return c.failure("read", syscall.ECONNRESET)
	}
	return io.EOF
}

// Write implements [net.Conn].
func (c *conn) Write(p []byte) (int, error) {
	before := bytes.Clone(p)
	c.env.Yield()
	n, err := c.write(before)
	c.env.Yield()

	if !bytes.Equal(p, before) {
		abort(adapter.PropertyInterface, "write buffer", "the client changed a buffer while Write was using it")
	}
	if err != nil {
		return n, c.failure("write", err)
	}
	return n, nil
}

func (c *conn) write(p []byte) (int, error) {
	c.writer.Lock()
	defer c.writer.Unlock()

	c.awaitWrite() // an earlier write that timed out may still be in flight
	if err := c.writeError(); err != nil || len(p) == 0 {
		return 0, err
	}

	c.writing = true
	c.accepted = len(p)
	emit(&adapter.Effect{Kind: adapter.Write, Conn: c.id, Data: p})
	c.awaitWrite()
	if c.closed {
		for limit := time.Now().Add(abortWait); c.writing && !c.ended && !expired(limit); {
			c.wait(limit)
		}
	}

	if c.writing || c.failed || c.accepted < len(p) {
		return c.accepted, cmp.Or(c.writeError(), io.ErrShortWrite)
	}
	return len(p), nil
}

// awaitWrite blocks until no write is in flight or the connection becomes unwritable.
func (c *conn) awaitWrite() {
	for c.writing && c.writeError() == nil {
		c.wait(c.writeDeadline)
	}
}

// writeError returns the error that prevents writing, or nil if there is none.
func (c *conn) writeError() error {
	switch {
	case c.closed:
		return net.ErrClosed
	case c.ended || c.failed:
		return syscall.EPIPE
	case expired(c.writeDeadline):
		return os.ErrDeadlineExceeded
	}
	return nil
}

// Close implements [net.Conn].
func (c *conn) Close() error {
	c.env.Yield()
	if c.closed {
		return c.opError("close", net.ErrClosed)
	}
	c.close()
	if pause := hostMaybeInject(fault.BlockedClose.String(), uint64(c.id)); pause > 0 {
		c.env.pause(time.Duration(pause))
	}
	c.env.Yield()
	c.env.forget(c)
	if c.MaybeInject(fault.CloseError) {
		return c.failure("close", syscall.EIO)
	}
	return nil
}

func (c *conn) close() {
	if !c.ended {
		emit(&adapter.Effect{Kind: adapter.Close, Conn: c.id})
	}
	c.closed = true
	c.env.sockets.Closed(c.id)
	c.changed.Broadcast()
}

// SetDeadline implements [net.Conn].
func (c *conn) SetDeadline(t time.Time) error {
	return cmp.Or(c.SetReadDeadline(t), c.SetWriteDeadline(t))
}

// SetReadDeadline implements [net.Conn].
func (c *conn) SetReadDeadline(t time.Time) error {
	return c.setDeadline(&c.readDeadline, t)
}

// SetWriteDeadline implements [net.Conn].
func (c *conn) SetWriteDeadline(t time.Time) error {
	return c.setDeadline(&c.writeDeadline, t)
}

func (c *conn) setDeadline(deadline *time.Time, t time.Time) error {
	if c.closed && c.MaybeInject(fault.OddError) {
		return c.opError("set", net.ErrClosed)
	}
	*deadline = t
	c.changed.Broadcast()
	return nil
}

// LocalAddr implements [net.Conn].
func (c *conn) LocalAddr() net.Addr { return address("client:0") }

// RemoteAddr implements [net.Conn].
func (c *conn) RemoteAddr() net.Addr { return c.addr }

func (c *conn) opError(op string, err error) error {
	return &net.OpError{Op: op, Net: c.addr.Network(), Addr: c.addr, Err: err}
}

// MaybeInject reports whether to inject f on the connection now. It is exported so the "full" guest can inject TLS
// faults.
func (c *conn) MaybeInject(f fault.Fault) bool { return hostMaybeInject(f.String(), uint64(c.id)) >= 0 }

// oddErrors lists errors that other transports return when a connection fails. They mimic a pipe, TLS, a proxy, a
// tunnel with its own context, and a TCP keep-alive timeout. The last error is permanent even though its Timeout method
// returns true.
var oddErrors = [...]error{
	io.ErrClosedPipe,
	io.ErrUnexpectedEOF,
	errors.New("the proxy has failed"),
	fmt.Errorf("tunnel: %w", io.EOF),
	context.Canceled,
	fmt.Errorf("tunnel: %w", context.DeadlineExceeded),
	&net.OpError{Op: "tunnel", Net: "tcp", Err: net.ErrClosed},
	&net.OpError{Op: "tunnel", Net: "tcp", Err: os.NewSyscallError("read", syscall.ETIMEDOUT)},
}

// failure returns the error to report when op fails with err. Unless err is a deadline error, fault injection may
// replace it with one of oddErrors.
func (c *conn) failure(op string, err error) error {
	if err != os.ErrDeadlineExceeded && c.MaybeInject(fault.OddError) {
		return oddErrors[c.env.Choose("odd-error", len(oddErrors))]
	}
	return c.opError(op, err)
}

// An address is a [net.Addr].
type address string

func (a address) Network() string { return "tcp" }
func (a address) String() string  { return string(a) }

// noLock is a [sync.Locker] for state that needs no lock.
type noLock struct{}

func (noLock) Lock()   {}
func (noLock) Unlock() {}
