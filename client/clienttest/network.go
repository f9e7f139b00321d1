package clienttest

import (
	"context"
	"maps"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"syscall"
)

// A Network carries client connections and injects faults into them. It is safe for concurrent use.
type Network struct {
	dial func(ctx context.Context, addr string) (net.Conn, error) // opens the underlying connection

	mu        sync.Mutex
	listeners map[string]*listener // in-memory listeners, by address
	conns     map[*conn]struct{}   // open connections
	held      chan struct{}        // not nil while replies are held; closed to release them
	failWrite *fault               // if not nil, the fault for the next write
	faults    Faults
	random    *rand.Rand
}

// NewNetwork returns a Network that calls dial to open connections. Pass [DialTCP] to use TCP, or nil to connect to the
// in-memory listeners created by [Network.Listen]. An in-memory connection is a [net.Pipe], so a write blocks until the
// peer reads the data.
func NewNetwork(dial func(ctx context.Context, addr string) (net.Conn, error)) *Network {
	n := &Network{dial: dial, listeners: map[string]*listener{}, conns: map[*conn]struct{}{}}
	if dial == nil {
		n.dial = n.dialMemory
	}
	return n
}

// DialTCP opens a plain TCP connection to addr.
func DialTCP(ctx context.Context, addr string) (net.Conn, error) {
	return new(net.Dialer).DialContext(ctx, "tcp", addr)
}

// Dial connects to addr through the network. Use it as client.Options.Dial.
func (n *Network) Dial(ctx context.Context, addr string) (net.Conn, error) {
	raw, err := n.dial(ctx, addr)
	if err != nil {
		return nil, err
	}
	return n.track(raw), nil
}

// track subjects a new connection to the network's faults.
func (n *Network) track(raw net.Conn) *conn {
	c := &conn{Conn: raw, network: n, closed: make(chan struct{})}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.conns[c] = struct{}{}
	return c
}

// Reset aborts all open connections, discarding any bytes in flight.
func (n *Network) Reset() {
	n.mu.Lock()
	conns := slices.Collect(maps.Keys(n.conns))
	n.mu.Unlock()

	for _, c := range conns {
		c.reset()
	}
}

// HoldReplies(true) delays everything that nodes send until HoldReplies(false) is called.
func (n *Network) HoldReplies(hold bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if hold && n.held == nil {
		n.held = make(chan struct{})
	} else if !hold && n.held != nil {
		close(n.held)
		n.held = nil
	}
}

// FailWrite makes the next write by any client fail with EPIPE. The sent argument is the maximum number of bytes to
// deliver, and the reported argument is the byte count that Write returns.
func (n *Network) FailWrite(sent, reported int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.failWrite = &fault{accepted: sent, fails: true, reported: reported}
}

// SetFaults replaces the network's fault configuration. It does not repair connections that are already half-open.
func (n *Network) SetFaults(f Faults) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.faults = f
	n.random = rand.New(rand.NewPCG(f.Seed, 0))
}

func (n *Network) currentFaults() Faults {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.faults
}

// Listen returns an in-memory listener for addr, replacing any earlier one.
func (n *Network) Listen(addr string) net.Listener {
	n.mu.Lock()
	defer n.mu.Unlock()
	l := &listener{addr: memoryAddr(addr), conns: make(chan net.Conn), closed: make(chan struct{})}
	n.listeners[addr] = l
	return l
}

func memoryAddr(addr string) net.Addr { return &net.UnixAddr{Name: addr, Net: "memory"} }

func (n *Network) dialMemory(ctx context.Context, addr string) (net.Conn, error) {
	near, far := net.Pipe()
	if err := n.offer(ctx, addr, far); err != nil {
		return nil, err
	}
	return near, nil
}

// offer waits until the in-memory listener for addr accepts far.
func (n *Network) offer(ctx context.Context, addr string, far net.Conn) error {
	n.mu.Lock()
	l := n.listeners[addr]
	n.mu.Unlock()
	if l == nil {
		return syscall.ECONNREFUSED
	}

	select {
	case l.conns <- far:
		return nil
	case <-l.closed:
		return syscall.ECONNREFUSED
	case <-ctx.Done():
		return ctx.Err()
	}
}

// A listener accepts in-memory connections.
type listener struct {
	addr   net.Addr
	conns  chan net.Conn
	once   sync.Once
	closed chan struct{}
}

func (l *listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *listener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}

func (l *listener) Addr() net.Addr { return l.addr }
