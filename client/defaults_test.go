package client_test

import (
	"context"
	"fmt"
	"math/bits"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/client"
	"ticketing/client/clienttest"
	"ticketing/client/demux"
)

// defaults holds the default options. Tests derive their bounds from it instead of repeating its values.
// The only error is that it has no address.
var defaults, _ = demux.Options{}.WithDefaults()

// backoffs returns the most time that the backoffs after n consecutive failures can take.
func backoffs(b demux.Backoff, n int) (total time.Duration) {
	for i := range n {
		total += max(min(b.Base<<i, b.Cap), defaults.DialSpacing)
	}
	return total
}

// withDefaults runs test in a synctest bubble, with a new client that has the default options.
func withDefaults(t *testing.T, nodes int, test func(t *testing.T, s *clienttest.Server, c *client.Client)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		s := clienttest.New(clienttest.Options{Nodes: nodes})
		t.Cleanup(s.Close)
		test(t, s, start(t, client.Options{Addrs: s.Addrs, Dial: s.Network.Dial}))
	})
}

// timeout returns a context that expires after d.
func timeout(t *testing.T, d time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(background, d)
	t.Cleanup(cancel)
	return ctx
}

// A job that makes one call gets a free lock, although the first address is a follower (rule handshake).
func TestDefaultsFirstAddressIsFollower(t *testing.T) {
	for leader := 1; leader < 3; leader++ {
		withDefaults(t, 3, func(t *testing.T, s *clienttest.Server, c *client.Client) {
			s.SetLeader(leader)
			ending, err := c.Do(background, "key", within(0), nothing)
			require.NoError(t, err)
			require.Equal(t, client.Released, ending)
			require.EqualValues(t, 2, c.Stats().Dials)
		})
	}
}

// The first call gets a free lock, whichever node leads and whichever minority is silent.
func TestDefaultsSilentMinority(t *testing.T) {
	for _, nodes := range []int{3, 5} {
		for silent := range uint(1 << nodes) { // a bit set of nodes
			for leader := range nodes {
				if bits.OnesCount(silent) != nodes/2 || silent>>leader&1 == 1 {
					continue
				}
				t.Run(fmt.Sprintf("silent=%0*b,leader=%d", nodes, silent, leader), func(t *testing.T) {
					testSilentNodes(t, nodes, leader, silent, clienttest.BeforeChallenge)
					testSilentNodes(t, nodes, leader, silent, clienttest.AfterChallenge)
				})
			}
		}
	}
}

func testSilentNodes(t *testing.T, nodes, leader int, silent uint, stall clienttest.Stall) {
	withDefaults(t, nodes, func(t *testing.T, s *clienttest.Server, c *client.Client) {
		s.SetLeader(leader)
		for node := range nodes {
			if silent>>node&1 == 1 {
				s.SetStall(node, stall)
			}
		}

		ending, err := c.Do(background, "key", within(0), nothing)
		require.NoError(t, err)
		require.Equal(t, client.Released, ending)
	})
}

// A caller with less than the minimum wait to spend still queues for the lock.
func TestDefaultsShortDeadlineGetsFreedLock(t *testing.T) {
	withDefaults(t, 3, func(t *testing.T, _ *clienttest.Server, c *client.Client) {
		holder := acquire(t, c, "key")
		time.AfterFunc(20*time.Millisecond, func() { holder.Release(background) })

		_, ok, err := c.Acquire(timeout(t, 400*time.Millisecond), "key", minute)
		require.NoError(t, err)
		require.True(t, ok)
	})
}

// skewed is a context whose timer disagrees with its deadline, as two real timers do.
type skewed struct {
	context.Context
	deadline time.Time
}

func (c skewed) Deadline() (time.Time, bool) { return c.deadline, true }

// skews are the differences between the timer of a context and that of the core.
var skews = []time.Duration{-time.Millisecond, 0, time.Millisecond}

// A deadline that passes disturbs no other caller, and the late grant is released (rule deadline).
func TestDefaultsShortDeadlinePasses(t *testing.T) {
	for _, skew := range skews {
		withDefaults(t, 3, func(t *testing.T, s *clienttest.Server, c *client.Client) {
			holder := acquire(t, c, "key")
			otherHolder := acquire(t, c, "other")
			var bystander sync.WaitGroup
			bystander.Go(func() { release(t, acquire(t, c, "other"), client.Released) })

			deadline := time.Now().Add(400 * time.Millisecond)
			_, _, err := c.Acquire(skewed{timeout(t, 400*time.Millisecond+skew), deadline}, "key", minute)
			require.ErrorIs(t, err, client.ErrIndeterminate)
			require.ErrorIs(t, err, context.DeadlineExceeded)
			require.Zero(t, time.Since(deadline))

			time.Sleep(100 * time.Millisecond)
			release(t, holder, client.Released)
			release(t, otherHolder, client.Released)
			bystander.Wait()

			time.Sleep(5 * time.Second)
			require.EqualValues(t, 4, s.Status().Granted)
			require.EqualValues(t, 4, s.Status().Released)
			require.EqualValues(t, 1, c.Stats().Dials)
			require.Equal(t, 1, c.Stats().Connections)
		})
	}
}

// Every pending acquire can miss its deadline, and all the late grants can arrive at once (rule lane).
func TestDefaultsBurstOfLateGrants(t *testing.T) {
	withDefaults(t, 1, func(t *testing.T, s *clienttest.Server, c *client.Client) {
		acquire(t, c, "connect")
		s.Network.HoldReplies(true)

		ctx := timeout(t, 400*time.Millisecond)
		var callers sync.WaitGroup
		for i := range defaults.MaxAcquires {
			callers.Go(func() { c.Acquire(ctx, fmt.Sprint(i), minute) })
		}
		callers.Wait()
		require.EqualValues(t, defaults.MaxAcquires, c.Stats().Indeterminate)

		s.Network.HoldReplies(false)
		time.Sleep(time.Second)
		require.EqualValues(t, defaults.MaxAcquires, s.Status().Released)
	})
}

// A stalled write does not keep a caller past its deadline (rule sent-per-frame).
func TestDefaultsNodeStopsReading(t *testing.T) {
	for _, skew := range skews {
		withDefaults(t, 1, func(t *testing.T, s *clienttest.Server, c *client.Client) {
			s.SetStall(0, clienttest.AfterHandshake)

			deadline := time.Now().Add(400 * time.Millisecond)
			_, _, err := c.Acquire(skewed{timeout(t, 400*time.Millisecond+skew), deadline}, "ledger", minute)
			require.EqualError(t, err, notSent+"timed out: node-0:1 has not read a request")
			require.Zero(t, time.Since(deadline))
		})
	}
}

// Without a reachable node, calls give up after ConnectTimeout or their own wait, whichever is longer.
func TestDefaultsConnectTimeout(t *testing.T) {
	withDefaults(t, 3, func(t *testing.T, s *clienttest.Server, c *client.Client) {
		g := acquire(t, c, "key")
		s.Close()
		synctest.Wait()

		for _, wait := range []time.Duration{0, defaults.ConnectTimeout.Round(time.Second) + time.Minute} {
			began := time.Now()
			require.ErrorIs(t, try(c, wait), client.ErrNotSent)
			require.Equal(t, max(wait, defaults.ConnectTimeout), time.Since(began))
		}

		began := time.Now()
		_, err := g.Release(background)
		require.ErrorIs(t, err, client.ErrIndeterminate)
		require.Equal(t, defaults.ConnectTimeout, time.Since(began))
	})
}
