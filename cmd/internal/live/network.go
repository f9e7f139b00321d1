package live

import (
	"context"
	"net"
	"sync"
	"time"

	"ticketing/client/clienttest"
	"ticketing/client/wire"
	"ticketing/model"
	"ticketing/model/trace"
	"ticketing/model/wire03"
	"ticketing/model/wire04"
)

// A faultyNetwork carries one client's connections. It injects faults, and counts how often each release is sent.
type faultyNetwork struct {
	network *clienttest.Network
	wire    trace.Wire

	mu     sync.Mutex
	sends  map[grantID]int // one entry per release call in progress
	opaque bool            // some requests could not be parsed, as with TLS, so the counts may be too low
}

type grantID struct {
	key   string
	token uint64
}

func newFaultyNetwork(
	dial func(context.Context, string) (net.Conn, error), w trace.Wire, faults clienttest.Faults,
) *faultyNetwork {
	n := &faultyNetwork{network: clienttest.NewNetwork(dial), wire: w, sends: map[grantID]int{}}
	n.network.SetFaults(faults)
	return n
}

func (n *faultyNetwork) dial(ctx context.Context, addr string) (net.Conn, error) {
	conn, err := n.network.Dial(ctx, addr)
	if err != nil {
		return nil, err
	}
	c := &countingConn{Conn: conn, network: n, parse: wire03.ParseDigest, parseRequest: wire03.ParseRequest}
	if n.wire == trace.Wire04 {
		c.parse, c.parseRequest = wire04.ParseDigest, wire04.ParseRequest
	}
	return c, nil
}

// stopFaults also resets the connections, because a half-open one would otherwise stay silent.
func (n *faultyNetwork) stopFaults() {
	n.network.SetFaults(clienttest.Faults{})
	n.network.Reset()
}

// observe calls release, and corrects its number of attempts if the network shows that it was not resent.
func (n *faultyNetwork) observe(id grantID, release func() (model.Outcome, uint8)) (model.Outcome, uint8) {
	n.mu.Lock()
	n.sends[id] = 0
	n.mu.Unlock()

	outcome, tries := release()

	n.mu.Lock()
	defer n.mu.Unlock()
	if outcome == model.NotFound && !n.opaque && n.sends[id] < 2 {
		tries = 1
	}
	delete(n.sends, id)
	return outcome, tries
}

// A countingConn counts the releases that are written to it.
type countingConn struct {
	net.Conn
	network      *faultyNetwork
	parse        wire.Parser // for the next frame
	parseRequest wire.Parser // for the frames after the handshake
	partial      []byte      // the start of the next frame
}

func (c *countingConn) Write(b []byte) (int, error) {
	c.count(b) // first, because the reply may arrive before Write returns
	return c.Conn.Write(b)
}

// KernelStream tells our client to trust the byte count of a failed write, which proxyFaults never falsify.
func (c *countingConn) KernelStream() bool { return true }

func (c *countingConn) count(b []byte) {
	n := c.network
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.opaque {
		return
	}
	c.partial = append(c.partial, b...)
	for {
		var m wire.Message
		size, err := c.parse(c.partial, &m)
		if n.opaque = err != nil; n.opaque || size == 0 {
			return
		}
		id := grantID{key: string(m.Key), token: m.Token}
		if _, ok := n.sends[id]; ok && m.Op == wire.OpRelease {
			n.sends[id]++
		}
		c.partial, c.parse = c.partial[size:], c.parseRequest
	}
}

// A proxiedClient is a client whose connections go through a faultyNetwork.
type proxiedClient struct {
	lockClient
	*faultyNetwork
}

func (c proxiedClient) acquire(
	ctx context.Context, key string, wait, lease time.Duration,
) (model.Outcome, *grant, error) {
	outcome, g, err := c.lockClient.acquire(ctx, key, wait, lease)
	if g != nil {
		release := g.release
		g.release = func() (model.Outcome, uint8) { return c.observe(grantID{key: key, token: g.token}, release) }
	}
	return outcome, g, err
}
