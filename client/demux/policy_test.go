package demux

// These tests pin down choices that the protocol leaves to a client. No sweep does, because a client that chose
// otherwise would still be correct.

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// grant lets a caller acquire a lock on connection 1, and discards the effects.
func (h *harness) grant(op OpID, key string, token uint64) {
	h.acquire(op, key, 0)
	h.wroteAll(1)
	h.recv(1, fmt.Sprintf("granted %s, token %d, owner %d", key, token, h.m.ownerCounter))
	h.got = nil
}

// orphan puts token 7 of lock k into the lane, and starts the dial of connection 2.
func (h *harness) orphan() {
	h.connect()
	h.recv(1, "granted k, token 7, owner 1")
	h.closed(1)
	h.advanceTo(h.m.dialAfter)
	h.got = nil
}

// A hint that was right once says nothing about the leader after that connection is lost.
func TestHintIsNotUsedAgain(t *testing.T) {
	h := newHarness(t, Options{})
	h.acquire(1, "k", 0)
	h.challenge(1)
	h.recv(1, "moved n3:1")
	h.closed(1)
	h.advanceTo(h.m.dialAfter)
	h.want("dial 1 addr 0", "close 1 moved", "dial 2 addr 2")
	h.handshake(2)
	require.Zero(t, h.m.hint)
}

// The first reply is the one that can say Released, and only a caller cares.
func TestCallerIsMatchedBeforeLane(t *testing.T) {
	h := newHarness(t, Options{})
	h.orphan()
	h.release(1, "k", 7)
	h.handshake(2)
	h.wantWrite(2, "release k, token 7; release k, token 7")
	h.wroteAll(2)
	h.recv(2, "released k, token 7; not-found k, token 7")
	h.want("1 released tries 1")
	h.wantIdle()
}

// However far apart base and cap are, a client in a long outage ends up at the cap.
func TestBackoffReachesAnyCap(t *testing.T) {
	d, capped := Backoff{Base: time.Microsecond, Cap: time.Minute}.delay(26)
	require.True(t, capped)
	require.Equal(t, Time(time.Minute), d)
}

// A request that is left out of the queue would time out although there is a connection.
func TestEveryUnsentRequestIsRequeued(t *testing.T) {
	const calls = 1000
	h := newHarness(t, Options{})
	for op := range OpID(calls) {
		h.acquire(op+1, "k", 0)
	}
	h.handshake(1)
	h.feed(Input{Kind: InputWrote, Gen: 1, Failed: true})
	require.Equal(t, calls, h.m.pending.queue.len(acquires))
}

// A grant stops taking a slot at the very instant at which its lease ends.
func TestLeaseIsOverAtItsEnd(t *testing.T) {
	for elapsed, held := range map[time.Duration]int{9*time.Second - 1: 2, 9 * time.Second: 1} {
		h := newHarness(t, Options{})
		h.connect()
		h.grant(1, "a", 10)
		h.advance(elapsed)
		h.grant(2, "b", 11)
		require.Equal(t, held, h.m.Sizes().Held, elapsed)
	}
}

// A grant that is not found could be released while its caller holds it.
func TestHeldGrantIsFoundInAnyCell(t *testing.T) {
	for token := uint64(1); token < 200; token++ {
		var h held
		h.add("k", token, Never)
		require.NotZero(t, h.find("k", token), "token %d", token)
	}
}

// An expired orphan would otherwise occupy the lane for good.
func TestExpiredOrphanEndsWithItsConnection(t *testing.T) {
	h := newHarness(t, Options{LaneTimeout: time.Second})
	h.orphan()
	h.handshake(2)
	h.wroteAll(2)
	h.advance(time.Second)
	require.Equal(t, 1, h.m.Sizes().Lane)
	h.closed(2)
	require.Zero(t, h.m.Sizes().Lane)
}

// The reason of a close selects the backoff and what is logged. A write that never ends explains the missing reply.
func TestStallWinsTieWithMissingReply(t *testing.T) {
	h := newHarness(t, Options{Grace: time.Second / 2, ReplyStall: time.Second / 2, WriteStall: time.Second})
	h.connect()
	h.release(1, "k", 7)
	h.advance(time.Second)
	h.want("write 1 release k, token 7", "close 1 "+ReasonStall.String())
}

// Any reply frees the slot of a waiter whose caller has left.
func TestKeptWaiterEndsWithItsReply(t *testing.T) {
	for _, reply := range []string{"busy k, owner 2", "timed-out k, owner 2", "granted k, token 7, owner 2"} {
		h := newHarness(t, Options{})
		h.connect()
		h.acquireWithin(1, "k", 1000, time.Millisecond)
		h.wroteAll(1)
		h.advance(time.Millisecond)
		require.Equal(t, 1, h.m.Sizes().Acquires)
		h.recv(1, reply)
		require.Zero(t, h.m.Sizes().Acquires, reply)
	}
}

// Every acquire in flight at Close can become an orphan (rule lane).
func TestLaneHasCapacityForEveryAcquire(t *testing.T) {
	const n = 6000
	h := newHarness(t, Options{MaxAcquires: n, MaxWrite: 1 << 20})
	for op := range OpID(n) {
		h.acquire(op+1, "k", 0)
	}
	h.handshake(1)
	h.wroteAll(1)
	h.feed(Input{Kind: InputClose, Op: n + 1})
	for owner := 1; owner <= n; owner++ {
		h.recv(1, fmt.Sprintf("granted k, token %d, owner %d", owner, owner))
	}
	require.Equal(t, n, h.m.Sizes().Lane)
}
