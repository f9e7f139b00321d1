package client_test

import (
	"context"
	"flag"
	"io"
	"log/slog"
	"math/rand/v2"
	"runtime"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ticketing/client"
	"ticketing/client/clienttest"
)

var stressRuns = flag.Int("stress-runs", 50, "number of runs of TestStress")

// TestStress uses the whole API concurrently under faults. It is meant for the race detector, since simulations have a
// single thread. The bubble also detects hangs and leaked goroutines.
//
// All random numbers come from the runtime: a shared generator would need a lock, which would hide data races.
func TestStress(t *testing.T) {
	for range *stressRuns {
		synctest.Test(t, stress)
	}
}

func stress(t *testing.T) {
	s := clienttest.New(clienttest.Options{Nodes: 3, Secret: "secret"})
	t.Cleanup(s.Close)
	s.Network.SetFaults(clienttest.Faults{
		Seed: rand.Uint64(), Split: 4, Reset: 32, ShortWrite: 32, HalfOpen: 64, WrongCount: 2, CloseDelay: upTo(100),
	})

	o := s.ClientOptions()
	o.MaxAcquires = 2 + rand.N(8)
	o.Logger = slog.New(slog.NewTextHandler(io.Discard, nil))
	clienttest.Hooks{Pause: preempt}.Set(&o)
	c := start(t, o)

	var running sync.WaitGroup
	for range 6 {
		running.Go(func() {
			for range 8 {
				useLock(t, c)
			}
		})
	}
	for range 8 {
		time.Sleep(upTo(500))
		s.SetLeader(rand.N(4) - 1)
		s.SetFull(rand.N(8) == 0)
		c.Stats()
	}
	running.Go(func() { c.Close(soonDone()) })
	closeAnyway(t, c)
	running.Wait()

	stats := c.Stats()
	require.Zero(t, stats.Acquires+stats.Releases+stats.Orphans+stats.Connections)
}

// useLock tries to acquire a lock, and releases it in one of several ways.
func useLock(t *testing.T, c *client.Client) {
	key := strconv.Itoa(rand.N(8))
	o := client.AcquireOptions{Wait: upTo(1500), Lease: time.Second}
	if rand.N(4) == 0 {
		client.Retry{}.Do(soonDone(), c, key, o, func(context.Context, *client.Grant) error { return nil })
		return
	}

	g, ok, err := c.Acquire(soonDone(), key, o)
	if !ok {
		assert.NotZero(t, clienttest.AcquireOutcome(err), "%v", err)
		return
	}
	time.Sleep(upTo(50))
	var releases sync.WaitGroup
	for range 1 + rand.N(3) {
		releases.Go(func() { g.Release(soonDone()) })
	}
	releases.Wait()
}

// soonDone returns a context that is cancelled or expires at a random time.
func soonDone() context.Context {
	ctx, cancel := context.WithTimeout(background, upTo(3000))
	time.AfterFunc(upTo(8<<rand.N(12)), cancel)
	return ctx
}

// upTo returns a random duration in whole milliseconds, so that many things happen at the same instant.
func upTo(millis int) time.Duration { return time.Duration(rand.N(millis+1)) * time.Millisecond }

func preempt() {
	switch n := rand.N(16); {
	case n == 0:
		time.Sleep(upTo(4))
	case n < 5:
		runtime.Gosched()
	}
}
