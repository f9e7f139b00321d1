package client_test

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/client"
	"ticketing/client/clienttest"
	"ticketing/client/demux"
)

// longest is the maximum of a wait and of a lease.
const longest = 65535 * time.Second

// spans goes from a millisecond to the maximum. It is dense where rounding and the default Grace matter.
var spans = []time.Duration{
	time.Millisecond, time.Second, 1001 * time.Millisecond,
	defaults.Grace + 1001*time.Millisecond, defaults.Grace + 2002*time.Millisecond,
	defaults.Grace + 3500*time.Millisecond, time.Minute, 1001 * time.Second, time.Hour, longest,
}

// waysToAcquire has each method that takes a lock. They return ErrHeld if the wait has expired.
var waysToAcquire = map[string]func(context.Context, *client.Client, client.AcquireOptions) error{
	"Acquire": func(ctx context.Context, c *client.Client, o client.AcquireOptions) error {
		return heldAsError(c.Acquire(ctx, "key", o))
	},
	"Do": func(ctx context.Context, c *client.Client, o client.AcquireOptions) error {
		_, err := c.Do(ctx, "key", o, nothing)
		return err
	},
	"Retry.Acquire": func(ctx context.Context, c *client.Client, o client.AcquireOptions) error {
		return heldAsError(client.Retry{}.Acquire(ctx, c, "key", o))
	},
	"Retry.Do": func(ctx context.Context, c *client.Client, o client.AcquireOptions) error {
		_, err := client.Retry{}.Do(ctx, c, "key", o, nothing)
		return err
	},
}

func heldAsError(_ *client.Grant, ok bool, err error) error {
	if !ok && err == nil {
		return client.ErrHeld
	}
	return err
}

// obstacles has the ways in which a call can be kept from the lock "key", which is held. Each starts just before the
// call.
var obstacles = map[string]func(*clienttest.Server){
	"held":       func(*clienttest.Server) {},
	"no replies": func(s *clienttest.Server) { s.Network.HoldReplies(true) },
	"no leader at first": func(s *clienttest.Server) {
		s.Network.Reset()
		s.SetLeader(-1)
		time.AfterFunc(time.Millisecond, func() { s.SetLeader(0) })
	},
}

// timeToGiveUp returns for how long a client with the default options tries to get a lock that stays held.
func timeToGiveUp(t *testing.T, way, obstacle string, wait, deadline time.Duration) (took time.Duration) {
	// The jitter of the backoff would differ from call to call. The heartbeats of 18 hours would make the test slow.
	hooks := clienttest.Hooks{Tune: func(o *demux.Options) { o.Jitter, o.Heartbeat = 0, time.Hour }}
	synctest.Test(t, func(t *testing.T) {
		s := clienttest.New(clienttest.Options{})
		t.Cleanup(s.Close)
		o := client.Options{Addrs: s.Addrs, Dial: s.Network.Dial}
		hooks.Set(&o)
		c := start(t, o)

		// The second grant follows the first, so that the lock stays held for longer than any wait.
		forever := client.AcquireOptions{Wait: longest, Lease: longest}
		require.NoError(t, heldAsError(c.Acquire(background, "key", forever)))
		time.Sleep(time.Second)
		go c.Acquire(background, "key", forever)
		synctest.Wait()

		obstacles[obstacle](s)
		synctest.Wait()
		began := time.Now()
		require.Error(t, waysToAcquire[way](timeout(t, deadline), c, within(wait)))
		took = time.Since(began)
	})
	return took
}

// Rule deadline.
func TestLongerWaitNeverGivesUpSooner(t *testing.T) {
	for way := range waysToAcquire {
		for obstacle := range obstacles {
			for _, deadline := range spans {
				var before time.Duration
				for _, wait := range spans {
					took := timeToGiveUp(t, way, obstacle, wait, deadline)
					name := fmt.Sprintf("%s, %s, wait %v, deadline %v", way, obstacle, wait, deadline)
					require.GreaterOrEqual(t, took, before, name)
					require.LessOrEqual(t, took, deadline, name)
					if obstacle == "held" {
						requireWaitUsed(t, took, wait, deadline, name)
					}
					before = took
				}
			}
		}
	}
}

// requireWaitUsed requires a call to have lasted for its wait, or for as much of its deadline as the protocol can use.
// That leaves out the default Grace, a thousandth for drift, and a fraction of a second.
func requireWaitUsed(t *testing.T, took, wait, deadline time.Duration, name string) {
	usable := deadline - defaults.Grace - deadline/1000 - time.Second
	require.GreaterOrEqual(t, took, min(wait, usable), name)
}

// The tries of a Retry share the wait, and what is left of it is not cut short either.
func TestLongWaitOutlastsBusyAttempts(t *testing.T) {
	for _, deadline := range []time.Duration{defaults.Grace + 3500*time.Millisecond, time.Minute} {
		for _, wait := range spans[1:] {
			withDefaults(t, 1, func(t *testing.T, s *clienttest.Server, c *client.Client) {
				require.NoError(t, heldAsError(c.Acquire(background, "key", client.AcquireOptions{Lease: longest})))
				s.SetFull(true)
				time.AfterFunc(100*time.Millisecond, func() { s.SetFull(false) })

				began := time.Now()
				require.ErrorIs(t, waysToAcquire["Retry.Do"](timeout(t, deadline), c, within(wait)), client.ErrHeld)
				requireWaitUsed(t, time.Since(began), wait, deadline, fmt.Sprint(wait, deadline))
			})
		}
	}
}

// The lock becomes free after 2 s, long before the deadline.
func TestLongWaitWithDeadlineGetsFreedLock(t *testing.T) {
	for wait, deadline := range map[time.Duration]time.Duration{
		time.Minute: 8 * time.Second, time.Hour: 8 * time.Second, 18 * time.Hour: time.Minute,
	} {
		for way, call := range waysToAcquire {
			withDefaults(t, 1, func(t *testing.T, _ *clienttest.Server, c *client.Client) {
				holder := acquire(t, c, "key")
				time.AfterFunc(2*time.Second, func() { holder.Release(background) })
				require.NoError(t, call(timeout(t, deadline), c, within(wait)), "%s, wait %v", way, wait)
			})
		}
	}
}

// While it has tries left, a Retry uses all of its wait, wherever the jitter puts its pauses.
func TestRetryUsesWholeWait(t *testing.T) {
	withDefaults(t, 1, func(t *testing.T, s *clienttest.Server, c *client.Client) {
		s.SetFull(true)
		for wait := time.Millisecond; wait < time.Minute; wait += wait / 2 {
			began := time.Now()
			_, _, err := client.Retry{Tries: 1000}.Acquire(background, c, "key", within(wait))
			require.ErrorIs(t, err, client.ErrBusy)
			require.Equal(t, wait, time.Since(began))
		}
	})
}

// Server.ClientOptions sets a Grace of 10s, which must not use up the deadline in a user's unit test.
func TestDeadlineReservesATenth(t *testing.T) {
	const s = time.Second
	for deadline, want := range map[time.Duration]time.Duration{3 * s: 2 * s, 10 * s: 8 * s, 200 * s: 189 * s} {
		withDefaults(t, 1, func(t *testing.T, srv *clienttest.Server, holder *client.Client) {
			holder.Acquire(background, "key", client.AcquireOptions{Lease: time.Hour})
			began := time.Now()
			_, err := start(t, srv.ClientOptions()).Do(timeout(t, deadline), "key", within(time.Hour), nothing)
			require.ErrorIs(t, err, client.ErrHeld)
			require.Equal(t, want, time.Since(began))
		})
	}
}
