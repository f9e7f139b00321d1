package demux

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// One of two calls that share a release is cancelled, at each stage of the release (rule one-release).
func TestJoinedCancel(t *testing.T) {
	start := func() *harness {
		h := newHarness(t, Options{})
		h.connect()
		return h
	}
	h := start()
	h.acquire(9, "k", 0) // keeps the write busy, so that the R is queued
	h.got = nil
	h.release(1, "k", 5)
	h.release(2, "k", 5)
	h.cancel(1)
	h.wantComplete(1, "not-sent cancelled")
	h.wroteAll(1)
	h.wantWrite(1, "release k, token 5")
	h.release(3, "k", 5)
	h.cancel(2)
	h.wantIdle() // deferred until the write finishes
	h.wroteAll(1)
	h.wantComplete(2, "indeterminate tries 1")
	h.release(4, "k", 5)
	h.cancel(3)
	h.wantComplete(3, "indeterminate tries 1")
	h.cancel(4)
	h.wantComplete(4, "indeterminate tries 1")
	h.want("close 1 cancel", "9 indeterminate")
	h.wantIdle()
}

// A reply settles a joined call whose cancel waits for the write (rule grant-wins).
func TestReplyBeatsDeferredCancel(t *testing.T) {
	h := newHarness(t, Options{})
	h.connect()
	h.release(1, "k", 5)
	h.release(2, "k", 5)
	h.got = nil
	h.cancel(1)
	h.recv(1, "released k, token 5")
	h.want("1 released tries 1", "2 released tries 1")
	h.wroteAll(1)
	h.wantIdle()
}

// A release is tried three times, and not on a fourth connection (rule release-again).
func TestReleaseRetryLimit(t *testing.T) {
	h := newHarness(t, Options{})
	h.connect()
	h.release(1, "k", 5)
	h.wantWrite(1, "release k, token 5")
	h.wroteAll(1)
	h.closed(1)
	for gen := Generation(2); gen <= 3; gen++ {
		h.advanceTo(max(h.now, h.m.dialAfter))
		h.got = nil
		h.handshake(gen)
		h.wroteAll(gen)
		h.closed(gen)
	}
	h.want("write 3 release k, token 5", "1 indeterminate tries 3")
	h.wantIdle()
}

// A reply counts as a try, and NotFound on the second try is marked Resent (rule resent-n).
func TestNotFoundIsMarkedResent(t *testing.T) {
	h := newHarness(t, Options{})
	h.connect()
	h.release(1, "k", 5)
	h.wroteAll(1)
	h.closed(1)
	h.got = nil
	h.advanceTo(max(h.now, h.m.dialAfter))
	h.handshake(2)
	h.want("dial 2 addr 1", "write 2 release k, token 5")
	h.recv(2, "not-found k, token 5")
	h.wantComplete(1, "not-found resent tries 2")
	h.wantIdle()
}

// Two keys with one token are two releases; each reply finds its own (rule match).
func TestOneTokenTwoKeys(t *testing.T) {
	h := newHarness(t, Options{})
	h.connect()
	h.release(1, "k", 5)
	h.wroteAll(1)
	h.release(2, "j", 5)
	h.wroteAll(1)
	h.got = nil
	h.recv(1, "released j, token 5; not-found k, token 5")
	h.want("2 released tries 1", "1 not-found tries 1")
	h.wantIdle()
}

// A shutdown remembers a bounded number of the grants whose release has failed, and counts all (rule shut-down).
func TestGivenUpGrantsAreBounded(t *testing.T) {
	const refused = givenUpMax + 1
	h := newHarness(t, Options{MaxReleases: 1})
	h.connect()
	h.release(1, "k", 5) // This one keeps the shutdown draining, and leaves no room for the others.
	h.wroteAll(1)
	h.shutDown(2)
	for i := range refused {
		h.release(OpID(3+i), "other", uint64(6+i))
	}
	require.Equal(t, givenUpMax, h.m.givenUp.len())

	h.recv(1, "released k, token 5")
	effects := h.m.Step(h.now, &Input{Kind: InputClosed, Gen: 1})
	require.Equal(t, []Effect{{Kind: EffectComplete, Op: 2, Outcome: Closed, Unreleased: refused}}, effects)
}
