package guest_test

import (
	"context"
	"errors"
	"time"

	"ticketing/client"
	"ticketing/model/trace"
	"ticketing/sim/adapter/wasm/guest"
)

// This example shows a guest's main function. See ticketing/sim/example for a complete guest.
func Example() {
	traits := trace.Traits{Slack: 250 * time.Millisecond}
	failed := func(err error) trace.Outcome {
		switch {
		case err == nil:
			return trace.TimedOut
		case errors.Is(err, client.ErrBusy):
			return trace.Busy
		case errors.Is(err, client.ErrNotSent):
			return trace.NotSent
		}
		return trace.Indeterminate
	}

	guest.Main(traits, func(env *guest.Env) (*guest.Client, error) {
		c, err := client.New(client.Options{Addrs: env.Addrs, Secret: env.Secret, Dial: env.Dial})
		acquire := func(ctx context.Context, key string, wait, lease time.Duration) (guest.Grant, trace.Outcome) {
			wait, lease = env.Shorten(wait, lease)
			g, ok, err := c.Acquire(ctx, key, client.AcquireOptions{Wait: wait, Lease: lease})
			if !ok {
				return guest.Grant{}, failed(err)
			}
			release := func(ctx context.Context) trace.Outcome {
				switch ending, err := g.Release(ctx); {
				case err != nil:
					return failed(err)
				case ending == client.Released:
					return trace.Released
				}
				return trace.NotFound
			}
			return guest.Grant{Token: g.Token(), Release: release}, trace.Granted
		}
		return &guest.Client{Acquire: acquire}, err
	})
}
