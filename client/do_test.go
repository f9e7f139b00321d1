package client_test

import (
	"context"
	"errors"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/client"
	"ticketing/client/clienttest"
)

const lease = 10 * time.Second

var leased = client.AcquireOptions{Wait: time.Minute, Lease: lease}

// A job is what a function does under a lock of ten seconds.
type job func(s *clienttest.Server, g *client.Grant)

func work(d time.Duration) job { return func(*clienttest.Server, *client.Grant) { time.Sleep(d) } }

func cutOff(s *clienttest.Server, _ *client.Grant)       { s.Network.HoldReplies(true) }
func releaseEarly(_ *clienttest.Server, g *client.Grant) { g.Release(background) }

// delayRelease makes the next request arrive after the lease has expired.
func delayRelease(s *clienttest.Server, _ *client.Grant) {
	s.SetStall(0, clienttest.BeforeChallenge)
	s.Network.Reset()
	synctest.Wait()
	time.AfterFunc(2*time.Second, func() { s.SetStall(0, 0) })
}

// loseReply drops the reply to the next request, along with its connection.
func loseReply(s *clienttest.Server, _ *client.Grant) {
	s.Network.HoldReplies(true)
	time.AfterFunc(time.Millisecond, func() {
		s.Network.Reset()
		s.Network.HoldReplies(false)
	})
}

// steal frees the lock behind its holder's back, as a faulty service might.
func steal(_ *clienttest.Server, g *client.Grant) { g.Twin().Release(background) }

func TestDoReportsLostLock(t *testing.T) {
	const drift = lease / 1000
	for name, tc := range map[string]struct {
		queued time.Duration // how long the acquire waits for the lock
		jobs   []job
		ending client.Ending
		lost   bool
	}{
		"quick":                        {0, []job{work(time.Second)}, client.Released, false},
		"slow":                         {0, []job{work(2 * lease)}, client.Lost, true},
		"slow and cut off":             {0, []job{cutOff, work(2 * lease)}, client.NotEnded, true},
		"slow, with a resent release":  {0, []job{work(2 * lease), loseReply}, client.Gone, true},
		"quick, with a resent release": {0, []job{loseReply}, client.Gone, false},
		"quick, with a late release":   {0, []job{work(lease - time.Second), delayRelease}, client.Lost, false},
		"just in time and cut off":     {0, []job{cutOff, work(lease - drift - 1)}, client.NotEnded, false},
		"within the drift and cut off": {0, []job{cutOff, work(lease - drift)}, client.NotEnded, true},
		"within the drift":             {0, []job{work(lease - drift)}, client.Released, false},
		"quick, but ended early":       {0, []job{steal}, client.Lost, true},
		"released in time":             {0, []job{releaseEarly, work(2 * lease)}, client.Released, false},
		"released in time and cut off": {0, []job{cutOff, releaseEarly, work(2 * lease)}, client.NotEnded, false},
		"released too late":            {0, []job{work(2 * lease), releaseEarly}, client.Lost, true},
		"queued":                       {2 * lease, nil, client.Released, false},
		"queued and cut off":           {2 * lease, []job{cutOff}, client.NotEnded, true},
	} {
		for way, do := range waysToDo {
			for _, own := range []error{nil, io.EOF} {
				withDefaults(t, 1, func(t *testing.T, s *clienttest.Server, c *client.Client) {
					holder := acquire(t, c, "job")
					time.AfterFunc(tc.queued, func() { holder.Release(background) })

					calls := 0
					ending, err := do(c, background, "job", leased, func(_ context.Context, g *client.Grant) error {
						calls++
						for _, job := range tc.jobs {
							job(s, g)
						}
						return own
					})
					require.Equal(t, 1, calls, "%s, %s", way, name)
					require.Equal(t, tc.ending, ending, "%s, %s", way, name)
					require.Equal(t, tc.lost, errors.Is(err, client.ErrLeaseExpired), "%s, %s", way, name)
					require.True(t, err == own || tc.lost && (own == nil || errors.Is(err, own)), "%s, %s", way, name)
				})
			}
		}
	}
}

