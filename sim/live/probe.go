package live

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"ticketing/client"
)

// reachTimeout limits the wait for a first connection to the service.
const reachTimeout = 3 * time.Second

// checkReachable returns an error if no request can be sent to the service. It tries to acquire a key of its own,
// without faults. A service that is only electing a leader passes.
func checkReachable(ctx context.Context, o *Options) error {
	if o.Driver != "" {
		return checkListening(ctx, o.Client.Addrs)
	}
	options := o.Client
	options.Logger = nil
	options.ConnectTimeout = max(options.ConnectTimeout, min(o.Duration, reachTimeout))
	probe, err := client.New(options)
	if err != nil {
		return err
	}
	defer probe.Close(ctx)

	key := fmt.Sprintf("live-%x", time.Now().UnixNano())
	_, _, err = probe.Acquire(ctx, key, client.AcquireOptions{Wait: time.Second, Lease: time.Second})
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case errors.Is(err, client.ErrAuthFailed):
		return ErrSecret
	case errors.Is(err, client.ErrNotSent) && !errors.Is(err, client.ErrNoLeader):
		return unreachable(options.Addrs, err)
	}
	return nil
}

// checkListening returns an error if no node accepts a connection. Unlike our client, it works on any wire.
func checkListening(ctx context.Context, addrs []string) (err error) {
	dialer := net.Dialer{Timeout: reachTimeout}
	for _, addr := range addrs {
		var conn net.Conn
		if conn, err = dialer.DialContext(ctx, "tcp", addr); err == nil {
			return conn.Close()
		}
	}
	return cmp.Or(context.Cause(ctx), unreachable(addrs, err))
}

func unreachable(addrs []string, err error) error {
	return fmt.Errorf("%w at %s: %v", ErrUnreachable, strings.Join(addrs, ","), err)
}
