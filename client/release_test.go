package client_test

import (
	"context"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/client"
	"ticketing/client/clienttest"
	"ticketing/client/demux"
	"ticketing/sim/simtest/long"
)

// releaseInVain calls Release, which must return while its request goes on.
func releaseInVain(t *testing.T, g *client.Grant) {
	t.Helper()
	_, err := g.Release(background)
	require.ErrorIs(t, err, client.ErrIndeterminate)
}

// A later Release joins the request that outlived the first, or returns its result (rule one-release).
func TestReleaseAgainReturnsResult(t *testing.T) {
	for _, joins := range []bool{false, true} {
		withDefaults(t, 1, func(t *testing.T, s *clienttest.Server, c *client.Client) {
			g := acquire(t, c, "key")
			s.SetLeader(-1)
			releaseInVain(t, g)
			releaseInVain(t, g)
			stats := c.Stats()
			require.Equal(t, 1, stats.Releases)
			require.Zero(t, stats.Held)
			require.EqualValues(t, 2, stats.Indeterminate)
			require.Equal(t, 1, c.Releasing())

			s.SetLeader(0)
			if !joins {
				time.Sleep(defaults.Backoff.NoLeader.Cap + 1)
				require.Zero(t, s.Status().Locks)
			}
			release(t, g, client.Released)
			require.Zero(t, s.Status().NotFound, "the release was sent twice")
			require.Zero(t, c.Stats().Releases)
			require.Zero(t, c.Releasing())
			require.NoError(t, c.Close(background))
		})
	}
}

// A grant knows its ending as soon as the reply arrives, even if the caller that waits for it has yet to run.
func TestReleaseAgainWhileFirstCallerIsPaused(t *testing.T) {
	var isSlow atomic.Bool
	hooks := clienttest.Hooks{
		Step: func(_ *demux.Machine, _ demux.Time, _ *demux.Input, effects []demux.Effect) {
			if slices.ContainsFunc(effects, func(e demux.Effect) bool { return e.Outcome == demux.Released }) {
				isSlow.Store(true)
			}
		},
		Pause: func() {
			if isSlow.Load() {
				time.Sleep(time.Second)
			}
		},
	}
	inBubble(t, hooks.Set, func(t *testing.T, s *clienttest.Server, c *client.Client) {
		g := acquire(t, c, "key")
		go g.Release(background)
		synctest.Wait()
		isSlow.Store(false)

		release(t, g, client.Released)
		time.Sleep(2 * time.Second)
		require.Zero(t, s.Status().NotFound, "the release was sent twice")
	})
}

// Two calls that share one request are not a retry, so its N shows that the lease expired (rule resent-n).
func TestReleaseAgainReportsLost(t *testing.T) {
	withDefaults(t, 1, func(t *testing.T, s *clienttest.Server, c *client.Client) {
		g := acquire(t, c, "key")
		time.Sleep(2 * minute.Lease)
		s.SetLeader(-1)
		synctest.Wait() // Otherwise the release may be written before the client sees its connection end.
		releaseInVain(t, g)
		s.SetLeader(0)
		release(t, g, client.Lost)
	})
}

// A release outlasts its lease, which a new leader restarts. It does not go on forever, because a service that was
// rebuilt may grant the same token to someone else (rule lane-end).
func TestReleaseEndsWellAfterLease(t *testing.T) {
	expiry := minute.Lease + defaults.LaneTimeout
	for _, outage := range []time.Duration{expiry - defaults.Backoff.NoLeader.Cap - 1, expiry + 1} {
		withDefaults(t, 1, func(t *testing.T, s *clienttest.Server, c *client.Client) {
			g, ends := acquire(t, c, "key"), time.Now().Add(outage)
			s.SetLeader(-1)
			releaseInVain(t, g)
			time.Sleep(time.Until(ends))
			require.Equal(t, outage < expiry, c.Stats().Releases == 1)

			s.SetLeader(0)
			time.Sleep(24 * time.Hour)
			require.Equal(t, outage < expiry, s.Status().Released == 1)
			require.Zero(t, s.Status().NotFound)
			require.Zero(t, c.Releasing())
			require.NoError(t, c.Close(background))
		})
	}
}

func TestCloseEndsBackgroundRelease(t *testing.T) {
	withDefaults(t, 1, func(t *testing.T, s *clienttest.Server, c *client.Client) {
		g := acquire(t, c, "key")
		s.SetLeader(-1)
		releaseInVain(t, g)
		require.ErrorIs(t, c.Close(background), client.ErrUnreleased)
		require.Zero(t, c.Stats().Releases)
		require.Zero(t, c.Releasing())
	})
}

