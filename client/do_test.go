package client_test

import (
	"context"
	"errors"
	"fmt"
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

// sleep returns a function for Do that ignores its context.
func sleep(d time.Duration) func(context.Context, *client.Grant) error {
	return func(context.Context, *client.Grant) error { time.Sleep(d); return nil }
}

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
		"within the drift":             {0, []job{work(lease - drift)}, client.Released, true},
		"just in time":                 {0, []job{work(lease - drift - 1)}, client.Released, false},
		"queued and just in time":      {lease, []job{work(lease*9/10 - drift - 1)}, client.Released, false},
		"queued and told to stop":      {lease, []job{work(lease*9/10 - drift)}, client.Released, true},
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

// The deadline allows for drift, and for the time that the acquire took, up to Grace and a tenth of the lease.
func TestFunctionsContextEndsBeforeLease(t *testing.T) {
	for _, tc := range []struct{ lease, queued, early time.Duration }{
		{lease, 0, 0},
		{lease, lease/10 - 1, lease/10 - 1},
		{lease, lease/10 + 1, lease / 10},
		{time.Hour, defaults.Grace - 1, defaults.Grace - 1},
		{time.Hour, defaults.Grace + 1, defaults.Grace},
	} {
		withDefaults(t, 1, func(t *testing.T, _ *clienttest.Server, c *client.Client) {
			holder, granted := acquire(t, c, "job"), time.Now().Add(tc.queued)
			time.AfterFunc(tc.queued, func() { holder.Release(background) })

			o := client.AcquireOptions{Wait: time.Minute, Lease: tc.lease}
			ending, err := c.Do(background, "job", o, func(ctx context.Context, g *client.Grant) error {
				child, cancel := context.WithCancel(ctx)
				defer cancel()
				<-child.Done()
				require.Equal(t, tc.lease-tc.lease/1000-tc.early, time.Since(granted), "%+v", tc)
				require.Equal(t, client.ErrLeaseExpired, context.Cause(child))
				require.Zero(t, time.Until(g.Deadline()))
				return ctx.Err()
			})
			require.Equal(t, client.Released, ending)
			require.ErrorIs(t, err, context.DeadlineExceeded)
		})
	}
}

// Do says that the lease may have expired only if it may have, even if the function passes on its context's cause.
func TestDoSaysWhatHappenedToLease(t *testing.T) {
	const overran = `client: do "job": the function ran past its deadline, although the lock was still held`
	const expired = `client: do "job": the lease may have expired while the function ran`
	for _, tc := range []struct {
		result func(ctx context.Context) error
		suffix string
	}{
		{func(context.Context) error { return nil }, ""},
		{context.Cause, ""},
		{context.Context.Err, ": context deadline exceeded"},
		{
			func(ctx context.Context) error { return fmt.Errorf("write: %w", context.Cause(ctx)) },
			": write: too little of the lease was left",
		},
	} {
		for late, want := range map[time.Duration]string{0: overran, lease: expired} {
			withDefaults(t, 1, func(t *testing.T, _ *clienttest.Server, c *client.Client) {
				_, err := c.Do(background, "job", leased, func(ctx context.Context, _ *client.Grant) error {
					<-ctx.Done()
					time.Sleep(late)
					return tc.result(ctx)
				})
				require.EqualError(t, err, want+tc.suffix)
				require.ErrorIs(t, err, client.ErrLeaseExpired)
			})
		}
	}
}

// Only the time at which the function returns counts, even if its caller's context ended its own context long before.
func TestDoReportsOverrunAfterCallersContextEnded(t *testing.T) {
	const stopAt = lease - lease/1000
	for _, d := range []time.Duration{stopAt - 1, stopAt} {
		withDefaults(t, 1, func(t *testing.T, _ *clienttest.Server, c *client.Client) {
			ending, err := c.Do(timeout(t, time.Second), "job", leased, sleep(d))
			require.Equal(t, client.Released, ending)
			require.Equal(t, d == stopAt, errors.Is(err, client.ErrLeaseExpired))
		})
	}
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
