package live

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"strings"
	"time"

	"ticketing/client"
	"ticketing/model"
)

const (
	reachTimeout    = 3 * time.Second       // limits the wait for a first connection to the service
	frozenNodeDelay = 2 * time.Second       // how long our client waits for a frozen node before it dials the next
	probePause      = 50 * time.Millisecond // the pause between two attempts to get a reply
)

// checkReachable returns an error if no request can be sent to the service. It tries to acquire a key of its own,
// without faults. A service that is only electing a leader passes.
func checkReachable(ctx context.Context, o *Options) error {
	if o.Driver != "" {
		return checkListening(ctx, o.Client.Addrs)
	}
	options := o.Client
	options.Logger = nil
	options.ConnectTimeout = max(options.ConnectTimeout, min(o.Duration, reachTimeout), time.Millisecond)
	probe, err := client.New(options)
	if err != nil {
		return err
	}
	defer probe.Close(ctx)

	_, _, err = probe.Acquire(ctx, unusedKey(), client.AcquireOptions{Wait: time.Second, Lease: time.Second})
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

// awaitReply starts a client without faults, and acquires until the service replies, for up to o.replyTimeout or until
// ctx ends. It returns the reply, or else the last error. Timed-out does not count, because the key is unused.
func awaitReply(ctx context.Context, o *Options) (_ model.Outcome, err error) {
	plain := *o
	plain.Proxy = false
	plain.Client.Logger = nil
	plain.Client.MaxAcquires = 0 // an attempt that still awaits its reply must not keep the next from being sent
	probe, err := newClient(ctx, &plain, 0)
	if err != nil {
		return 0, fmt.Errorf("no client could be started to ask it: %w", err)
	}
	defer func() { err = cmp.Or(probe.close(), err) }()

	// The time counts from here, because a driver may take long to start. Not every driver can cancel a call, so it is
	// closing the client that ends the last attempt.
	ctx, cancel := context.WithTimeout(ctx, o.replyTimeout)
	defer cancel()
	context.AfterFunc(ctx, func() { probe.close() })

	last := errors.New("an acquire of a free key did not return")
	for {
		// An attempt without a reply may hold its key, so each has a new one. The grant is left to expire.
		outcome, _, err := probe.acquire(context.Background(), unusedKey(), time.Second, time.Second)
		switch {
		case outcome == model.Granted, outcome == model.Busy:
			return outcome, nil
		case ctx.Err() != nil, probe.broken(): // the error says only that the client is gone
			return 0, last
		}
		last = cmp.Or(err, fmt.Errorf("acquiring an unused key returned %v", outcome))
		time.Sleep(probePause)
	}
}

// isReply reports whether a call can have the outcome only if the service has answered it.
func (o *Options) isReply(outcome model.Outcome) bool {
	switch outcome {
	case model.Granted, model.Busy, model.Released, model.NotFound:
		return true
	case model.TimedOut:
		return o.Driver == "" // a driver's client may time out on its own
	case model.NotSent, model.Indeterminate:
	}
	return false
}

// unusedKey returns a key that nobody holds. It is random because concurrent probes may read the same time.
func unusedKey() string { return fmt.Sprintf("live-%x", rand.Uint64()) }
