package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"ticketing/client"
	"ticketing/client/clienttest"
	"ticketing/model"
	"ticketing/model/history"
	"ticketing/model/trace"
	"ticketing/sim/adapter/process"
)

// A liveClient is the client that the live command calls: ours, or that of a driver.
type liveClient interface {
	// acquire returns a grant if the outcome is model.Granted. Otherwise, the error may explain the outcome.
	acquire(ctx context.Context, key string, wait, lease time.Duration) (model.Outcome, *liveGrant, error)
	// broken reports whether further calls are pointless. close then says why.
	broken() bool
	close() error
}

type liveGrant struct {
	token   uint64
	release func() (outcome model.Outcome, tries uint8)
}

type ownClient struct{ client *client.Client }

func (c ownClient) acquire(
	ctx context.Context, key string, wait, lease time.Duration,
) (model.Outcome, *liveGrant, error) {
	g, ok, err := c.client.Acquire(ctx, key, client.AcquireOptions{Wait: wait, Lease: lease})
	if !ok {
		return clienttest.AcquireOutcome(err), nil, err
	}
	release := func() (model.Outcome, uint8) { return clienttest.ReleaseOutcome(g.Release(context.Background())) }
	return model.Granted, &liveGrant{token: g.Token(), release: release}, nil
}

func (c ownClient) broken() bool { return false }

func (c ownClient) close() error {
	c.client.Close(context.Background()) // a grant that is left over expires
	return nil
}

type driverClient struct {
	driver *process.Live
	proxy  *proxy // nil without --proxy
}

// newClient starts the i-th client of the service.
func (c *liveCmd) newClient(ctx context.Context, o client.Options, i int) (liveClient, error) {
	faults := liveFaults
	faults.Seed = c.Seed*liveClients + uint64(i)
	if c.Driver != "" {
		return c.newDriverClient(ctx, o.Secret, faults)
	}
	if c.Proxy {
		network := clienttest.NewNetwork(clienttest.DialTCP)
		network.SetFaults(faults)
		o.Dial = network.Dial
	}
	own, err := client.New(o)
	return ownClient{own}, err
}

func (c *liveCmd) newDriverClient(ctx context.Context, secret string, faults clienttest.Faults) (liveClient, error) {
	driver, err := process.StartLive(ctx, c.Driver)
	if err != nil {
		return nil, fmt.Errorf("--driver: %w", err)
	}
	d := driverClient{driver: driver}
	addrs := c.Addr
	if c.Proxy {
		if d.proxy, err = newProxy(addrs, driver.Traits.Wire, faults); err != nil {
			driver.Close()
			return nil, fmt.Errorf("--proxy: %w", err)
		}
		addrs = d.proxy.addrs
	}
	driver.Connect(secret, addrs)
	return d, nil
}

func (c driverClient) acquire(
	ctx context.Context, key string, wait, lease time.Duration,
) (model.Outcome, *liveGrant, error) {
	r := c.driver.Acquire(ctx, key, wait, lease)
	if r.Outcome != trace.Granted {
		return history.OutcomeOf(r.Outcome), nil, fmt.Errorf("%.200q", strings.TrimSpace(r.Outcome.String()+" "+r.Text))
	}
	// A driver does not say how often a release was sent, so not-found may be the answer to a second try.
	release := func() (model.Outcome, uint8) { return history.OutcomeOf(c.driver.Release(r.Op).Outcome), 2 }
	return model.Granted, &liveGrant{token: r.Token, release: release}, nil
}

func (c driverClient) broken() bool { return c.driver.Ended() }

func (c driverClient) close() error {
	err := c.driver.Close()
	if c.proxy != nil {
		c.proxy.close()
	}
	switch {
	case errors.Is(err, process.ErrCrashed):
		return exitWith(statusViolation, "live: %v", err)
	case err != nil:
		return fmt.Errorf("--driver: %w", err)
	}
	return nil
}
