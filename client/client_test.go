package client_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"reflect"
	"runtime"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/client"
	"ticketing/client/clienttest"
)

// minute is the default request in these tests.
var minute = client.AcquireOptions{Wait: time.Minute, Lease: time.Minute}

// start creates a client and closes it when the test ends.
func start(t testing.TB, o client.Options) *client.Client {
	c, err := client.New(o)
	require.NoError(t, err)
	t.Cleanup(func() { closeAnyway(t, c) })
	return c
}

// closeAnyway closes a client that may be left with a release which no node answers.
func closeAnyway(t testing.TB, c *client.Client) {
	if err := c.Close(context.Background()); err != nil {
		require.ErrorIs(t, err, client.ErrUnreleased)
	}
}

// inBubble runs test with a three-node server and a client in a synctest bubble, which provides a fake clock and
// detects leaked goroutines. If change is not nil, it adjusts the client's options.
func inBubble(t *testing.T, change func(o *client.Options),
	test func(t *testing.T, s *clienttest.Server, c *client.Client)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		s := clienttest.New(clienttest.Options{Nodes: 3, Secret: "secret"})
		t.Cleanup(s.Close)
		o := s.ClientOptions()
		// The tests rely on these timeouts, whatever the defaults are.
		o.Grace, o.ReplyStall, o.WriteStall = 500*time.Millisecond, 3*time.Second, 5*time.Second
		o.DialTimeout, o.ConnectTimeout, o.CloseGrace = 2*time.Second, 10*time.Second, time.Second
		o.CancelGrace = 250 * time.Millisecond
		if change != nil {
			change(&o)
		}
		test(t, s, start(t, o))
	})
}

func acquire(t testing.TB, c *client.Client, key string) *client.Grant {
	g, ok, err := c.Acquire(context.Background(), key, minute)
	require.NoError(t, err)
	require.True(t, ok)
	return g
}

func release(t testing.TB, g *client.Grant, want client.Ending) {
	t.Helper()
	ending, err := g.Release(context.Background())
	require.NoError(t, err)
	require.Equal(t, want, ending)
}

func TestAcquireAndRelease(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, _ *clienttest.Server, c *client.Client) {
		g := acquire(t, c, "key")
		require.Equal(t, "key", g.Key())
		require.Equal(t, time.Minute, g.Lease())
		other, ok, err := c.Acquire(context.Background(), "key", client.AcquireOptions{Lease: time.Second})
		require.NoError(t, err)
		require.False(t, ok, "a held key")
		require.Nil(t, other)
		release(t, g, client.Released)
		release(t, g, client.Released) // Release is idempotent

		next := acquire(t, c, "key")
		require.Greater(t, next.Token(), g.Token())
		time.Sleep(time.Minute)
		release(t, next, client.Lost)
	})
}

// Waits and leases are rounded up to whole seconds, and a wait of zero is not a try-lock (rule seconds).
func TestWholeSeconds(t *testing.T) {
	const s = time.Second
	for given, want := range map[time.Duration]time.Duration{0: s, 1: s, s: s, s + 1: 2 * s} {
		inBubble(t, nil, func(t *testing.T, _ *clienttest.Server, c *client.Client) {
			g, _, err := c.Acquire(background, "clé", client.AcquireOptions{Lease: max(time.Millisecond, given)})
			require.NoError(t, err)
			require.Equal(t, want, g.Lease())

			acquire(t, c, "ledger")
			began := time.Now()
			require.NoError(t, try(c, given))
			require.Equal(t, want, time.Since(began))
		})
	}
}

// expiring is a context that expires without having announced a deadline.
type expiring struct{ context.Context }

func (expiring) Deadline() (time.Time, bool) { return time.Time{}, false }

// A context that ends at a time which the core does not know cancels the acquire.
func TestContextEndsBeforeDeadline(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, _ *clienttest.Server, c *client.Client) {
		acquire(t, c, "key")
		cancelled, cancel := context.WithCancel(timeout(t, time.Hour))
		time.AfterFunc(time.Second, cancel)

		for _, ctx := range []context.Context{cancelled, expiring{timeout(t, 2*time.Second)}} {
			began := time.Now()
			_, _, err := c.Acquire(ctx, "key", minute)
			require.ErrorIs(t, err, client.ErrIndeterminate)
			require.Equal(t, time.Second, time.Since(began))
		}
	})
}

