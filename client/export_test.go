package client

import (
	"context"
	"net"
	"time"
	"unsafe"

	"ticketing/client/demux"
)

// CoreOptions returns the core's options. The caller supplies the secret, which the I/O loop does not keep.
func (c *Client) CoreOptions(secret string) demux.Options {
	o := c.loop.opts
	o.Secret = secret
	return o
}

// IsKernelStream reports whether the client trusts the byte counts of a connection.
func IsKernelStream(stream net.Conn) bool { return isKernelStream(stream) }

// StepWallClock simulates the wall clock jumping by d after New.
func (c *Client) StepWallClock(d time.Duration) { moveWallClock(&c.loop.origin, -d) }

// moveWallClock adds d to the wall-clock reading of t only. It relies on the layout of time.Time: when there is a
// monotonic reading, the first word holds the wall-clock seconds above 30 bits of nanoseconds.
func moveWallClock(t *time.Time, d time.Duration) {
	*(*int64)(unsafe.Pointer(t)) += int64(d/time.Second) << 30
}

// Deadline returns the deadline of ctx on the clock of the core.
func (c *Client) Deadline(ctx context.Context) time.Duration {
	return time.Duration(c.loop.deadline(ctx))
}

// Connect dials addr the way a client with these options would.
func (o *Options) Connect(ctx context.Context, addr string) (net.Conn, error) {
	return o.dialer()(ctx, addr, new(dialProgress))
}

// SetNetwork replaces the name service and the network behind the default dialer.
func (o *Options) SetNetwork(n network) { o.network = n }

// Suspend simulates a machine that sleeps for d while it holds g, so that only the wall clock advances.
func (g *Grant) Suspend(d time.Duration) { moveWallClock(&g.asked, -d) }

// RewindWallClock simulates that d passes while g is held, and that the wall clock is then set back by as much.
func (g *Grant) RewindWallClock(d time.Duration) {
	g.asked = g.asked.Add(-d)
	moveWallClock(&g.asked, d)
}

// Twin returns another Grant with g's key and token.
func (g *Grant) Twin() *Grant { return &Grant{client: g.client, key: g.key, token: g.token} }

// Releasing returns the number of grants that the I/O loop keeps for releases that have outlived a call. The loop must
// be idle or finished.
func (c *Client) Releasing() int {
	c.Stats() // orders this read after the loop's writes
	return c.loop.releasing.len()
}
