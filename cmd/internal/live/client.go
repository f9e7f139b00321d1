package live

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"ticketing/client"
	"ticketing/client/clienttest"
	"ticketing/client/demux"
	"ticketing/model"
	"ticketing/model/history"
	"ticketing/model/trace"
	"ticketing/sim/adapter/process"
)

// clientCount is the number of clients. Two are enough to test mutual exclusion between clients.
const clientCount = 2

// proxyFaults are the faults that Options.Proxy injects. They are rare enough that most requests succeed.
var proxyFaults = clienttest.Faults{DelayMax: 5 * time.Millisecond, Split: 200, Reset: 3, ShortWrite: 2, HalfOpen: 2}

// A lockClient is the client under test: either our own client or an external one behind a driver.
type lockClient interface {
	// acquire returns a grant if the outcome is model.Granted. Otherwise, the error may explain the outcome.
	acquire(ctx context.Context, key string, wait, lease time.Duration) (model.Outcome, *grant, error)
	// openCalls returns the number of calls still in progress.
	openCalls() int
	// longestTimeout returns an upper bound on the client's timeouts and backoff delays.
	longestTimeout() time.Duration
	// broken reports whether the client has failed permanently. If so, close returns the reason.
	broken() bool
	// close ends any calls in progress. It is idempotent and safe for concurrent use.
	close() error
}

type grant struct {
	token   uint64
	lease   time.Duration // lease reported by the client, or 0 if unknown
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

// longestTimeout returns the longer of the defaults for DialTimeoutMax and ReplyStallMax.
func (c *ownClient) longestTimeout() time.Duration {
	o, _ := demux.Options{}.WithDefaults() // The only possible error, a missing address, is irrelevant here.
	return max(o.DialTimeoutMax, o.ReplyStallMax)
}

func (c *ownClient) broken() bool { return false }

func (c *ownClient) close() error {
	c.client.Close(context.Background()) // Ignore the error: unreleased grants expire on their own.
	return nil
}

type driverClient struct {
	driver *process.Live
	proxy  *proxy // nil without --proxy
}

// newClients starts the workload's clients. If one fails to start, it closes the others.
func newClients(ctx context.Context, o *Options) ([]lockClient, error) {
	var clients []lockClient
	for i := range clientCount {
		c, err := newClient(ctx, o, i)
		if err != nil {
			closeAll(clients)
			return nil, err
		}
		clients = append(clients, c)
	}
	return clients, nil
}

// closeAll closes the clients and returns the first error. A crash takes precedence because it counts as a violation.
func closeAll(clients []lockClient) (err error) {
	for _, c := range clients {
		if e := c.close(); err == nil || errors.Is(e, process.ErrCrashed) && !errors.Is(err, process.ErrCrashed) {
			err = e
		}
	}
	return err
}

// newClient starts client number i, which determines the seed for its network faults.
func newClient(ctx context.Context, o *Options, i int) (lockClient, error) {
	faults := proxyFaults
	faults.Seed = o.Seed*clientCount + uint64(i)
	if o.Driver != "" {
		return newDriverClient(ctx, o, faults)
	}
	if !o.Proxy {
		return newOwnClient(o.Client)
	}
	options := o.Client
	if options.Dial == nil {
		options.Dial = clienttest.DialTCP
	}
	network := newFaultyNetwork(options.Dial, trace.Wire03, faults)
	options.Dial = network.dial
	own, err := newOwnClient(options)
	return proxiedClient{own, network}, err
}

func newOwnClient(o client.Options) (lockClient, error) {
	own, err := client.New(o)
	return &ownClient{client: own}, err
}

func newDriverClient(ctx context.Context, o *Options, faults clienttest.Faults) (lockClient, error) {
	driver, err := process.StartLive(ctx, o.Driver)
	if err != nil {
		return nil, err
	}
	d := driverClient{driver: driver}
	if !o.Proxy {
		driver.Connect(o.Client.Secret, o.Client.Addrs)
		return d, nil
	}
	if d.proxy, err = newProxy(o.Client.Addrs, driver.Traits.Wire, faults); err != nil {
		driver.Close()
		return nil, fmt.Errorf("cannot start the proxy: %w", err)
	}
	driver.Connect(o.Client.Secret, d.proxy.addrs)
	return proxiedClient{d, d.proxy.network}, nil
}

func (c driverClient) acquire(
	ctx context.Context, key string, wait, lease time.Duration,
) (model.Outcome, *grant, error) {
	began := time.Now()
	r := c.driver.Acquire(ctx, key, wait, lease)
	if r.Outcome != trace.Granted {
		outcome := history.OutcomeOf(r.Outcome)
		if r.Outcome == trace.Expired && ctx.Err() == nil && !history.WaitMayBeOver(wait, time.Since(began)) {
			outcome = model.TimedOut
		}
		return outcome, nil, fmt.Errorf("%.200q", strings.TrimSpace(r.Outcome.String()+" "+r.Text))
	}
	release := func() (model.Outcome, uint8) { return c.release(r.Op) }
	return model.Granted, &grant{token: r.Token, release: release}, nil
}

// release releases the lock that the given acquire operation obtained.
//
// The checker needs the number of attempts, because "not-found" after a resend can mean that an earlier attempt
// succeeded. Drivers do not report resends, so we assume two attempts unless the driver reports an expired lease.
// Resends can happen even without injected faults, for example after a leader change or a cancelled call.
func (c driverClient) release(op uint64) (outcome model.Outcome, attempts uint8) {
	r := c.driver.Release(op)
	if r.Cause == trace.CauseExpired {
		return history.OutcomeOf(r.Outcome), 1
	}
	return history.OutcomeOf(r.Outcome), 2
}

func (c driverClient) openCalls() int { return c.driver.OpenCalls() }

func (c driverClient) longestTimeout() time.Duration {
	return c.driver.Traits.WithDefaults().LongestTimeout
}

func (c driverClient) broken() bool { return c.driver.Ended() }

func (c driverClient) close() error {
	err := c.driver.Close()
	if c.proxy != nil {
		c.proxy.close()
	}
	return err
}