// A deadline that has passed counts even if the clock has not moved since New, as in a synctest bubble.
func TestDeadlinePassedAtNew(t *testing.T) {
	one := func(o *client.Options) { o.MaxAcquires = 1 }
	inBubble(t, one, func(t *testing.T, s *clienttest.Server, c *client.Client) {
		s.Network.HoldReplies(true)
		go c.Acquire(background, "key", minute)
		synctest.Wait()

		_, _, err := c.Acquire(skewed{background, time.Now()}, "other", minute)
		require.ErrorIs(t, err, client.ErrFull)
		require.ErrorIs(t, err, context.DeadlineExceeded)
	})
}

func TestMutualExclusion(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, _ *clienttest.Server, c *client.Client) {
		inside := make([]int, 4)
		var callers sync.WaitGroup
		for i := range 32 {
			callers.Go(func() {
				for n := range 50 {
					key := (i + n) % len(inside)
					g := acquire(t, c, strconv.Itoa(key))
					inside[key]++ // the race detector reports any overlap
					release(t, g, client.Released)
				}
			})
		}
		callers.Wait()
		require.Equal(t, []int{400, 400, 400, 400}, inside)
		s := c.Stats()
		require.EqualValues(t, 1600, s.Granted)
		require.EqualValues(t, 1600, s.Released)
		require.Zero(t, s.Acquires+s.Releases+s.Held+s.Orphans)
		require.EqualValues(t, 1, s.Dials)
	})
}

func TestContext(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, _ *clienttest.Server, c *client.Client) {
		g := acquire(t, c, "key")
		done, cancel := context.WithCancelCause(context.Background())
		cause := errors.New("cause")
		cancel(cause)
		_, _, err := c.Acquire(done, "other", minute)
		require.ErrorIs(t, err, client.ErrNotSent)
		require.ErrorIs(t, err, cause)

		// A deadline shortens the wait, so the reply arrives before the context expires.
		soon, stop := context.WithTimeout(context.Background(), 1700*time.Millisecond)
		defer stop()
		_, ok, err := c.Acquire(soon, "key", minute)
		require.NoError(t, err)
		require.False(t, ok)
		require.NoError(t, soon.Err())

		// Cancelling an acquire that stays queued closes its connection.
		later, cancelLater := context.WithCancel(context.Background())
		time.AfterFunc(time.Second, cancelLater)
		_, _, err = c.Acquire(later, "key", minute)
		require.ErrorIs(t, err, client.ErrIndeterminate)
		require.ErrorIs(t, err, context.Canceled)
		require.EqualValues(t, 1, c.Stats().Dials)
		time.Sleep(time.Second)
		ending, err := g.Release(done) // a done context does not prevent a release
		require.NoError(t, err)
		require.Equal(t, client.Released, ending)
		require.EqualValues(t, 2, c.Stats().Dials)
	})
}

// lateCancel is a context that is cancelled only once the reply has arrived, so that a select finds both ready.
type lateCancel struct {
	context.Context
	cancel func()
}

func (c lateCancel) Done() <-chan struct{} {
	synctest.Wait()
	c.cancel()
	return c.Context.Done()
}

func TestReplyBeatsDoneContext(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, _ *clienttest.Server, c *client.Client) {
		for range 30 {
			ctx, cancel := context.WithCancel(context.Background())
			g, ok, err := c.Acquire(lateCancel{ctx, cancel}, "key", minute)
			require.NoError(t, err)
			require.True(t, ok)
			require.Error(t, ctx.Err())
			ctx, cancel = context.WithCancel(context.Background())
			ending, err := g.Release(lateCancel{ctx, cancel})
			require.NoError(t, err)
			require.Equal(t, client.Released, ending)
		}
	})
}

