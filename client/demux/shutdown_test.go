package demux

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/client/wire"
)

// Each outcome depends on whether the request was sent. Shutdown waits for the outstanding write (rule shut-down).
func TestShutDownOutcomes(t *testing.T) {
	h := newHarness(t, Options{})
	h.connect()
	h.acquire(1, "k", 100)
	h.wroteAll(1)
	h.acquire(2, "k", 100)
	h.acquire(3, "k", 100)
	h.got = nil
	h.shutDown(9)
	h.want("1 indeterminate", "3 not-sent closed", "close 1 shut-down")
	h.acquire(4, "k", 100)
	h.wantComplete(4, "not-sent closed")
	h.release(5, "k", 1)
	h.wantComplete(5, "not-sent closed")
	h.shutDown(10)
	h.recv(1, "granted k, token 1, owner 3")
	h.wantIdle()
	h.wrote(1, 3)
	h.wantComplete(2, "indeterminate")
	h.closed(1)
	h.wantComplete(9, "closed")
	h.wantIdle()
	require.Equal(t, Never, h.m.Deadline())
}

func TestShutDownWhileDialing(t *testing.T) {
	h := newHarness(t, Options{})
	h.acquire(1, "k", 100)
	h.want("dial 1 addr 0")
	h.shutDown(9)
	h.want("1 not-sent closed", "close 1 shut-down")
	h.closed(1)
	h.wantComplete(9, "closed")
	h.wantIdle()
}

func TestShutDownOfAnIdleMachine(t *testing.T) {
	h := newHarness(t, Options{})
	h.shutDown(9)
	h.wantComplete(9, "closed")
	h.shutDown(9)
	h.wantIdle()
}

// fillLane opens a connection whose first write has no room for the whole lane.
func fillLane(t *testing.T) *harness {
	h := newHarness(t, Options{MaxWrite: 1024})
	h.acquire(1, "k", 0)
	for gen := Generation(1); gen < 12; gen++ {
		h.challenge(gen)
		h.recv(gen, fmt.Sprintf("granted %s, token %d, owner 1", long(wire.MaxKey), gen))
		h.closed(gen)
		h.advanceTo(h.m.dialAfter)
	}
	h.handshake(12)
	h.got = nil
	require.Len(t, h.m.lane.entries, 11)
	require.Positive(t, h.m.lane.queued)
	return h
}

// The connection closes once the whole lane has been written.
func TestShutDownWritesLane(t *testing.T) {
	h := fillLane(t)
	gen := h.m.gen
	h.shutDown(9)
	h.wantIdle()
	h.recv(gen, "moved n2:1") // ignored
	h.wantIdle()
	h.wroteAll(gen)
	require.Len(t, h.got, 1)
	require.Contains(t, h.got[0], "write ")
	h.got = nil
	h.wroteAll(gen)
	h.want("close 12 shut-down")
	h.closed(gen)
	h.wantComplete(9, "closed")
	h.wantIdle()
	require.NotZero(t, h.m.probes.Hits(probeShutDownUnread))
}

// Shutdown waits at most CloseGrace for the write to finish.
func TestShutDownEndsWithinGrace(t *testing.T) {
	h := fillLane(t)
	h.shutDown(9)
	at := h.now
	h.advance(2 * time.Second)
	h.want("close 12 shut-down")
	h.wantIdle()
	require.Equal(t, at+2*Time(time.Second), h.now)
	require.NotZero(t, h.m.probes.Hits(probeShutDownGrace))
	require.Equal(t, Never, h.m.Deadline())
}

// WriteStall still applies during shutdown.
func TestShutDownWithStalledWrite(t *testing.T) {
	h := fillLane(t)
	h.advance(h.m.opts.WriteStall - time.Millisecond)
	h.got = nil
	h.shutDown(9)
	h.advance(time.Millisecond)
	require.Contains(t, h.got, "close 12 stall")
}

// The release of a late grant is written even if it is queued behind a write whose caller cancels during shutdown.
func TestShutDownReleasesLateGrant(t *testing.T) {
	h := newHarness(t, Options{})
	h.connect()
	h.acquireWithin(1, "k", 0, time.Millisecond)
	h.wroteAll(1)
	h.advance(time.Millisecond)
	h.acquire(2, "j", 0)
	h.recv(1, "granted k, token 7, owner 2")
	h.got = nil

	h.shutDown(9)
	h.cancel(2)
	h.wantIdle()
	h.wroteAll(1)
	h.want("2 indeterminate", "write 1 release k, token 7")
	h.wroteAll(1)
	h.want("close 1 shut-down")
}

// Even the last chance of the lane does not justify writing after half a frame.
func TestShutDownStopsAfterShortWrite(t *testing.T) {
	h := fillLane(t)
	h.shutDown(9)
	h.wrote(h.m.gen, 1)
	h.want("close 12 torn")
	h.wantIdle()
}
