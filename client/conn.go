package client

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"runtime"
	"sync"
	"time"

	"ticketing/client/demux"
)

// A conn is one connection, from dial to close. One goroutine dials and writes, and another reads. Both post events to
// the I/O loop without interpreting any bytes. If a transport call is slow to return after the connection closes, the
// loop continues without waiting for it.
type conn struct {
	loop     *loop
	gen      demux.Generation
	addr     string
	writes   chan []byte             // passes the one outstanding write to the writer
	consumed chan struct{}           // signals that the loop is done with the data of the last connRead
	ctx      context.Context         // cancelling it aborts the dial and closes the stream
	close    context.CancelCauseFunc // cancels ctx; the cause is nil if the core requested the close

	progress dialProgress
	idle     chan struct{}  // closed when the goroutine that dials and writes exits
	running  sync.WaitGroup // goroutines that may still be calling the transport

	// The remaining fields are owned by the I/O loop.
	opened        bool       // the dial succeeded
	received      bool       // at least one byte has arrived
	handshakeDone bool       // the node has passed a leader check
	handshakeAt   demux.Time // when handshakeDone was set
	readAt        demux.Time // when data last arrived
	hadOverdue    bool       // a reply has been overdue
	overdueAt     demux.Time // when hadOverdue was set
	failure       *failure   // why the connection ended or was closed; nil until then
	ended         bool       // the core has been given InputClosed
	writing       bool       // a write is in flight
	writeBuf      []byte     // copy of the last write, which a slow transport may read after the core reuses its buffer
	writeErr      error      // error from the last write
}

const (
	// closeWait is how long to wait for an in-flight dial or write to return after its connection has ended.
	closeWait = 50 * time.Millisecond
	// drainTime is how long to keep reading after a failed write, since replies may already be buffered (rule drain).
	drainTime = 250 * time.Millisecond
)

func newConn(l *loop, gen demux.Generation, addr string) *conn {
	c := &conn{
		loop:     l,
		gen:      gen,
		addr:     addr,
		writes:   make(chan []byte, 1),
		consumed: make(chan struct{}, 1),
		idle:     make(chan struct{}),
	}
	c.ctx, c.close = context.WithCancelCause(context.Background())
	return c
}

func (c *conn) start() {
	c.running.Go(c.run)
	context.AfterFunc(c.ctx, c.end)
}

// run dials, starts the reader, and then performs writes until the connection ends.
func (c *conn) run() {
	defer close(c.idle)
	raw, err := c.loop.dial(c.ctx, c.addr, &c.progress)
	c.loop.yield()
	if err != nil {
		c.close(err)
		return
	}

	c.running.Add(1)
	context.AfterFunc(c.ctx, func() {
		defer c.running.Done()
		raw.Close() // unblocks any Read or Write
	})

	stream, err := c.loop.secure(c.ctx, raw, c.addr)
	if err != nil {
		c.close(err)
		return
	}
	c.loop.post(event{kind: connOpened, conn: c})
	c.running.Go(func() { c.close(c.read(stream)) })

	for {
		select {
		case data := <-c.writes:
			c.loop.yield()
			n, err := c.write(stream, raw, data)
			c.loop.post(event{kind: connWrote, conn: c, n: n, err: err})
		case <-c.ctx.Done():
			return
		}
	}
}

// end posts connEnded promptly, and connGone once all calls into the transport have returned.
func (c *conn) end() {
	select {
	case <-c.idle:
	case <-time.After(closeWait):
	}
	c.loop.post(event{kind: connEnded, conn: c, err: context.Cause(c.ctx)})

	c.running.Wait()
	c.loop.post(event{kind: connGone, conn: c})
}

// write sends data. It returns an upper bound on the number of bytes sent (rule write-doubt), and an error if the write
// was short or failed.
//
// write does not set a deadline on the stream, because the core already detects stalled writes. In addition, some
// transports do not support deadlines, and a leftover deadline would break the writes that TLS performs internally.
func (c *conn) write(stream, raw net.Conn, data []byte) (int, error) {
	if c.ctx.Err() != nil {
		return 0, context.Cause(c.ctx)
	}

	n, err := stream.Write(data)
	if err == nil && n == len(data) {
		return n, nil
	}

	if n < 0 || n > len(data) || !isKernelStream(raw) {
		n = len(data)
	}
	if err == nil {
		err = io.ErrShortWrite
	}

	select {
	case <-c.ctx.Done(): // prefer the reader's error, or the core's decision to close
		err = context.Cause(c.ctx)
	case <-time.After(drainTime):
	}
	return n, err
}

// isKernelStream reports whether stream returns an accurate byte count when a write fails. This is true of TCP and Unix
// sockets on Unix systems, with or without TLS. Other transports may report 0 even though they sent some bytes.
func isKernelStream(stream net.Conn) bool {
	switch s := stream.(type) {
	case *net.TCPConn, *net.UnixConn:
		switch runtime.GOOS {
		case "aix", "android", "darwin", "dragonfly", "freebsd", "illumos", "ios", "linux", "netbsd", "openbsd",
			"solaris":
			return true
		}
	case *tls.Conn:
		return isKernelStream(s.NetConn())
	case interface{ KernelStream() bool }: // implemented by the connections of package clienttest
		return s.KernelStream()
	}
	return false
}

// readBuffers recycles read buffers across connections. Each holds a few hundred replies.
var readBuffers = sync.Pool{New: func() any { return new([16 << 10]byte) }}

// read posts incoming data until the stream fails. It waits for the loop to consume each chunk before it reads the
// next, which applies backpressure to a node that sends too much.
func (c *conn) read(stream net.Conn) error {
	buf := readBuffers.Get().(*[16 << 10]byte)
	defer readBuffers.Put(buf)

	for {
		n, err := stream.Read(buf[:])
		if n > 0 {
			c.loop.post(event{kind: connRead, conn: c, data: buf[:n]})
			<-c.consumed
		}
		if err != nil {
			return err
		}
	}
}
