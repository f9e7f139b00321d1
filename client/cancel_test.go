package client_test

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"testing"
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
	require.LessOrEqual(t, time.Since(began), replyDelay)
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

// The call returns when the write does, or when the reply shows that the request was sent, whichever is first.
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

// If the cancelled acquire stays queued, its connection is closed. A new acquire waits for that; a release does not.
func TestCancelledAcquireIsWithdrawn(t *testing.T) {
	withDefaults(t, 1, func(t *testing.T, s *clienttest.Server, c *client.Client) {
		holder, other := acquire(t, c, "ledger"), acquire(t, c, "other")
		_, _, err := c.Acquire(cancelledAfter(time.Second), "ledger", minute)
		require.ErrorIs(t, err, client.ErrIndeterminate)

		began := time.Now()
		release(t, other, client.Released)
		require.Zero(t, time.Since(began))
		_, _, err = c.Acquire(timeout(t, time.Millisecond), "other", minute)
		require.ErrorContains(t, err, "not sent: timed out: held back until node-0:1 answers a cancelled acquire")
		acquire(t, c, "other")
		require.InDelta(t, defaults.CancelGrace, time.Since(began), float64(defaults.Backoff.Own.Base))
		require.EqualValues(t, 2, c.Stats().Dials)

		release(t, holder, client.Released)
		require.EqualValues(t, 3, s.Status().Granted)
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
