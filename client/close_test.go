package client_test

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ticketing/client"
	"ticketing/client/clienttest"
)

const unreleased = "client: close: a lock was not released, so it may be held until its lease ends (1 in total): "

// closeSoon calls Close in the background, and returns when it has begun. The channel gets its result.
func closeSoon(c *client.Client) <-chan error {
	closed := make(chan error, 1)
	go func() { closed <- c.Close(background) }()
	synctest.Wait()
	return closed
}

// preemptOnce changes the options so that, once due is set, the next goroutine at a preemption point sleeps.
func preemptOnce(due *atomic.Bool) func(*client.Options) {
	return clienttest.Hooks{Pause: func() {
		if due.Swap(false) {
			time.Sleep(time.Second)
		}
	}}.Set
}

func TestFinishedCloseIgnoresContext(t *testing.T) {
	for _, isLeft := range []bool{false, true} {
		inBubble(t, nil, func(t *testing.T, s *clienttest.Server, c *client.Client) {
			if isLeft {
				g := acquire(t, c, "key")
				s.SetLeader(-1)
				go g.Release(background)
				synctest.Wait()
			}
			result := c.Close(background)
			require.Equal(t, isLeft, errors.Is(result, client.ErrUnreleased))

			for range 100 { // A select between two ready cases would fail every second time.
				require.Equal(t, result, c.Close(canceled))
			}
		})
	}
}

// waysToDo has the two methods that run a function under a lock.
var waysToDo = map[string]func(*client.Client, context.Context, string, client.AcquireOptions,
	func(context.Context, *client.Grant) error) (client.Ending, error){
	"Do": (*client.Client).Do,
	"Retry.Do": func(c *client.Client, ctx context.Context, key string, o client.AcquireOptions,
		fn func(context.Context, *client.Grant) error) (client.Ending, error) {
		return client.Retry{}.Do(ctx, c, key, o, fn)
	},
}

// Close lets the release through, and returns as soon as that is done (rule shut-down).
func TestCloseWaitsForDo(t *testing.T) {
	grace := defaults.CloseGrace
	for way, do := range waysToDo {
		for _, work := range []time.Duration{0, 10 * time.Millisecond, grace / 2, grace - time.Millisecond} {
			withDefaults(t, 3, func(t *testing.T, s *clienttest.Server, c *client.Client) {
				began := time.Now()
				var closed <-chan error
				ending, err := do(c, background, "key", minute, func(context.Context, *client.Grant) error {
					closed = closeSoon(c)
					require.ErrorIs(t, try(c, time.Second), client.ErrClosed, "acquires do not get that time")
					time.Sleep(work)
					return nil
				})

				name := fmt.Sprint(way, " of ", work)
				require.NoError(t, err, name)
				require.Equal(t, client.Released, ending, name)
				require.NoError(t, <-closed, name)
				require.Equal(t, work, time.Since(began), name)
				require.Zero(t, s.Status().Locks, name)
				require.EqualValues(t, 1, c.Stats().Dials, name)
			})
		}
	}
}

func TestCloseConnectsForDo(t *testing.T) {
	withDefaults(t, 3, func(t *testing.T, s *clienttest.Server, c *client.Client) {
		var closed <-chan error
		ending, _ := c.Do(background, "key", minute, func(context.Context, *client.Grant) error {
			closed = closeSoon(c)
			s.SetLeader(2)
			time.Sleep(defaults.CloseGrace / 2)
			return nil
		})
		require.Equal(t, client.Released, ending)
		require.NoError(t, <-closed)
	})
}

func TestCloseReportsDoThatTakesTooLong(t *testing.T) {
	for _, do := range waysToDo {
		withDefaults(t, 1, func(t *testing.T, s *clienttest.Server, c *client.Client) {
			ending, err := do(c, background, "key", minute, func(context.Context, *client.Grant) error {
				began := time.Now()
				err := c.Close(background)
				require.ErrorIs(t, err, client.ErrUnreleased)
				require.EqualError(t, err, unreleased+"a function passed to Do did not return in time")
				require.Equal(t, defaults.CloseGrace, time.Since(began))
				return nil
			})
			require.NoError(t, err)
			require.Equal(t, client.NotEnded, ending)
			require.Equal(t, 1, s.Status().Locks)
		})
	}
}

