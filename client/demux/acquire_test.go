package demux

import (
	"cmp"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/client/wire"
)

// The wait in a frame is the remaining wait in whole seconds, capped by the caller's deadline and never 0 (rules
// seconds, deadline).
func TestWireWait(t *testing.T) {
	const ms = time.Millisecond
	for _, c := range []struct {
		wait            uint32
		delay, deadline time.Duration
		want            int
	}{
		{wait: 0, want: 1},
		{wait: 1000, want: 1},
		{wait: 1001, want: 2},
		{wait: maxMillis, want: wire.MaxSeconds},
		{wait: 2001, delay: time.Second - 1, want: 3},
		{wait: 2001, delay: time.Second, want: 2},
		{wait: 1000, delay: 1500 * ms, want: 1},
		{wait: 9000, deadline: 3337 * ms, want: 3},
		{wait: 9000, deadline: 3337 * ms, delay: ms, want: 2},
		{wait: maxMillis, deadline: 3337 * ms, want: 3},
		{wait: maxMillis, deadline: 1002*time.Second + 500*ms, want: 1000},
		{wait: maxMillis, deadline: 1002*time.Second + 499*ms, want: 999},
		{wait: 9000, deadline: 400 * ms, want: 1},
	} {
		h := newHarness(t, Options{Grace: 1500 * ms})
		h.acquireWithin(1, "k", c.wait, cmp.Or(c.deadline, 24*time.Hour))
		h.advance(c.delay)
		h.handshake(1)
		want := fmt.Sprintf("write 1 acquire k, owner 1, wait %d s, lease 9 s", c.want)
		require.Equal(t, []string{"dial 1 addr 0", want}, h.got, "%+v", c)
	}
}

func TestLeaseIsRoundedUp(t *testing.T) {
	for lease, want := range map[uint32]int{1: 1, 1000: 1, 1001: 2, maxMillis: wire.MaxSeconds} {
		h := newHarness(t, Options{})
		h.connect()
		h.feed(Input{Kind: InputAcquire, Op: 1, Key: "k", Lease: lease})
		h.wantWrite(1, fmt.Sprintf("acquire k, owner 2, wait 1 s, lease %d s", want))
		h.recv(1, "granted k, token 7, owner 2")
		h.wantComplete(1, fmt.Sprintf("granted token 7 lease %d", want*1000))
	}
}

// A caller with a short deadline queues for the lock, and costs other callers nothing when it leaves (rule deadline).
func TestShortDeadline(t *testing.T) {
	start := func(t *testing.T) *harness {
		h := newHarness(t, Options{Grace: 1500 * time.Millisecond})
		h.connect()
		h.acquire(9, "other", 60000)
		h.wroteAll(1)
		h.got = nil
		h.acquireWithin(1, "k", 5000, 400*time.Millisecond)
		h.wantWrite(1, "acquire k, owner 3, wait 1 s, lease 9 s")
		return h
	}
	leave := func(t *testing.T) *harness {
		h := start(t)
		h.wroteAll(1)
		h.advance(400 * time.Millisecond)
		h.wantComplete(1, "indeterminate")
		h.wantIdle()
		require.Zero(t, h.m.AcquireOf(3))
		return h
	}

	t.Run("granted in time", func(t *testing.T) {
		h := start(t)
		h.wroteAll(1)
		h.advance(20 * time.Millisecond)
		h.recv(1, "granted k, token 7, owner 3")
		h.wantComplete(1, "granted token 7 lease 9000")
	})
	t.Run("granted late", func(t *testing.T) {
		h := leave(t)
		h.recv(1, "granted k, token 7, owner 3")
		h.wantWrite(1, "release k, token 7")
		h.wantIdle()
	})
	t.Run("granted a token in use", func(t *testing.T) {
		h := leave(t)
		h.m.hold("k", 7, 9)
		h.recv(1, "granted k, token 7, owner 3")
		h.wantIdle()
	})
	t.Run("timed out", func(t *testing.T) {
		h := leave(t)
		h.recv(1, "timed-out k, owner 3")
		h.advance(10 * time.Second)
		h.wantIdle()
	})
	t.Run("reply overdue", func(t *testing.T) {
		h := leave(t)
		h.advance(2101*time.Millisecond - 1)
		h.wantIdle()
		h.advance(1)
		h.want("write 1 leader check")
		h.wantIdle()
	})
	t.Run("cancelled at the deadline", func(t *testing.T) {
		h := start(t)
		h.wroteAll(1)
		h.now += 400 * millisecond
		h.cancel(1)
		h.wantComplete(1, "indeterminate")
		h.wantIdle()
	})
	t.Run("write stalled", func(t *testing.T) {
		h := start(t)
		h.advance(400 * time.Millisecond)
		h.want("close 1 deadline", "9 indeterminate")
		h.wrote(1, 0)
		h.wantComplete(1, "not-sent deadline")
	})
}

// A request waits for a connection for its wait or ConnectTimeout, whichever is longer (rule deadline).
func TestConnectTimeout(t *testing.T) {
	h := newHarness(t, Options{DialTimeout: time.Hour})
	h.acquire(1, "k", 0)
	h.acquire(2, "k", 10001)
	h.release(3, "k", 4)
	h.advance(10*time.Second - 1)
	h.want("dial 1 addr 0")
	h.wantIdle()

	h.advance(1)
	h.want("3 indeterminate deadline", "1 not-sent deadline")
	h.wantIdle()
	require.Equal(t, h.now+second, h.m.Deadline())
}

// The range of issued owners may wrap around, and may contain 0 (rules owners, held-grant).
func TestOwnerRange(t *testing.T) {
	for owner, op := range map[uint64]OpID{1<<64 - 2: 0, 1<<64 - 1: 1, 0: 2, 1: 3, 2: 0} {
		h := newHarness(t, Options{OwnerBase: 1<<64 - 12, First: 10})
		for i := range OpID(3) {
			h.acquire(i+1, "k", 0)
		}
		require.Equal(t, op, h.m.AcquireOf(owner))

		h.handshake(11)
		h.recv(11, fmt.Sprintf("granted other, token 7, owner %d", owner))
		require.Equal(t, op != 0, h.m.Sizes().Lane == 1, "owner %d", owner)
	}
}
