package clienttest

import (
	"net"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// Faults configures the random faults of a Network. The int fields are probabilities, in thousandths, that apply to
// each read or write by a client. The zero value injects nothing.
//
// Seed does not make a test repeatable, because the order of reads and writes depends on how goroutines are scheduled.
// For faults that a seed reproduces, use package sim/apptest.
type Faults struct {
	Seed       uint64        // seeds the random choice of faults
	DelayMax   time.Duration // maximum extra latency of a read or write
	Split      int           `unit:"/1000"` // a read returns only part of the available data
	Reset      int           `unit:"/1000"` // the connection is reset
	ShortWrite int           `unit:"/1000"` // a write fails after sending part of its data
	HalfOpen   int           `unit:"/1000"` // one direction silently drops all further data
	WrongCount int           `unit:"/1000"` // a write fails and reports an arbitrary byte count

	// These faults are not random: they apply to every connection.
	CloseDelay  time.Duration // how long Close takes, and hence how long a blocked Read or Write stays blocked
	NoDeadlines bool          // setting a deadline fails
}

// The directions of a connection.
const (
	toNode = iota
	toClient
)

// A conn is the client side of a connection, with fault injection.
type conn struct {
	net.Conn
	network   *Network
	silent    [2]atomic.Bool // whether each direction is dropping its data
	miscounts atomic.Bool    // a write reported a wrong number of bytes
	once      sync.Once
	closed    chan struct{}
}

func (c *conn) Read(b []byte) (int, error) {
	for {
		n, err := c.Conn.Read(b[:c.network.readSize(len(b))])
		switch f := c.network.draw(c, toClient, n); {
		case f.reset:
			return 0, c.reset()
		case !c.wait(&f):
			return 0, net.ErrClosed
		case !c.silent[toClient].Load():
			return n, err
		case err != nil: // a half-open connection hides the error
			<-c.closed
			return 0, net.ErrClosed
		}
	}
}

// Write sends b, or as much of it as the faults allow.
func (c *conn) Write(b []byte) (n int, err error) {
	f := c.network.draw(c, toNode, len(b))
	switch {
	case f.reset:
		return 0, c.reset()
	case !c.wait(&f):
		return 0, net.ErrClosed
	case c.silent[toNode].Load():
		return len(b), nil
	case f.accepted > 0:
		n, err = c.Conn.Write(b[:f.accepted])
	}

	if err == nil && f.fails {
		c.miscounts.Store(f.reported != n)
		return f.reported, syscall.EPIPE
	}
	return n, err
}

// KernelStream tells the client whether it can trust the number of bytes that a failed write reports.
func (c *conn) KernelStream() bool { return !c.miscounts.Load() }

// Close closes the connection after Faults.CloseDelay, and unblocks any Read or Write.
func (c *conn) Close() error {
	time.Sleep(c.network.currentFaults().CloseDelay)
	return c.drop()
}

func (c *conn) drop() error {
	c.once.Do(func() {
		close(c.closed)
		c.network.mu.Lock()
		defer c.network.mu.Unlock()
		delete(c.network.conns, c)
	})
	return c.Conn.Close()
}

func (c *conn) SetDeadline(t time.Time) error      { return c.setDeadline(c.Conn.SetDeadline, t) }
func (c *conn) SetReadDeadline(t time.Time) error  { return c.setDeadline(c.Conn.SetReadDeadline, t) }
func (c *conn) SetWriteDeadline(t time.Time) error { return c.setDeadline(c.Conn.SetWriteDeadline, t) }

func (c *conn) setDeadline(set func(time.Time) error, t time.Time) error {
	if c.network.currentFaults().NoDeadlines {
		return os.ErrNoDeadline
	}
	return set(t)
}

// reset aborts the connection, discarding any bytes in flight.
func (c *conn) reset() error {
	switch raw := c.Conn.(type) {
	case *net.TCPConn:
		raw.SetLinger(0)
	case *linkEnd:
		raw.reset()
	}
	c.drop()
	return syscall.ECONNRESET
}

// wait applies the fault's delay and blocks while replies are held. It reports false if c closes while blocked.
func (c *conn) wait(f *fault) bool {
	time.Sleep(f.delay)
	if f.held == nil {
		return true
	}
	select {
	case <-f.held:
		return true
	case <-c.closed:
		return false
	}
}

// A fault describes what happens to one read or write.
type fault struct {
	delay    time.Duration
	held     <-chan struct{} // if not nil, the read blocks until this is closed
	reset    bool
	accepted int  // number of bytes that the write really sends
	fails    bool // the write returns an error
	reported int  // byte count that the failed write returns
}

// draw decides what happens to a read or write of size bytes.
func (n *Network) draw(c *conn, direction, size int) fault {
	n.mu.Lock()
	defer n.mu.Unlock()

	f := fault{accepted: size}
	if direction == toClient {
		f.held = n.held
	} else if next := n.failWrite; next != nil {
		n.failWrite = nil
		next.accepted = min(next.accepted, size)
		return *next
	}

	if n.faults.DelayMax > 0 {
		f.delay = time.Duration(n.random.Int64N(int64(n.faults.DelayMax)))
	}
	if n.happens(n.faults.ShortWrite) {
		f.accepted = n.random.IntN(size + 1)
		f.fails = f.accepted < size
		f.reported = f.accepted
	}
	f.reset = n.happens(n.faults.Reset)
	if n.happens(n.faults.HalfOpen) {
		c.silent[direction].Store(true)
	}
	if n.happens(n.faults.WrongCount) {
		f.accepted = n.random.IntN(size + 1)
		f.fails = true
		f.reported = n.random.IntN(size+3) - 1
	}
	return f
}

// readSize returns how many bytes to read into a buffer of the given size.
func (n *Network) readSize(size int) int {
	n.mu.Lock()
	defer n.mu.Unlock()
	if size > 0 && n.happens(n.faults.Split) {
		return 1 + n.random.IntN(min(size, 50)) // about a frame
	}
	return size
}

func (n *Network) happens(probability int) bool {
	return probability > 0 && n.random.IntN(1000) < probability
}