func TestInvalidArguments(t *testing.T) {
	c := start(t, client.Options{Addrs: []string{"127.0.0.1:1"}, Secret: "secret"})
	for text, o := range map[string]client.AcquireOptions{
		"Wait is -1s, not 0 to 18h12m15s":          {Wait: -time.Second, Lease: time.Second},
		"Wait is 18h12m16s, not 0 to 18h12m15s":    {Wait: 65536 * time.Second, Lease: time.Second},
		"Lease is 0s, not 1ms to 18h12m15s":        {},
		"Lease is -1ns, not 1ms to 18h12m15s":      {Lease: -1},
		"Lease is 18h12m16s, not 1ms to 18h12m15s": {Lease: 65536 * time.Second},
	} {
		_, ok, err := c.Acquire(context.Background(), "key", o)
		require.EqualError(t, err, `client: acquire "key": AcquireOptions.`+text)
		require.False(t, ok)
	}
	_, _, err := c.Acquire(canceled, "key", client.AcquireOptions{Wait: longest, Lease: longest})
	require.ErrorIs(t, err, client.ErrNotSent)
	_, _, err = c.Acquire(context.Background(), "a key", minute)
	require.EqualError(t, err, `client: acquire "a key": a key is 1 to 128 bytes of UTF-8 without a space, CR or LF`)
	require.Zero(t, c.Stats().Dials)
}

func TestInvalidOptions(t *testing.T) {
	const notDialled = ", but must be host:port unless Options.Dial is set"
	a := []string{"a:1"}
	for text, o := range map[string]client.Options{
		"Addrs has 0 addresses, not 1..64":                       {},
		`Addrs[1] is "localhost"` + notDialled:                   {Addrs: []string{"a:1", "localhost"}},
		`Addrs[0] is ":7001"` + notDialled:                       {Addrs: []string{":7001"}},
		`Addrs[0] is "a:http"` + notDialled:                      {Addrs: []string{"a:http"}},
		`Addrs[0] is "a:0"` + notDialled:                         {Addrs: []string{"a:0"}},
		`Addrs[0] is "a:1a"` + notDialled:                        {Addrs: []string{"a:1a"}},
		`Addrs[0] is "a:65536"` + notDialled:                     {Addrs: []string{"a:65536"}},
		`Addrs[1] repeats "a:1"`:                                 {Addrs: []string{"a:1", "a:1"}},
		"MaxAcquires is -1, not in 1..1048576":                   {Addrs: a, MaxAcquires: -1},
		"Grace is 2h0m0s, not in 1ms..1h":                        {Addrs: a, Grace: 2 * time.Hour},
		`Addrs[0] is "", not 1 to 191 bytes of UTF-8 without LF`: {Addrs: []string{""}, Dial: clienttest.DialTCP},
		"ConnectTimeout is -1ns, not in 1ms..1h":                 {Addrs: a, ConnectTimeout: -1},

		"ReplyStallMax is 1s, not between ReplyStall (2s) and 1h": {
			Addrs: a, ReplyStall: 2 * time.Second, ReplyStallMax: time.Second,
		},
		"DialTimeoutMax is 1s, not between DialTimeout (2s) and 1h": {
			Addrs: a, DialTimeout: 2 * time.Second, DialTimeoutMax: time.Second,
		},
	} {
		_, err := client.New(o)
		require.EqualError(t, err, "client: Options."+text)
	}
	start(t, client.Options{Addrs: []string{"node"}, Secret: "secret", Dial: clienttest.DialTCP})
	start(t, client.Options{Addrs: []string{"a:65535"}, Secret: "secret"})
}

// Each number or duration in Options reaches the core's option of the same name, if there is one.
func TestOptionsReachTheCore(t *testing.T) {
	for field := range reflect.TypeFor[client.Options]().Fields() {
		usual := reflect.ValueOf(defaults).FieldByName(field.Name)
		if !usual.IsValid() || !usual.CanInt() {
			continue
		}

		want := usual.Int() + 1
		if field.Type == reflect.TypeFor[time.Duration]() {
			want += int64(time.Millisecond) // the shortest valid duration
		}
		o := client.Options{Addrs: []string{"a:1"}}
		reflect.ValueOf(&o).Elem().FieldByIndex(field.Index).SetInt(want)

		got := reflect.ValueOf(start(t, o).CoreOptions("")).FieldByName(field.Name).Int()
		require.Equal(t, want, got, "coreOptions in client/options.go must pass on %s", field.Name)
	}
}

// Each client has its own owner base and jitter seed.
func TestIdentity(t *testing.T) {
	bases, jitters := map[uint64]bool{}, map[uint64]bool{}
	for range 20 {
		o := start(t, client.Options{Addrs: []string{"a:1"}, Secret: "secret"}).CoreOptions("")
		require.EqualValues(t, 1, o.Jitter%2, "0 is no jitter")
		bases[o.OwnerBase], jitters[o.Jitter] = true, true
	}
	require.Len(t, bases, 20)
	require.Len(t, jitters, 20)
}

