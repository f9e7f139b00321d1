package demux

import (
	"math/bits"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/client/wire"
)

// With default options, a new client's first call gets a free lock wherever the leader is, whichever two other
// nodes are silent, and whatever the rest answer (rules handshake, deadline, one-hint).
func TestFirstCallFindsLeader(t *testing.T) {
	addrs := []string{"n0:1", "n1:1", "n2:1", "n3:1", "n4:1"}
	for nodes := 1; nodes <= len(addrs); nodes++ {
		for leader := range nodes {
			refusals := []string{"moved " + addrs[leader], "moved x", "error no_leader", "error not_active"}
			for silent := range uint(1) << nodes {
				if silent>>leader&1 == 1 || bits.OnesCount(silent) > 2 {
					continue
				}
				for _, refusal := range refusals {
					h := newHarness(t, Options{Addrs: addrs[:nodes]})
					h.acquire(1, "k", 0)
					h.findLeader(leader, silent, refusal)
					h.recv(h.m.gen, "granted k, token 7, owner 1")
					require.Contains(t, h.got, "1 granted token 7 lease 9000",
						"leader %d of %d, silent %b, %s", leader, nodes, silent, refusal)
				}
			}
		}
	}
}

// The parser returns no such frame today. If it learns one, the core must not ignore it (rule fatal).
func TestFrameWithoutHandlerIsFatal(t *testing.T) {
	h := newHarness(t, Options{})
	h.connect()
	h.m.handleFrame(h.m.current(), &wire.Message{Op: wire.OpIndeterminate})
	require.Equal(t, "close 1 fatal", describe(&h.m.effects[len(h.m.effects)-1]))
}

// findLeader plays a cluster until the Machine has reached the leader or given up. The nodes in the bit set silent
// never answer the leader check, and the other followers answer it with refusal.
func (h *harness) findLeader(leader int, silent uint, refusal string) {
	for c := h.m.current(); c != nil; c = h.m.current() {
		h.challenge(c.gen)
		switch {
		case int(c.addr) == leader:
			h.recv(c.gen, "not-found leader check")
			return
		case silent>>c.addr&1 == 1:
			h.advanceTo(c.checkBy)
		default:
			h.recv(c.gen, refusal)
		}
		h.closed(c.gen)
		h.advanceTo(h.m.dialAfter)
	}
}

// Only the answer to the check makes a connection ready (rules handshake, proven).
func TestLeaderCheckReplies(t *testing.T) {
	const write = "write 1 release k, token 5"
	for frames, want := range map[string][]string{
		"not-found leader check":                         {write},
		"released leader check":                          {write},
		"notice n2:1; not-found leader check":            {write},
		"keep-alive; notice n1:1":                        {},
		"not-found leader check; not-found leader check": {"close 1 unmatched"},
		"not-found ticketing/leader-check, token 5":      {"close 1 unmatched"},
		"not-found k, token 18446744073709551615":        {"close 1 unmatched"},
		"not-found k, token 5":                           {"close 1 unmatched"},
		"challenge again":                                {"close 1 fatal"},
	} {
		h := newHarness(t, Options{})
		h.release(1, "k", 5)
		h.want("dial 1 addr 0")
		h.challenge(1)
		h.recv(1, frames)
		require.Equal(t, want, h.got, frames)
	}
}

// The digest is not sent if the first read closes the connection (rule handshake).
func TestBadFirstRead(t *testing.T) {
	for frames, reason := range map[string]string{
		"keep-alive":                         "fatal",
		"challenge":                          "fatal",
		"challenge " + filler(wire.MaxFrame): "fatal",
		"challenge nonce; not-found leader check": "unmatched",
		"challenge nonce; moved n2:1":             "moved",
	} {
		h := newHarness(t, Options{})
		h.acquire(1, "k", 0)
		h.opened(1)
		h.recv(1, frames)
		require.Equal(t, []string{"dial 1 addr 0", "close 1 " + reason}, h.got, frames)
	}
}

// After an L that names another node, the next request waits for a new check, which has a timeout (rule one-hint).
func TestLeaderCheckAfterNotice(t *testing.T) {
	h := newHarness(t, Options{Grace: 1500 * time.Millisecond, ReplyStall: 2 * time.Second})
	h.connect()
	h.recv(1, "notice n2:1")
	h.advance(time.Minute)
	h.wantIdle()

	h.acquire(1, "k", 60000)
	h.wroteAll(1)
	h.wantWrite(1, "leader check")
	h.wantIdle()
	h.recv(1, "not-found leader check")
	h.wantWrite(1, "acquire k, owner 2, wait 60 s, lease 9 s")
	h.wroteAll(1)

	h.recv(1, "notice n3:1")
	h.acquire(2, "k", 0)
	h.wroteAll(1)
	h.advance(3500*time.Millisecond - 1)
	h.wantWrite(1, "leader check")
	h.wantIdle()
	h.advance(100 * time.Millisecond)
	h.want("close 1 deadline", "1 indeterminate", "dial 2 addr 2")
}

// If the handshake and its write time out together, the reason is ReasonDial.
func TestDialTimeoutWinsTie(t *testing.T) {
	h := newHarness(t, Options{DialTimeout: time.Second, WriteStall: time.Second})
	h.acquire(1, "k", 0)
	h.opened(1)
	h.recv(1, "challenge nonce")
	h.advance(time.Second)
	h.want("dial 1 addr 0", "write 1 digest; leader check", "close 1 dial-timeout")
}

// A connection that opens after its dial has timed out stays closed (rule generations).
func TestOpenedTooLate(t *testing.T) {
	h := newHarness(t, Options{})
	h.acquire(1, "k", 0)
	h.advance(3 * time.Second)
	h.opened(1)
	h.recv(1, "challenge nonce; error no_leader")
	h.want("dial 1 addr 0", "close 1 dial-timeout", "dial 2 addr 1")
	h.wantIdle()
}
