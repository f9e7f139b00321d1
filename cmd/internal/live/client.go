package live

import (
	"context"
	"sync/atomic"
	"time"

	"ticketing/client"
	"ticketing/client/clienttest"
	"ticketing/model"
)

// clientCount is the number of clients. Two are enough to test mutual exclusion between clients.
const clientCount = 2

// proxyFaults are the faults that Options.Proxy injects. They are rare enough that most requests succeed.
var proxyFaults = clienttest.Faults{DelayMax: 5 * time.Millisecond, Split: 200, Reset: 3, ShortWrite: 2, HalfOpen: 2}

// A lockClient is the client under test. Tests wrap it to plant bugs.
type lockClient interface {
	// acquire returns a grant if the outcome is model.Granted. Otherwise, the error may explain the outcome.
	acquire(ctx context.Context, key string, wait, lease time.Duration) (model.Outcome, *grant, error)
	// openCalls returns the number of calls still in progress.
	openCalls() int
	// close ends any calls in progress. It is idempotent and safe for concurrent use.
	close()
}

type grant struct {
	token   uint64
	lease   time.Duration // lease reported by the client
	release func() (outcome model.Outcome, attempts uint8)
}

type ownClient struct {
	client *client.Client
	open   atomic.Int32
}

func (c *ownClient) acquire(
	ctx context.Context, key string, wait, lease time.Duration,
) (model.Outcome, *grant, error) {
	c.open.Add(1)
	defer c.open.Add(-1)
	g, ok, err := c.client.Acquire(ctx, key, client.AcquireOptions{Wait: wait, Lease: lease})
	if !ok {
		return clienttest.AcquireOutcome(err), nil, err
	}
	release := func() (model.Outcome, uint8) {
		c.open.Add(1)
		defer c.open.Add(-1)
		return clienttest.ReleaseOutcome(g.Release(context.Background()))
	}
	return model.Granted, &grant{token: g.Token(), lease: g.Lease(), release: release}, nil
}

func (c *ownClient) openCalls() int { return int(c.open.Load()) }

func (c *ownClient) close() {
	c.client.Close(context.Background()) // Ignore the error: unreleased grants expire on their own.
}

// newClients starts the workload's clients. If one fails to start, it closes the others.
func newClients(o *Options) ([]lockClient, error) {
	var clients []lockClient
	for i := range clientCount {
		c, err := newClient(o, i)
		if err != nil {
			closeAll(clients)
			return nil, err
		}
		clients = append(clients, c)
	}
	return clients, nil
}

func closeAll(clients []lockClient) {
	for _, c := range clients {
		c.close()
	}
}

// newClient starts client number i, which determines the seed for its network faults.
func newClient(o *Options, i int) (lockClient, error) {
	if !o.Proxy {
		return newOwnClient(o.Client)
	}
	faults := proxyFaults
	faults.Seed = o.Seed*clientCount + uint64(i)
	options := o.Client
	if options.Dial == nil {
		options.Dial = clienttest.DialTCP
	}
	network := newFaultyNetwork(options.Dial, faults)
	options.Dial = network.dial
	own, err := newOwnClient(options)
	return proxiedClient{own, network}, err
}

func newOwnClient(o client.Options) (lockClient, error) {
	own, err := client.New(o)
	return &ownClient{client: own}, err
}