func TestCloseEndsAllRequests(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, _ *clienttest.Server, c *client.Client) {
		g := acquire(t, c, "key")
		var callers sync.WaitGroup
		for range 10 {
			callers.Go(func() {
				_, _, err := c.Acquire(context.Background(), "key", minute)
				require.ErrorIs(t, err, client.ErrIndeterminate)
			})
			callers.Go(func() {
				time.Sleep(time.Second)
				require.ErrorIs(t, c.Close(context.Background()), client.ErrUnreleased)
			})
		}
		callers.Wait()
		_, _, err := c.Acquire(context.Background(), "key", minute)
		require.ErrorIs(t, err, client.ErrClosed)
		require.ErrorIs(t, err, client.ErrNotSent)
		_, err = g.Release(context.Background())
		require.ErrorIs(t, err, client.ErrClosed)
		require.Zero(t, c.Stats().Connections)
	})
}

func TestFindsTheLeader(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, s *clienttest.Server, c *client.Client) {
		for i := range 7 {
			s.SetLeader(i * 2 % 3)
			began := time.Now()
			for err := io.EOF; err != nil; {
				_, _, err = c.Acquire(context.Background(), strconv.Itoa(i), minute)
			}
			require.Less(t, time.Since(began), 3*time.Second)
		}
		s.SetLeader(-1)
		_, ok, err := c.Acquire(context.Background(), "key", within(time.Second))
		require.False(t, ok)
		require.Error(t, err)
	})
}

func TestDo(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, s *clienttest.Server, c *client.Client) {
		do := func(fn func() error) (client.Ending, error) {
			return c.Do(context.Background(), "key", minute, func(context.Context, *client.Grant) error { return fn() })
		}
		ending, err := do(func() error { return io.EOF })
		require.True(t, err == io.EOF, "the error itself: %v", err)
		require.Equal(t, client.Released, ending)

		g := acquire(t, c, "key")
		ending, err = c.Do(context.Background(), "key", client.AcquireOptions{Lease: time.Second}, nothing)
		require.ErrorIs(t, err, client.ErrHeld, "fn is not called")
		require.Equal(t, client.NotEnded, ending)
		release(t, g, client.Released)

		ending, err = do(func() error { s.Close(); return io.EOF })
		require.True(t, err == io.EOF, "fn was called, so a failed release is not an error: %v", err)
		require.Equal(t, client.NotEnded, ending)
		ending, err = do(nil)
		require.ErrorIs(t, err, client.ErrNotSent)
		require.Equal(t, client.NotEnded, ending)
	})
}

// The lock must be free as soon as Do unwinds. Acquiring it again would prove nothing, since that can simply wait for
// the lease to expire.
func TestDoReleasesOnPanic(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, s *clienttest.Server, c *client.Client) {
		require.PanicsWithValue(t, "boom", func() {
			c.Do(background, "key", minute, func(context.Context, *client.Grant) error { panic("boom") })
		})
		require.Zero(t, s.Status().Locks, "locks held after a panic")
		require.EqualValues(t, 1, s.Status().Released)

		go c.Do(background, "key", minute, func(context.Context, *client.Grant) error {
			runtime.Goexit()
			return nil
		})
		synctest.Wait()
		require.Zero(t, s.Status().Locks, "locks held after Goexit")
		require.EqualValues(t, 2, s.Status().Released)
	})
}

