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
	reachTimeout    = 3 * time.Second       // timeout for the initial connection to the service
	frozenNodeDelay = 2 * time.Second       // how long our client waits for a frozen node before it dials the next
	probePause      = 50 * time.Millisecond // delay between probe attempts
)

// checkReachable tries to acquire an unused key with faults disabled, and returns an error if the request cannot be
// sent. A service that is electing a leader counts as reachable.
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

// checkListening returns an error if no node accepts a TCP connection. We use this weaker check when testing a driver,
// because the service may speak a wire format that our own client does not support.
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

// awaitReply checks that the service is responsive, using a new client with no injected faults. It keeps trying to
// acquire unused keys and returns the first Granted or Busy outcome. TimedOut counts as a failure, because a healthy
// service would grant an unused key.
//
// If o.replyTimeout elapses or ctx is done first, awaitReply returns the error from the last attempt.
func awaitReply(ctx context.Context, o *Options) (_ model.Outcome, err error) {
	plain := *o
	plain.Proxy = false
	plain.Client.Logger = nil
	plain.Client.MaxAcquires = 0 // Use the default limit, so that unanswered attempts do not block new ones.
	probe, err := newClient(ctx, &plain, 0)
	if err != nil {
		return 0, fmt.Errorf("cannot start a client to probe the service: %w", err)
	}
	defer func() { err = cmp.Or(probe.close(), err) }()

	// Start the timeout after creating the client, because a driver can be slow to launch. Some drivers cannot cancel a
	// call, so enforce the timeout by closing the client.
	ctx, cancel := context.WithTimeout(ctx, o.replyTimeout)
	defer cancel()
	context.AfterFunc(ctx, func() { probe.close() })

	last := errors.New("an acquire of a free key did not return")
	for {
		// Use a new key each time, because an unanswered attempt may have taken its lock. Grants are left to expire.
		outcome, _, err := probe.acquire(context.Background(), unusedKey(), time.Second, time.Second)
		switch {
		case outcome == model.Granted, outcome == model.Busy:
			return outcome, nil
		case ctx.Err() != nil, probe.broken(): // The client is closed or dead, so the previous error is more useful.
			return 0, last
		}
		last = cmp.Or(err, fmt.Errorf("acquiring an unused key returned %v", outcome))
		time.Sleep(probePause)
	}
}

// isReply reports whether outcome proves that the service replied to the call.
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

// unusedKey returns a key that nobody holds. It uses a random suffix because concurrent probes could share a timestamp.
func unusedKey() string { return fmt.Sprintf("live-%x", rand.Uint64()) }
