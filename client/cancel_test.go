package client_test

import (
	"context"
	"crypto/rand"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/client"
	"ticketing/client/clienttest"
)

// replyDelay is how long a distantConn takes to deliver what the node sends.
const replyDelay = 5 * time.Millisecond

type distantConn struct{ net.Conn }

func (c distantConn) Read(into []byte) (int, error) {
	defer time.Sleep(replyDelay)
	return c.Conn.Read(into)
}

// startWrapped starts a client with the default options, whose connections pass through wrap.
func startWrapped(t *testing.T, s *clienttest.Server, wrap func(net.Conn) net.Conn) *client.Client {
	return start(t, client.Options{Addrs: s.Addrs, Dial: func(ctx context.Context, addr string) (net.Conn, error) {
		conn, err := s.Network.Dial(ctx, addr)
		return wrap(conn), err
	}})
}

func distant(conn net.Conn) net.Conn { return distantConn{conn} }

func cancelledAfter(d time.Duration) context.Context {
	ctx, cancel := context.WithCancel(background)
	time.AfterFunc(d, cancel)
	return ctx
}

// cancelWithGrantOnItsWay cancels a call to Do that the node has already granted, and returns its context.
func cancelWithGrantOnItsWay(t *testing.T, c *client.Client) context.Context {
	began, ctx := time.Now(), cancelledAfter(time.Millisecond)
	_, err := c.Do(ctx, "ledger", minute, func(context.Context, *client.Grant) error { panic("called") })
	require.ErrorIs(t, err, client.ErrIndeterminate)
	require.ErrorIs(t, err, context.Canceled)
	require.Equal(t, time.Millisecond, time.Since(began))
	return ctx
}

func TestCancelledGrantIsReleased(t *testing.T) {
	withDefaults(t, 1, func(t *testing.T, s *clienttest.Server, _ *client.Client) {
		c := startWrapped(t, s, distant)
		release(t, acquire(t, c, "ledger"), client.Released)
		cancelWithGrantOnItsWay(t, c)
		time.Sleep(time.Second)
		release(t, acquire(t, c, "other"), client.Released)
		require.EqualValues(t, 3, s.Status().Released)
		require.EqualValues(t, 1, c.Stats().Dials)

		ctx := cancelWithGrantOnItsWay(t, c)
		require.NoError(t, c.Close(ctx), "Close ignores a context that is already done")
		require.EqualValues(t, 4, s.Status().Released)
	})
}

// A lateWriter sends its bytes immediately, but returns only after the given time.
type lateWriter struct {
	net.Conn
	delay *atomic.Int64
}

func (c lateWriter) Write(data []byte) (int, error) {
	defer time.Sleep(time.Duration(c.delay.Swap(0)))
	return c.Conn.Write(data)
}

// The grant can arrive before or after the write returns.
func TestGrantCancelledDuringWriteIsReleased(t *testing.T) {
	for _, writeTakes := range []time.Duration{replyDelay / 2, 2 * replyDelay} {
		withDefaults(t, 1, func(t *testing.T, s *clienttest.Server, _ *client.Client) {
			var delay atomic.Int64
			c := startWrapped(t, s, func(conn net.Conn) net.Conn { return lateWriter{distant(conn), &delay} })
			release(t, acquire(t, c, "ledger"), client.Released)
			delay.Store(int64(writeTakes))
			cancelWithGrantOnItsWay(t, c)
			time.Sleep(time.Second)
			require.EqualValues(t, 2, s.Status().Released)
		})
	}
}

func TestGrantThatExpiresDuringWriteIsReleased(t *testing.T) {
	withDefaults(t, 1, func(t *testing.T, s *clienttest.Server, _ *client.Client) {
		var delay atomic.Int64
		c := startWrapped(t, s, func(conn net.Conn) net.Conn { return lateWriter{distant(conn), &delay} })
		release(t, acquire(t, c, "ledger"), client.Released)
		delay.Store(int64(2 * time.Millisecond))

		began := time.Now()
		_, _, err := c.Acquire(timeout(t, time.Millisecond), "ledger", minute)
		require.ErrorIs(t, err, client.ErrIndeterminate)
		require.Equal(t, time.Millisecond, time.Since(began))
		time.Sleep(time.Second)
		require.EqualValues(t, 2, s.Status().Released)
		require.EqualValues(t, 1, c.Stats().Dials)
	})
}

// A cancelled acquire delays nobody. The client withdraws it once it has been the only request for a while.
func TestCancelledAcquireIsWithdrawn(t *testing.T) {
	withDefaults(t, 1, func(t *testing.T, s *clienttest.Server, c *client.Client) {
		holder := acquire(t, c, "ledger")
		_, _, err := c.Acquire(cancelledAfter(time.Second), "ledger", minute)
		require.ErrorIs(t, err, client.ErrIndeterminate)

		time.Sleep(time.Second)
		began := time.Now()
		release(t, acquire(t, c, "other"), client.Released)
		require.Zero(t, time.Since(began))

		time.Sleep(defaults.Grace + defaults.CancelGrace - 1)
		require.Equal(t, 1, c.Stats().Acquires)
		time.Sleep(time.Nanosecond)
		synctest.Wait()
		require.Zero(t, c.Stats().Acquires)

		release(t, holder, client.Released)
		require.EqualValues(t, 2, s.Status().Granted)
	})
}