// A later deadline extends the wait only for what can be counted on to end (rule shut-down).
func TestCloseWithDeadline(t *testing.T) {
	type fixture func(t *testing.T, s *clienttest.Server, c *client.Client)
	holds := func(d time.Duration) fixture {
		return func(t *testing.T, _ *clienttest.Server, c *client.Client) {
			g := acquire(t, c, "key")
			time.AfterFunc(d, func() { g.Release(background) })
		}
	}
	does := func(d time.Duration) fixture {
		return func(_ *testing.T, _ *clienttest.Server, c *client.Client) {
			go c.Do(background, "key", minute, sleep(d))
		}
	}
	releases := func(t *testing.T, s *clienttest.Server, c *client.Client) {
		g := acquire(t, c, "key")
		s.SetLeader(-1)
		go g.Release(background)
	}
	queues := func(t *testing.T, s *clienttest.Server, c *client.Client) {
		acquire(t, start(t, s.ClientOptions()), "ledger")
		go try(c, time.Minute)
	}

	const slowDo = "a function passed to Do did not return in time"
	grace, limit, stall := defaults.CloseGrace, defaults.ConnectTimeout, defaults.CloseStall()
	for name, tc := range map[string]struct {
		fixture        fixture
		deadline, took time.Duration
		problem        string
	}{
		"grant released in time": {holds(grace - 1), time.Hour, grace - 1, ""},
		"grant kept": {holds(grace + 1), time.Hour, grace,
			"Release was not called in time for a grant from Acquire"},
		"queued acquire":       {queues, time.Hour, grace, ""},
		"Do within the limit":  {does(limit - 1), time.Hour, limit - 1, ""},
		"Do beyond the limit":  {does(limit + 1), time.Hour, limit, slowDo},
		"Do beyond a deadline": {does(limit), 3 * grace, 3*grace - stall, slowDo},
		"near deadline":        {does(limit), grace + 1, grace, slowDo},
		"release":              {releases, 3 * grace, 3*grace - stall, "node-0:1 says that there is no leader"},
	} {
		t.Run(name, func(t *testing.T) {
			withDefaults(t, 1, func(t *testing.T, s *clienttest.Server, c *client.Client) {
				tc.fixture(t, s, c)
				synctest.Wait()
				began := time.Now()
				if err := c.Close(timeout(t, tc.deadline)); tc.problem == "" {
					require.NoError(t, err)
				} else {
					require.EqualError(t, err, unreleased+tc.problem)
				}
				require.Equal(t, tc.took, time.Since(began))
				time.Sleep(limit)
			})
		})
	}
}

// Close never releases a caller's grant, and reports it only while its lease may be running.
func TestCloseLeavesGrantToItsHolder(t *testing.T) {
	for _, left := range []time.Duration{0, defaults.CloseGrace, defaults.CloseGrace + 1} {
		withDefaults(t, 1, func(t *testing.T, s *clienttest.Server, c *client.Client) {
			acquire(t, c, "key")
			time.Sleep(minute.Lease - left)
			began := time.Now()
			err := c.Close(background)
			require.Equal(t, left > defaults.CloseGrace, errors.Is(err, client.ErrUnreleased), left)
			require.Equal(t, min(left, defaults.CloseGrace), time.Since(began))
			require.Equal(t, err != nil, c.Stats().Held == 1)
			require.Zero(t, s.Status().Released)
		})
	}
}

func TestCloseReportsGrantBeyondMaxHeld(t *testing.T) {
	for _, isLeft := range []bool{false, true} {
		withDefaults(t, 1, func(t *testing.T, _ *clienttest.Server, c *client.Client) {
			oldest := acquire(t, c, "oldest")
			var others []*client.Grant
			for i := range defaults.MaxHeld {
				others = append(others, acquire(t, c, strconv.Itoa(i)))
			}
			for _, g := range others {
				release(t, g, client.Released)
			}

			if isLeft {
				require.EqualError(t, c.Close(background), unreleased+"no release of it was answered in time")
				return
			}
			release(t, oldest, client.Released)
			require.NoError(t, c.Close(background))
		})
	}
}

// Close waits only for a Do whose lock is still to be released.
func TestCloseDoesNotWaitInVain(t *testing.T) {
	withDefaults(t, 1, func(t *testing.T, _ *clienttest.Server, c *client.Client) {
		holder := acquire(t, c, "held")
		c.Do(background, "key", minute, nothing)
		c.Do(background, "held", within(0), nothing)
		release(t, holder, client.Released)
		require.Panics(t, func() {
			c.Do(background, "key", minute, func(context.Context, *client.Grant) error { panic("boom") })
		})

		ending, _ := c.Do(background, "key", minute, func(_ context.Context, g *client.Grant) error {
			release(t, g, client.Released)
			began := time.Now()
			require.NoError(t, c.Close(background))
			require.Zero(t, time.Since(began))
			return nil
		})
		require.Equal(t, client.Released, ending)
	})
}

// However often the grant of one Do is released, Close still waits for another Do.
func TestRepeatedReleaseLeavesOtherDoAlone(t *testing.T) {
	withDefaults(t, 1, func(t *testing.T, s *clienttest.Server, c *client.Client) {
		c.Do(background, "outer", minute, func(context.Context, *client.Grant) error {
			c.Do(background, "inner", minute, func(_ context.Context, g *client.Grant) error {
				s.Network.HoldReplies(true)
				time.AfterFunc(time.Second, func() { s.Network.HoldReplies(false) })
				_, err := g.Release(timeout(t, time.Millisecond))
				require.ErrorIs(t, err, client.ErrIndeterminate)
				return nil
			})
			require.ErrorIs(t, c.Close(background), client.ErrUnreleased)
			return nil
		})
	})
}