// The first release frees the lock but its reply is lost, so the second gets N. Reporting Lost would tell the caller
// that its lease had expired, which is false (rule resent-n).
func TestGoneIsNotReportedAsLost(t *testing.T) {
	t.Run("resent by the client", func(t *testing.T) {
		inBubble(t, leaderOnly, func(t *testing.T, s *clienttest.Server, c *client.Client) {
			g := acquire(t, c, "key")
			s.Network.HoldReplies(true)
			time.AfterFunc(time.Millisecond, s.Network.Reset)
			time.AfterFunc(2*time.Millisecond, func() { s.Network.HoldReplies(false) })

			release(t, g, client.Gone)
			require.EqualValues(t, 1, s.Status().Released)
			require.EqualValues(t, 1, s.Status().NotFound)
		})
	})

	t.Run("repeated by the caller", func(t *testing.T) {
		inBubble(t, leaderOnly, func(t *testing.T, s *clienttest.Server, c *client.Client) {
			g := acquire(t, c, "key")
			s.Network.HoldReplies(true)
			_, err := g.Release(background)
			require.ErrorIs(t, err, client.ErrIndeterminate)
			synctest.Wait() // the timeout closes the connection, which discards the reply
			s.Network.HoldReplies(false)

			release(t, g, client.Gone)
			require.EqualValues(t, 1, s.Status().Released)
			require.EqualValues(t, 1, s.Status().NotFound)
		})
	})

	t.Run("repeated after the client gave up", func(t *testing.T) {
		inBubble(t, leaderOnly, func(t *testing.T, s *clienttest.Server, c *client.Client) {
			g := acquire(t, c, "key")
			s.Network.HoldReplies(true)
			releaseInVain(t, g)
			time.Sleep(time.Hour)
			require.Zero(t, c.Stats().Releases)
			s.Network.HoldReplies(false)

			release(t, g, client.Gone)
			require.EqualValues(t, 1, s.Status().Released)
		})
	})
}

// Concurrent releases agree however they interleave, even if the second starts after the reply has arrived but before
// the first caller wakes up.
func TestConcurrentReleasesAgree(t *testing.T) {
	slow := func(o *client.Options) {
		clienttest.Hooks{Pause: func() { time.Sleep(time.Millisecond) }}.Set(o)
	}
	inBubble(t, slow, func(t *testing.T, _ *clienttest.Server, c *client.Client) {
		for later := range time.Duration(20) {
			g := acquire(t, c, "key")
			var both sync.WaitGroup
			for i := range time.Duration(2) {
				both.Go(func() {
					time.Sleep(i * later * time.Millisecond / 2)
					release(t, g, client.Released)
				})
			}
			both.Wait()
		}
	})
}

func TestTrace(t *testing.T) {
	var log []string
	traced := func(o *client.Options) {
		o.Trace = func(ctx context.Context, op, key string) func(string, error) {
			if ctx.Value(&log) == nil {
				return nil
			}
			return func(outcome string, err error) {
				log = append(log, fmt.Sprint(op, " ", key, ": ", outcome, " ", err != nil))
			}
		}
	}
	inBubble(t, traced, func(t *testing.T, s *clienttest.Server, c *client.Client) {
		held := acquire(t, c, "held")
		ctx := context.WithValue(context.Background(), &log, true)
		c.Do(ctx, "held", within(0), nothing)
		c.Do(ctx, "key", within(0), func(context.Context, *client.Grant) error { return io.EOF })
		c.Do(ctx, "key", within(0), func(context.Context, *client.Grant) error { time.Sleep(time.Hour); return nil })
		s.Close()
		c.Do(ctx, "key", within(0), nothing)
		held.Release(ctx)
	})
	require.Equal(t, []string{"acquire held: held false", "acquire key: granted false", "release key: released false",
		"acquire key: granted false", "release key: lost false", "acquire key: not-sent true",
		"release held: indeterminate true"}, log)
}

// No fmt verb reveals the secret, for any value that the API exposes.
func TestSecretIsRedacted(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, s *clienttest.Server, c *client.Client) {
		o := s.ClientOptions()
		g := acquire(t, c, "key")
		for _, verb := range []string{"%v", "%+v", "%#v", "%s", "%q", "%x", "%X", "%d", "%t", "%c"} {
			for _, v := range []any{
				o, &o, struct{ O client.Options }{o}, []client.Options{o}, map[string]client.Options{"": o},
				c, struct{ c *client.Client }{c}, g, struct{ g *client.Grant }{g}, c.Stats(),
			} {
				text := fmt.Sprintf(verb, v)
				require.NotContains(t, text, o.Secret, verb)
				require.NotContains(t, text, fmt.Sprintf("%x", o.Secret), verb)
				require.NotContains(t, text, fmt.Sprintf("%X", o.Secret), verb)
			}
		}
		require.Equal(t, `grant of "key", token 1`, g.String())
		require.Equal(t, "invalid", client.Ending(4).String())
	})
}
