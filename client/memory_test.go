package client_test

import (
	"context"
	"fmt"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/client"
	"ticketing/client/clienttest"
	"ticketing/sim/simtest/long"
)

// The memory of a client grows with neither its past calls nor its past connections. A sweep does not check that.
func TestMemoryIsFlat(t *testing.T) {
	const (
		warmUp = 500 // rounds in which the tables and the runtime's caches reach their working sizes
		rounds = 4000
		// bytesPerRound is far less than the smallest record of a call or a connection, and several times the noise.
		bytesPerRound = 16
	)
	inBubble(t, nil, func(t *testing.T, s *clienttest.Server, c *client.Client) {
		for i := range warmUp {
			useAndReconnect(t, s, c, i)
		}
		before := liveBytes()
		for i := range rounds {
			useAndReconnect(t, s, c, warmUp+i)
		}
		growth := liveBytes() - before
		t.Logf("the heap has grown by %d bytes in %d rounds", growth, rounds)
		require.Less(t, growth, int64(rounds*bytesPerRound))
	})
}

// The memory that a burst of releases needs is freed once they have expired, even if the client stays in use.
func TestMemoryReturnsAfterOutage(t *testing.T) {
	// bytesPerHolder is less than any record of a release, and leaves room for the tables' usual sizes.
	const bytesPerHolder = 24
	holders := long.N(40_000, 100_000)
	synctest.Test(t, func(t *testing.T) {
		s := clienttest.New(clienttest.Options{})
		defer s.Close()
		c, err := client.New(client.Options{Addrs: s.Addrs, Dial: s.Network.Dial, MaxHeld: 1})
		require.NoError(t, err)
		waiter := func() { c.Acquire(background, "key", client.AcquireOptions{Wait: 18 * time.Hour, Lease: lease}) }

		finish := hold(c, holders, func(client.Ending, error) {})
		s.SetStall(0, clienttest.BeforeChallenge)
		s.Network.Reset()
		synctest.Wait()
		finish()
		require.Equal(t, holders, c.Stats().Releases)

		go waiter()
		time.Sleep(12 * time.Hour)
		go waiter()
		time.Sleep(12 * time.Hour)
		require.Equal(t, 1, c.Stats().Acquires)
		require.Zero(t, c.Stats().Releases)

		// The service and the runtime keep memory too, so measure what is freed along with the client.
		with := liveBytes()
		require.NoError(t, c.Close(background))
		synctest.Wait()
		c = nil
		kept := with - liveBytes()
		t.Logf("the client has kept %d bytes", kept)
		require.Less(t, kept, int64(holders*bytesPerHolder))
	})
}

// useAndReconnect makes calls with every usual outcome on a new key, and costs the client at least two connections.
func useAndReconnect(t *testing.T, s *clienttest.Server, c *client.Client, round int) {
	key := fmt.Sprint("key-", round)
	held := acquire(t, c, key)

	_, ok, err := c.Acquire(t.Context(), key, client.AcquireOptions{Lease: time.Second})
	require.NoError(t, err)
	require.False(t, ok)

	// To cancel an acquire that waits at the server, the client closes its connection.
	ctx, cancel := context.WithCancel(t.Context())
	time.AfterFunc(time.Second, cancel)
	_, _, err = c.Acquire(ctx, key, client.AcquireOptions{Wait: time.Minute, Lease: time.Second})
	require.ErrorIs(t, err, client.ErrIndeterminate)
	_, _, err = c.Acquire(ctx, key, minute)
	require.ErrorIs(t, err, client.ErrNotSent)

	release(t, held, client.Released)
	release(t, acquire(t, c, key), client.Released)

	s.SetLeader((round + 1) % 3)
	synctest.Wait()
}

// liveBytes returns the size of all reachable objects.
func liveBytes() int64 {
	runtime.GC()
	runtime.GC() // A sync.Pool keeps its objects through one collection.
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}