// Wherever Close falls among calls of Do, each returns, and no lock is left behind without an error that says so.
func TestCloseRacesWithDo(t *testing.T) {
	slow := func(o *client.Options) {
		clienttest.Hooks{Pause: func() { time.Sleep(time.Millisecond) }}.Set(o)
	}
	for delay := range time.Duration(60) {
		inBubble(t, slow, func(t *testing.T, s *clienttest.Server, c *client.Client) {
			var callers sync.WaitGroup
			for i := range 8 {
				callers.Go(func() {
					time.Sleep(time.Duration(i) * 3 * time.Millisecond)
					ending, err := c.Do(background, strconv.Itoa(i%4), minute, nothing)
					if err == nil {
						assert.Equal(t, client.Released, ending)
					} else {
						assert.ErrorIs(t, err, client.ErrClosed)
					}
				})
			}
			time.Sleep(delay * time.Millisecond / 2)
			require.NoError(t, c.Close(background))
			callers.Wait()
			require.Zero(t, s.Status().Locks)
		})
	}
}

// The acquire that is queued at the service keeps Close waiting.
func TestReleaseDuringClose(t *testing.T) {
	withDefaults(t, 1, func(t *testing.T, s *clienttest.Server, c *client.Client) {
		g := acquire(t, c, "ledger")
		go try(c, time.Minute)
		synctest.Wait()
		closed := closeSoon(c)

		release(t, g, client.Released)
		require.NoError(t, <-closed)
		require.Zero(t, s.Status().Locks)
	})
}

func TestCloseEndsPauseOfRetry(t *testing.T) {
	withDefaults(t, 1, func(t *testing.T, s *clienttest.Server, c *client.Client) {
		s.SetFull(true)
		time.AfterFunc(time.Millisecond, func() { c.Close(background) }) // The first pause takes at least 10 ms.

		began := time.Now()
		_, _, err := client.Retry{}.Acquire(background, c, "ledger", minute)
		requireOnly(t, client.ErrNotSent, err)
		require.ErrorIs(t, err, client.ErrClosed)
		require.Equal(t, time.Millisecond, time.Since(began))
	})
}

// A Close whose context ends must not return while a concurrent one has yet to stop the client.
func TestNoAcquireAfterConcurrentClose(t *testing.T) {
	var preempt atomic.Bool
	inBubble(t, preemptOnce(&preempt), func(t *testing.T, _ *clienttest.Server, c *client.Client) {
		preempt.Store(true)
		closeSoon(c)

		c.Close(timeout(t, time.Millisecond))
		require.ErrorIs(t, try(c, time.Second), client.ErrClosed)
	})
}

// A release of the function's own that has failed is not the end: Do tries again, and Close waits for that.
func TestCloseWaitsForDoAfterFailedRelease(t *testing.T) {
	patient := func(o *client.Options) { o.ConnectTimeout, o.CloseGrace = time.Second, time.Minute }
	for _, closeFirst := range []bool{false, true} {
		inBubble(t, patient, func(t *testing.T, s *clienttest.Server, c *client.Client) {
			var closed <-chan error
			ending, _ := c.Do(background, "key", minute, func(_ context.Context, g *client.Grant) error {
				if closeFirst {
					closed = closeSoon(c)
				}
				s.SetLeader(-1)
				_, err := g.Release(background)
				require.Error(t, err)

				s.SetLeader(0)
				time.Sleep(2 * defaults.Backoff.NoLeader.Cap) // The backoff runs out.
				if !closeFirst {
					closed = closeSoon(c)
				}
				return nil
			})
			require.Contains(t, []client.Ending{client.Released, client.Gone}, ending)
			require.NoError(t, <-closed)
			require.Zero(t, s.Status().Locks)
		})
	}
}

// A Do that has returned leaves nothing to wait for once its lease is over, even if its release was never answered.
func TestCloseForgetsDoWhoseReleaseWasGivenUp(t *testing.T) {
	withDefaults(t, 1, func(t *testing.T, s *clienttest.Server, c *client.Client) {
		ending, _ := c.Do(background, "key", minute, func(context.Context, *client.Grant) error {
			s.SetLeader(-1)
			return nil
		})
		require.Equal(t, client.NotEnded, ending)
		time.Sleep(time.Hour)
		require.NoError(t, c.Close(background))
	})
}

// One release is held up until another has freed the lock and Close has finished. It gets the same result.
func TestReleaseThatLosesRaceWithClose(t *testing.T) {
	var preempt atomic.Bool
	inBubble(t, preemptOnce(&preempt), func(t *testing.T, _ *clienttest.Server, c *client.Client) {
		g := acquire(t, c, "key")
		synctest.Wait()
		time.AfterFunc(time.Millisecond, func() {
			g.Release(background)
			c.Close(background)
		})

		preempt.Store(true)
		release(t, g, client.Released)
	})
}
