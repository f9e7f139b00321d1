package client_test

import (
	"context"
	"errors"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ticketing/client"
	"ticketing/client/clienttest"
	"ticketing/client/wire"
)

// These tests follow bug reports about the clients of other lock services.

// passesCheck returns a node that answers every leader check, and passes the connection to fail after any other write.
func passesCheck(fail func(net.Conn)) func(net.Conn) {
	return afterDigest(func(conn net.Conn) {
		for reply := leaderCheck(wire.OpNotFound); ; {
			switch string(exchange(conn, reply)) {
			case "":
				return
			case leaderCheck(wire.OpRelease):
				reply = leaderCheck(wire.OpNotFound)
			default:
				reply = "\n"
				fail(conn)
			}
		}
	})
}

// replaceNode makes node serve all further dials to the first address of s.
func replaceNode(t *testing.T, s *clienttest.Server, node func(net.Conn)) {
	listener := s.Network.Listen(s.Addrs[0])
	t.Cleanup(func() { listener.Close() })
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			go func() { defer conn.Close(); node(conn) }()
		}
	}()
}

func disconnect(conn net.Conn) { conn.Close() }

// Rule proven.
func TestLeavesNodeThatCommitsNothing(t *testing.T) {
	refuse := func(conn net.Conn) { exchange(conn, frame("error not_active")) }
	for _, fail := range []func(net.Conn){func(net.Conn) {}, refuse, disconnect} {
		inBubble(t, nil, func(t *testing.T, s *clienttest.Server, c *client.Client) {
			s.SetLeader(1)
			replaceNode(t, s, passesCheck(fail))
			for began := time.Now(); try(c, time.Second) != nil; {
				require.Less(t, time.Since(began), 5*time.Second)
			}
			require.EqualValues(t, 2, c.Stats().Dials)
		})
	}
}

// Rule proven.
func TestBackoffGrowsUntilAReply(t *testing.T) {
	inBubble(t, leaderOnly, func(t *testing.T, s *clienttest.Server, c *client.Client) {
		replaceNode(t, s, passesCheck(disconnect))
		for began := time.Now(); time.Since(began) < 30*defaults.Backoff.Lost.Cap; {
			require.ErrorIs(t, try(c, time.Second), client.ErrIndeterminate)
		}
		require.Less(t, c.Stats().Dials, uint64(70))
	})
}

// Rule heartbeat.
func TestLongWaitNoticesFrozenNode(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, s *clienttest.Server, c *client.Client) {
		acquire(t, c, "ledger")
		o := c.CoreOptions("")
		silence := o.Heartbeat + o.Grace
		time.AfterFunc(silence*3/2, func() { s.SetStall(0, clienttest.AfterHandshake) })
		began := time.Now()
		require.ErrorIs(t, try(c, time.Hour), client.ErrIndeterminate)
		require.Equal(t, 2*silence+o.Grace+o.ReplyStall, time.Since(began), "the second heartbeat gets no answer")
	})
}

// Rule overdue.
func TestSlowReleaseSparesWaiters(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, s *clienttest.Server, c *client.Client) {
		g := acquire(t, c, "key")
		var callers sync.WaitGroup
		for range 10 {
			callers.Go(func() {
				_, err := c.Do(background, "key", minute, func(context.Context, *client.Grant) error { return nil })
				assert.NoError(t, err)
			})
		}
		synctest.Wait()
		s.Network.HoldReplies(true)
		time.AfterFunc(600*time.Millisecond, func() { s.Network.HoldReplies(false) })
		release(t, g, client.Released)
		callers.Wait()
		require.Zero(t, s.Status().Locks)
		require.EqualValues(t, 1, c.Stats().Dials)
	})
}

// Rule shut-down.
func TestCloseReleasesLateGrant(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, s *clienttest.Server, c *client.Client) {
		release(t, acquire(t, c, "key"), client.Released)
		began := time.Now()
		s.Network.HoldReplies(true)
		time.AfterFunc(150*time.Millisecond, func() { s.Network.HoldReplies(false) })
		ctx, cancel := context.WithTimeout(background, 100*time.Millisecond)
		defer cancel()
		_, _, err := c.Acquire(ctx, "key", minute)
		require.ErrorIs(t, err, client.ErrIndeterminate)

		require.NoError(t, c.Close(background))
		require.Zero(t, s.Status().Locks)
		require.Equal(t, 150*time.Millisecond, time.Since(began))
	})
}

// Rule wrong-secret.
func TestWrongSecretFailsSoon(t *testing.T) {
	change := func(o *client.Options) { o.Secret = "wrong" }
	inBubble(t, change, func(t *testing.T, _ *clienttest.Server, c *client.Client) {
		began := time.Now()
		require.ErrorIs(t, try(c, time.Hour), client.ErrAuthFailed)
		require.LessOrEqual(t, time.Since(began), backoffs(defaults.Backoff.Auth, 2))
		require.EqualValues(t, 3, c.Stats().Dials)
	})
}

// One refusal is the cause, however the other nodes fail (rule wrong-secret).
func TestWrongSecretIsNamed(t *testing.T) {
	change := func(o *client.Options) { o.Secret, o.Addrs = "wrong", []string{o.Addrs[0], "x:1", "y:1"} }
	inBubble(t, change, func(t *testing.T, s *clienttest.Server, c *client.Client) {
		time.AfterFunc(time.Millisecond, s.Close)
		e, _ := errors.AsType[*client.Error](try(c, time.Second))
		require.Equal(t, client.ErrAuthFailed, e.Reason)
		require.Equal(t, s.Addrs[0], e.Addr)
	})
}

// The leader freezes with a release in flight, and another takes over (rule shut-down).
func TestCloseLeavesSilentNode(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, s *clienttest.Server, c *client.Client) {
		g := acquire(t, c, "key")
		s.SetStall(0, clienttest.AfterHandshake)
		s.SetLeader(2)
		go g.Release(background)
		synctest.Wait()

		require.NoError(t, c.Close(background))
		require.Zero(t, s.Status().Locks)
	})
}

// Rule shut-down.
func TestCloseReportsUnreleasedGrant(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, s *clienttest.Server, c *client.Client) {
		g := acquire(t, c, "key")
		s.SetLeader(-1)
		go g.Release(background)
		synctest.Wait()

		for range 2 {
			err := c.Close(background)
			require.ErrorIs(t, err, client.ErrUnreleased)
			require.ErrorContains(t, err, "(1 in total)")
			require.ErrorContains(t, err, "says that there is no leader")
		}
	})
}