// A release keeps dialing throughout an outage. The first call afterward does not pay for that (rule pacing).
func TestFirstCallAfterLongOutage(t *testing.T) {
	for name, tc := range map[string]struct {
		route host
		delay time.Duration
	}{
		"refused secret": {refusesSecret, defaults.Backoff.Auth.Base},
		"dropped dials":  {dropsPackets, defaults.DialTimeout + defaults.Backoff.Lost.Base},
	} {
		for extra := time.Duration(0); extra < time.Minute; extra += 7 * time.Second {
			inWorld(t, 0, func(t *testing.T, w *world, c *client.Client) {
				g, _, _ := c.Acquire(background, "job", client.AcquireOptions{Lease: time.Hour})
				w.divert(tc.route)
				w.cut()()
				releaseInVain(t, g)
				time.Sleep(5*time.Minute + extra)

				w.divert(nil)
				began := time.Now()
				release(t, acquire(t, c, "next"), client.Released)
				require.LessOrEqual(t, time.Since(began), tc.delay, name)
				require.Zero(t, w.Status().Locks, name)
			})
		}
	}
}

// hold starts n calls to Do, one at a time. The result ends their functions, and waits for the calls.
func hold(c *client.Client, n int, check func(client.Ending, error)) (finish func()) {
	var holders sync.WaitGroup
	entered, done := make(chan struct{}), make(chan struct{})
	for i := range n {
		holders.Go(func() {
			check(c.Do(background, strconv.Itoa(i), minute, func(context.Context, *client.Grant) error {
				entered <- struct{}{}
				<-done
				return nil
			}))
		})
		<-entered
	}
	return func() {
		close(done)
		holders.Wait()
	}
}

// No release is refused, even if far more holders than MaxHeld finish together (rule own-capacity).
func TestAllHoldersRelease(t *testing.T) {
	withDefaults(t, 1, func(t *testing.T, s *clienttest.Server, c *client.Client) {
		finish := hold(c, long.N(2*defaults.MaxHeld, 100_000), func(ending client.Ending, _ error) {
			if ending != client.Released {
				t.Error(ending)
			}
		})
		s.SetLeader(-1) // All the releases are then pending at once.
		time.AfterFunc(time.Second, func() { s.SetLeader(0) })
		finish()
		require.Zero(t, s.Status().Locks)
		require.NoError(t, c.Close(background))
	})
}

// A release whose context ends returns on time, says why, and leaves only its request behind.
func TestReleaseWhoseContextEnds(t *testing.T) {
	withDefaults(t, 1, func(t *testing.T, s *clienttest.Server, c *client.Client) {
		g := acquire(t, c, "key")
		s.SetLeader(-1)
		synctest.Wait()

		const calls = 3
		for range calls {
			began := time.Now()
			_, err := g.Release(timeout(t, time.Second))
			require.Equal(t, time.Second, time.Since(began))
			require.ErrorIs(t, err, client.ErrIndeterminate)
			require.ErrorIs(t, err, client.ErrNoLeader)
			require.ErrorIs(t, err, context.DeadlineExceeded)
		}
		require.Equal(t, 1, c.Stats().Releases)
		require.EqualValues(t, calls, c.Stats().Indeterminate)

		s.SetLeader(0)
		time.Sleep(defaults.Backoff.NoLeader.Cap + 1)
		require.Zero(t, s.Status().Locks)
		release(t, g, client.Released)
	})
}

// An overdue context is past its deadline, but its timer fires only a moment later.
type overdue struct{ context.Context }

func (o overdue) Deadline() (time.Time, bool) {
	deadline, ok := o.Context.Deadline()
	return deadline.Add(-time.Microsecond), ok
}

// A deferred Release or Close can begin between a context's deadline and its timer.
func TestPassedDeadlineIsIgnored(t *testing.T) {
	inWorld(t, time.Millisecond, func(t *testing.T, w *world, c *client.Client) {
		ending, err := acquire(t, c, "first").Release(overdue{timeout(t, time.Microsecond)})
		require.NoError(t, err)
		require.Equal(t, client.Released, ending)

		go acquire(t, c, "second").Release(background)
		require.NoError(t, c.Close(overdue{timeout(t, time.Microsecond)}))
		require.Zero(t, w.Status().Locks)
	})
}
