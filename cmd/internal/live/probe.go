package live

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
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
	options := o.Client
	options.Logger = nil
	options.ConnectTimeout = max(options.ConnectTimeout, min(o.Duration, reachTimeout), time.Millisecond)
	probe, err := client.New(options)
	if err != nil {
		return err
	}
	defer probe.Close(ctx)

	g, ok, err := probe.Acquire(ctx, unusedKey(), client.AcquireOptions{Wait: time.Second, Lease: time.Second})
	if ok {
		go g.Release(ctx) // Close waits for the release, but not for as long as the call would.
	}
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case errors.Is(err, client.ErrAuthFailed):
		return ErrSecret
	case errors.Is(err, client.ErrNotSent) && !errors.Is(err, client.ErrNoLeader):
		return fmt.Errorf("%w at %s: %v", ErrUnreachable, strings.Join(options.Addrs, ","), err)
	}
	return nil
}

// awaitReply checks that the service is responsive, using a new client with no injected faults. It keeps trying to
// acquire unused keys and returns the first Granted or Busy outcome. TimedOut counts as a failure, because a healthy
// service would grant an unused key.
//
// If o.replyTimeout elapses or ctx is done first, awaitReply returns the error from the last attempt.
func awaitReply(ctx context.Context, o *Options) (model.Outcome, error) {
	options := o.Client
	options.Logger = nil
	options.MaxAcquires = 0 // Use the default limit, so that unanswered attempts do not block new ones.
	probe, err := newOwnClient(options)
	if err != nil {
		return 0, fmt.Errorf("cannot start a client to probe the service: %w", err)
	}
	defer probe.close()

	// Enforce the timeout by closing the client, because a deadline would shorten the wait that it asks for.
	ctx, cancel := context.WithTimeout(ctx, o.replyTimeout)
	defer cancel()
	context.AfterFunc(ctx, probe.close)

	last := errors.New("an acquire of a free key did not return")
	for {
		// Use a new key each time, because an unanswered attempt may have taken its lock. Grants are left to expire.
		outcome, _, err := probe.acquire(context.Background(), unusedKey(), time.Second, time.Second)
		switch {
		case outcome == model.Granted, outcome == model.Busy:
			return outcome, nil
		case ctx.Err() != nil: // The client is closed, so the previous error is more useful.
			return 0, last
		}
		last = cmp.Or(err, fmt.Errorf("acquiring an unused key returned %v", outcome))
		time.Sleep(probePause)
	}
}

// unusedKey returns a key that nobody holds. It uses a random suffix because concurrent probes could share a timestamp.
func unusedKey() string { return fmt.Sprintf("live-%x", rand.Uint64()) }