// The test runs outside a synctest bubble, whose clock has no monotonic readings.
func TestDoConsultsBothClocks(t *testing.T) {
	s := clienttest.New(clienttest.Options{})
	defer s.Close()
	o := s.ClientOptions()
	o.CloseGrace = time.Millisecond

	for key, pass := range map[string]func(*client.Grant, time.Duration){
		"suspended": (*client.Grant).Suspend, "rewound": (*client.Grant).RewindWallClock,
	} {
		c := start(t, o)
		_, err := c.Do(background, key, minute, func(_ context.Context, g *client.Grant) error {
			pass(g, time.Minute)
			c.Close(background) // The release then fails, and cannot show that the lock was held.
			return nil
		})
		require.EqualError(t, err, `client: do "`+key+`": the lease may have expired while the function ran`)
	}
}

func TestRetryCountsLeaseFromLastAttempt(t *testing.T) {
	oneAtATime := func(o *client.Options) { o.MaxAcquires = 1 }
	inBubble(t, oneAtATime, func(t *testing.T, s *clienttest.Server, c *client.Client) {
		acquire(t, c, "ledger")
		go try(c, 2*lease) // keeps the client full
		synctest.Wait()
		ending, err := client.Retry{Tries: 100}.Do(background, c, "job", leased,
			func(context.Context, *client.Grant) error { s.Close(); return nil })
		require.NoError(t, err)
		require.Equal(t, client.NotEnded, ending)
	})
}

func TestFunctionsContextEndsWithLease(t *testing.T) {
	withDefaults(t, 1, func(t *testing.T, _ *clienttest.Server, c *client.Client) {
		holder, granted := acquire(t, c, "job"), time.Now().Add(time.Second)
		time.AfterFunc(time.Second, func() { holder.Release(background) })

		_, err := c.Do(background, "job", leased, func(ctx context.Context, _ *client.Grant) error {
			deadline, _ := ctx.Deadline()
			require.Equal(t, lease, deadline.Sub(granted))
			child, cancel := context.WithCancel(ctx)
			defer cancel()
			<-child.Done()
			require.Equal(t, lease, time.Since(granted))
			require.Equal(t, client.ErrLeaseExpired, context.Cause(child))
			time.Sleep(time.Second)
			return ctx.Err()
		})
		require.EqualError(t, err,
			`client: do "job": the lease may have expired while the function ran: context deadline exceeded`)
	})
}

// The context keeps the cause of whatever ended it first.
func TestFunctionsContextAfterDo(t *testing.T) {
	for _, tc := range []struct {
		work, timeout time.Duration
		cause         error
	}{
		{0, time.Hour, context.Canceled},
		{3 * lease, 2 * lease, client.ErrLeaseExpired},
		{3 * lease, lease / 2, io.EOF},
	} {
		withDefaults(t, 1, func(t *testing.T, _ *clienttest.Server, c *client.Client) {
			parent, cancel := context.WithTimeoutCause(background, tc.timeout, io.EOF)
			defer cancel()
			var kept context.Context
			c.Do(parent, "job", leased, func(ctx context.Context, _ *client.Grant) error {
				kept = ctx
				time.Sleep(tc.work)
				return nil
			})
			require.Equal(t, tc.cause, context.Cause(kept), "%v of work, and a timeout of %v", tc.work, tc.timeout)
		})
	}
}

// The function's goroutines are told to stop while the lock is still held.
func TestFunctionsContextEndsBeforeRelease(t *testing.T) {
	withDefaults(t, 1, func(t *testing.T, s *clienttest.Server, _ *client.Client) {
		began, ended := time.Now(), make(chan time.Time, 1)
		startWrapped(t, s, distant).Do(background, "job", leased, func(ctx context.Context, _ *client.Grant) error {
			began = time.Now()
			context.AfterFunc(ctx, func() { ended <- time.Now() })
			return nil
		})
		require.Positive(t, time.Since(began))
		require.Zero(t, (<-ended).Sub(began))
	})
}
