package client_test

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/client"
	"ticketing/client/clienttest"
)

func TestRetry(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, s *clienttest.Server, c *client.Client) {
		s.SetFull(true)
		tries := func() uint64 { return c.Stats().Busy }
		_, ok, err := client.Retry{Tries: 3}.Acquire(context.Background(), c, "key", minute)
		require.False(t, ok)
		require.ErrorIs(t, err, client.ErrBusy)
		require.EqualValues(t, 3, tries())

		_, _, err = client.Retry{Tries: 12}.Acquire(context.Background(), c, "key", minute)
		require.ErrorIs(t, err, client.ErrBusy)
		require.EqualValues(t, 3+12, tries(), "a limit above the default counts too")

		// The wait and the context also limit the retries.
		ctx, cancel := context.WithTimeout(context.Background(), 50*time.Millisecond)
		defer cancel()
		for _, wait := range []time.Duration{1, 10 * time.Millisecond, time.Hour} {
			began := time.Now()
			_, ok, err := client.Retry{}.Acquire(ctx, c, "key", within(wait))
			require.False(t, ok)
			require.ErrorIs(t, err, client.ErrBusy)
			require.Equal(t, wait == time.Hour, errors.Is(err, context.DeadlineExceeded))
			require.LessOrEqual(t, time.Since(began), min(wait, 50*time.Millisecond))
		}

		// Do retries the acquire, but never fn.
		calls := 0
		time.AfterFunc(time.Second, func() { s.SetFull(false) })
		_, err = client.Retry{}.Do(context.Background(), c, "key", minute, func(context.Context, *client.Grant) error {
			calls++
			return client.ErrBusy
		})
		require.ErrorIs(t, err, client.ErrBusy)
		require.Equal(t, 1, calls)
	})
}

// A zero wait means one second, as it does for a single acquire.
func TestRetryWithZeroWait(t *testing.T) {
	withDefaults(t, 1, func(t *testing.T, s *clienttest.Server, c *client.Client) {
		s.SetFull(true)
		began := time.Now()
		_, _, err := client.Retry{}.Acquire(background, c, "key", within(0))
		require.ErrorIs(t, err, client.ErrBusy)
		require.Equal(t, time.Second, time.Since(began))
	})
}

// A quietContext ends without closing a channel, so a select on it always takes its other case.
type quietContext struct{ context.Context }

func (quietContext) Done() <-chan struct{} { return nil }

// If both the pause and the context have ended, the caller gets the error of the last attempt, and not that of a new
// one, which could only be ErrNotSent.
func TestRetryWhenPauseAndContextHaveEnded(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, s *clienttest.Server, c *client.Client) {
		s.SetFull(true)
		ctx, cancel := context.WithCancel(context.Background())
		time.AfterFunc(5*time.Millisecond, cancel) // during the first pause, which takes at least 10 ms

		_, _, err := client.Retry{}.Acquire(quietContext{ctx}, c, "key", minute)
		require.ErrorIs(t, err, client.ErrBusy)
		require.ErrorIs(t, err, context.Canceled)
	})
}

func TestRetryWhenTheClientIsFull(t *testing.T) {
	one := func(o *client.Options) { o.MaxAcquires = 1 }
	inBubble(t, one, func(t *testing.T, _ *clienttest.Server, c *client.Client) {
		acquire(t, c, "key")
		var waiting sync.WaitGroup
		waiting.Go(func() {
			_, ok, err := c.Acquire(context.Background(), "key", within(time.Second))
			require.NoError(t, err)
			require.False(t, ok)
		})
		synctest.Wait()
		_, _, err := c.Acquire(context.Background(), "other", minute)
		require.ErrorIs(t, err, client.ErrFull)
		_, ok, err := client.Retry{}.Acquire(context.Background(), c, "other", minute)
		require.NoError(t, err)
		require.True(t, ok)
		waiting.Wait()
	})
}

// A later attempt queues for the rest of the wait, rounded up to whole seconds.
func TestRetrySharesTheWait(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, s *clienttest.Server, c *client.Client) {
		acquire(t, c, "key")
		s.SetFull(true)
		time.AfterFunc(time.Second, func() { s.SetFull(false) })

		began := time.Now()
		_, ok, err := client.Retry{}.Acquire(background, c, "key", within(5*time.Second))
		require.NoError(t, err)
		require.False(t, ok)
		require.GreaterOrEqual(t, time.Since(began), 5*time.Second)
		require.Less(t, time.Since(began), 6*time.Second)
	})
}

// The first pause lasts at least 10ms, so it uses up this wait, and the attempt after it is the last.
func TestRetryEndsWithTheWait(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, s *clienttest.Server, c *client.Client) {
		s.SetFull(true)
		_, _, err := client.Retry{}.Acquire(background, c, "key", within(10*time.Millisecond))
		require.ErrorIs(t, err, client.ErrBusy)
		require.EqualValues(t, 2, c.Stats().Busy)
	})
}

// The backoff doubles from 20ms up to 1s, with ±50% jitter.
func TestRetryBackoff(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, s *clienttest.Server, c *client.Client) {
		s.SetFull(true)
		for tries, mean := range map[int]time.Duration{2: 20 * time.Millisecond, 0: 4260 * time.Millisecond} {
			const times = 400
			var sum, shortest, longest time.Duration
			for range times {
				began := time.Now()
				_, _, err := client.Retry{Tries: tries}.Acquire(context.Background(), c, "key", minute)
				require.ErrorIs(t, err, client.ErrBusy)
				took := time.Since(began)
				if sum == 0 {
					shortest = took
				}
				sum = sum + took
				shortest = min(shortest, took)
				longest = max(longest, took)
			}
			require.InEpsilon(t, mean, sum/times, 0.1)
			require.GreaterOrEqual(t, shortest, mean/2)
			require.Less(t, longest, mean*3/2)
			require.Greater(t, longest-shortest, mean/4)
		}
	})
}

// The first acquire may still be granted (rule no-resend).
func TestRetryStopsAtIndeterminate(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, s *clienttest.Server, c *client.Client) {
		acquire(t, c, "key")
		time.AfterFunc(time.Second, s.Network.Reset)

		_, _, err := client.Retry{}.Acquire(background, c, "key", minute)
		require.ErrorIs(t, err, client.ErrIndeterminate)
		require.EqualValues(t, 1, c.Stats().Dials)
	})
}
