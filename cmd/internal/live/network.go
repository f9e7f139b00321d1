package live

import (
	"context"
	"net"
	"sync"
	"time"

	"ticketing/client/clienttest"
	"ticketing/client/wire"
	"ticketing/model"
	"ticketing/model/wire03"
)

// A faultyNetwork injects faults into one client's connections and counts how many times each release is sent.
type faultyNetwork struct {
	network *clienttest.Network

	mu     sync.Mutex
	sends  map[grantID]int // one entry per release call in progress
	opaque bool            // set if traffic could not be parsed (TLS, for example), so sends may undercount
}

type grantID struct {
	key   string
	token uint64
}

func newFaultyNetwork(dial func(context.Context, string) (net.Conn, error), faults clienttest.Faults) *faultyNetwork {
	n := &faultyNetwork{network: clienttest.NewNetwork(dial), sends: map[grantID]int{}}
	n.network.SetFaults(faults)
	return n
}

func (n *faultyNetwork) dial(ctx context.Context, addr string) (net.Conn, error) {
	conn, err := n.network.Dial(ctx, addr)
	if err != nil {
		return nil, err
	}
	return &countingConn{Conn: conn, network: n, parse: wire03.ParseDigest}, nil
}

// stopFaults stops injecting faults. It also resets all connections, because half-open ones would never recover.
func (n *faultyNetwork) stopFaults() {
	n.network.SetFaults(clienttest.Faults{})
	n.network.Reset()
}

// observe calls release and returns the outcome and the number of attempts. If the outcome is NotFound and the network
// traffic shows that the request was never resent, observe corrects the number of attempts to 1.
func (n *faultyNetwork) observe(id grantID, release func() (model.Outcome, uint8)) (model.Outcome, uint8) {
	n.mu.Lock()
	n.sends[id] = 0
	n.mu.Unlock()

	outcome, attempts := release()

	n.mu.Lock()
	defer n.mu.Unlock()
	if outcome == model.NotFound && !n.opaque && n.sends[id] < 2 {
		attempts = 1
	}
	delete(n.sends, id)
	return outcome, attempts
}

// A countingConn counts the release requests written to it.
type countingConn struct {
	net.Conn
	network *faultyNetwork
	parse   wire.Parser // parses the next frame
	partial []byte      // buffered bytes of an incomplete frame
}

func (c *countingConn) Write(b []byte) (int, error) {
	c.count(b) // Count first, because the reply may arrive before Write returns.
	return c.Conn.Write(b)
}

// KernelStream tells our client that failed writes report an exact byte count, which is true under proxyFaults.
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
		c.partial, c.parse = c.partial[size:], wire03.ParseRequest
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
