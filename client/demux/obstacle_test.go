package demux

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// wantObstacle checks that op has completed with the given obstacle.
func (h *harness) wantObstacle(op OpID, want Obstacle) {
	h.t.Helper()
	require.Contains(h.t, h.obstacles, op)
	require.Equal(h.t, want, h.obstacles[op])
}

// tickAfter lets span pass without a tick, as in a paused process, and then fires all due timers in one step.
func (h *harness) tickAfter(span time.Duration) {
	h.now += Time(span)
	h.feed(Input{Kind: InputTick})
}

// One timer ends a call, and a later one in the same step changes its connection.
func TestObstacleDescribesEndOfStep(t *testing.T) {
	for name, tc := range map[string]struct {
		then  func(h *harness)
		pause time.Duration
		want  Obstacle
	}{
		"nothing else is due": {func(*harness) {}, time.Millisecond, ObstacleNotDue},
		"a reply is overdue":  {func(h *harness) { h.release(2, "k", 7); h.wroteAll(1) }, time.Minute, ObstacleOverdue},
		"a write stalls":      {func(h *harness) { h.release(2, "k", 7) }, time.Minute, ObstacleNone},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHarness(t, Options{})
			h.connect()
			h.acquireWithin(1, "k", 0, time.Millisecond)
			h.wroteAll(1)
			tc.then(h)
			h.tickAfter(tc.pause)
			h.wantObstacle(1, tc.want)
		})
	}
}

func TestObstacleDuringPileUp(t *testing.T) {
	pileUp := func() *harness {
		h := newHarness(t, Options{MaxAcquires: 2, CancelGrace: time.Second})
		h.connect()
		h.acquire(1, "k", 0)
		h.wroteAll(1)
		h.cancel(1)
		h.acquireWithin(2, "k", 0, time.Millisecond)
		return h
	}

	h := pileUp()
	h.tickAfter(time.Millisecond)
	h.wantObstacle(1, ObstacleNotDue)
	h.wantObstacle(2, ObstaclePileUp)

	// The pause holds back no release.
	h.release(3, "k", 7)
	h.cancel(3)
	h.wantObstacle(3, ObstacleNone)

	// The pause ends, with its connection, after the deadline but in the same step.
	h = pileUp()
	h.tickAfter(time.Second)
	h.wantObstacle(2, ObstacleNone)
}

// The I/O loop knows more than the core about a write, and about the calls that wait behind it.
func TestNoObstacleDuringWrite(t *testing.T) {
	h := newHarness(t, Options{})
	h.connect()
	h.acquire(1, "a", 0)
	h.acquire(2, "b", 0)
	h.cancel(1)
	h.cancel(2)
	h.wantObstacle(1, ObstacleNone)
	h.wantObstacle(2, ObstacleNone)
}

func TestNoObstacleAfterInputOfConnection(t *testing.T) {
	h := newHarness(t, Options{})
	h.connect()
	h.acquire(1, "k", 0)
	h.shutDown(2)
	h.wroteAll(1)
	h.wantObstacle(1, ObstacleNone)
}

func TestRefusalIsObstacleOfEveryCall(t *testing.T) {
	h := newHarness(t, Options{})
	h.acquire(1, "k", 0)
	h.release(2, "k", 7)
	h.challenge(1)
	h.recv(1, "error auth_failed")
	h.closed(1)
	h.cancel(1)
	h.cancel(2)
	h.shutDown(3)
	h.tickAfter(time.Minute)
	h.closed(h.m.gen)
	for op := range OpID(3) {
		h.wantObstacle(1+op, ObstacleRefused)
	}
}

func TestCleanShutdownHasNoObstacle(t *testing.T) {
	h := newHarness(t, Options{})
	h.acquire(1, "k", 0)
	h.challenge(1)
	h.recv(1, "error auth_failed")
	h.closed(1)
	h.shutDown(2)
	h.wantObstacle(2, ObstacleNone)
}

func TestObstacleOfShutdown(t *testing.T) {
	for _, tc := range []struct {
		promised, released bool
		want               Obstacle
	}{
		{promised: true, want: ObstaclePromised},
		{want: ObstacleHeld},
		{released: true, want: ObstacleNone},
	} {
		h := newHarness(t, Options{})
		h.connect()
		h.feed(Input{Kind: InputAcquire, Op: 1, Key: "k", Lease: 60_000, Promised: tc.promised})
		h.wroteAll(1)
		h.recv(1, "granted k, token 7, owner 2")
		h.wantObstacle(1, ObstacleNone)
		if tc.released {
			h.release(2, "k", 7)
		}
		h.shutDown(3)
		h.tickAfter(30 * time.Second)
		h.closed(1)
		h.wantObstacle(3, tc.want)
	}
}