// After a pile-up, a new acquire waits for the close; a release does not.
func TestPileUpHoldsBackAcquires(t *testing.T) {
	withDefaults(t, 1, func(t *testing.T, _ *clienttest.Server, c *client.Client) {
		acquire(t, c, "held")
		other := acquire(t, c, "ledger")
		for range pileSize {
			c.Acquire(cancelledAfter(time.Millisecond), "held", minute)
		}

		began := time.Now()
		release(t, other, client.Released)
		require.Zero(t, time.Since(began))
		_, _, err := c.Acquire(timeout(t, time.Millisecond), "ledger", minute)
		require.EqualError(t, err, notSent+"timed out: held back until node-0:1 answers a cancelled acquire")
		acquire(t, c, "ledger")
		require.InDelta(t, defaults.CancelGrace, time.Since(began), float64(defaults.Backoff.Own.Base))
		require.EqualValues(t, 2, c.Stats().Dials)
	})
}

// inWorld runs test in a synctest bubble, with a one-node world and a connected client.
func inWorld(t *testing.T, delay time.Duration, test func(t *testing.T, w *world, c *client.Client)) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(clienttest.Options{}, delay)
		defer w.Close()
		c := w.connect(0)
		defer closeAnyway(t, c)
		test(t, w, c)
	})
}

// lastFailure calls Do at the given interval until the given instant, with contexts that are cancelled after a second.
// It returns the instant at which the last call that failed began.
func lastFailure(w *world, c *client.Client, gap, until time.Duration, key func() string) time.Duration {
	var last atomic.Int64
	var callers sync.WaitGroup
	for ; w.now() < until; time.Sleep(gap) {
		callers.Go(func() {
			began := w.now()
			if _, err := c.Do(cancelledAfter(time.Second), key(), minute, nothing); err != nil {
				last.Store(int64(began))
			}
		})
	}
	callers.Wait()
	return time.Duration(last.Load())
}

// A key at 80% of its capacity is held for a while. Each cancelled acquire would then take the lock for a round trip,
// so that later callers give up too, and the queue would take minutes to clear.
func TestCancelledAcquiresFormNoConvoy(t *testing.T) {
	const delay, held = 20 * time.Millisecond, 10 * time.Second
	inWorld(t, delay, func(t *testing.T, w *world, c *client.Client) {
		batch := w.connect(1)
		defer batch.Close(background)
		go batch.Do(background, "hot", minute, sleep(held))
		require.Less(t, lastFailure(w, c, 2*delay*10/8, 3*held, func() string { return "hot" }), 2*held)
	})
}

// Callers that all hang up before their replies are overdue must not keep the client on a dead connection.
func TestCancelledAcquiresLeaveHalfOpenConnection(t *testing.T) {
	inWorld(t, time.Millisecond, func(t *testing.T, w *world, c *client.Client) {
		w.cut()
		require.Less(t, lastFailure(w, c, 100*time.Millisecond, 20*time.Second, rand.Text), 5*time.Second)
	})
}

// A crowd that shares a key is cancelled. Its queue is moving, so a close would cross a grant.
func TestCancelledCrowdLeavesNoLock(t *testing.T) {
	const crowd = 700
	inWorld(t, 3*time.Millisecond, func(t *testing.T, w *world, c *client.Client) {
		ctx := cancelledAfter(100 * time.Millisecond)
		for range crowd {
			go c.Do(ctx, "key", minute, nothing)
		}
		time.Sleep(10 * time.Second)
		require.Zero(t, w.Status().Locks)
		require.EqualValues(t, 1, c.Stats().Dials)
	})
}

// Replicas that stop together hand the lock from one cancelled acquire to the next, for longer than CancelGrace.
func TestReplicasStopWithoutLeavingTheLock(t *testing.T) {
	untilDone := func(ctx context.Context, _ *client.Grant) error { <-ctx.Done(); return nil }
	for name, call := range map[string]func(ctx context.Context, c *client.Client){
		"by cancelling": func(ctx context.Context, c *client.Client) { c.Do(ctx, "ledger", minute, untilDone) },
		"by closing": func(ctx context.Context, c *client.Client) {
			context.AfterFunc(ctx, func() { c.Close(background) })
			c.Do(context.WithoutCancel(ctx), "ledger", minute,
				func(_ context.Context, g *client.Grant) error { return untilDone(ctx, g) })
		},
	} {
		withDefaults(t, 1, func(t *testing.T, s *clienttest.Server, _ *client.Client) {
			var replicas sync.WaitGroup
			for i := range 3 {
				c, ctx := startWrapped(t, s, distant), cancelledAfter(time.Second+time.Duration(i)*time.Millisecond)
				replicas.Go(func() {
					defer c.Close(ctx)
					var callers sync.WaitGroup
					for range 20 {
						callers.Go(func() { call(ctx, c) })
					}
					callers.Wait()
				})
			}
			replicas.Wait()
			require.EqualValues(t, 60, s.Status().Released, name)
		})
	}
}
