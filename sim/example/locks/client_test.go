package locks

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/client/clienttest"
)

// withClient runs test in virtual time, with a client that is connected to three nodes.
func withClient(t *testing.T, test func(*testing.T, *clienttest.Server, *Client)) {
	synctest.Test(t, func(t *testing.T) {
		srv := clienttest.New(clienttest.Options{Nodes: 3, Secret: "secret"})
		defer srv.Close()
		c := New(srv.Addrs, "secret", srv.Network.Dial)
		defer c.Close()
		synctest.Wait()
		test(t, srv, c)
	})
}

func acquire(ctx context.Context, c *Client, key string) error {
	_, err := c.Acquire(ctx, key, time.Second, time.Minute)
	return err
}

func TestReplies(t *testing.T) {
	withClient(t, func(t *testing.T, srv *clienttest.Server, c *Client) {
		token, err := c.Acquire(t.Context(), "a", 0, time.Minute)
		require.NoError(t, err)
		require.ErrorIs(t, acquire(t.Context(), c, "a"), ErrTimedOut)
		require.NoError(t, c.Release(t.Context(), "a", token))
		require.ErrorIs(t, c.Release(t.Context(), "a", token), ErrNotFound)

		srv.SetFull(true)
		require.ErrorIs(t, acquire(t.Context(), c, "a"), ErrBusy)
	})
}

func TestInvalidArguments(t *testing.T) {
	withClient(t, func(t *testing.T, _ *clienttest.Server, c *Client) {
		require.ErrorContains(t, acquire(t.Context(), c, "a b"), "key")
		_, err := c.Acquire(t.Context(), "a", 0, 24*time.Hour)
		require.ErrorContains(t, err, "exceeds")
	})
}

// Finding a new leader costs at most one request.
func TestLeaderChange(t *testing.T) {
	withClient(t, func(t *testing.T, srv *clienttest.Server, c *Client) {
		srv.SetLeader(2)
		synctest.Wait()
		if err := acquire(t.Context(), c, "a"); err != nil {
			require.ErrorIs(t, err, ErrIndeterminate)
		}
		require.NoError(t, acquire(t.Context(), c, "b"))
	})
}

func TestFirstByteDecides(t *testing.T) {
	for sent, want := range []error{ErrNotSent, ErrIndeterminate} {
		withClient(t, func(t *testing.T, srv *clienttest.Server, c *Client) {
			srv.Network.FailWrite(sent, sent)
			require.ErrorIs(t, acquire(t.Context(), c, "a"), want)
		})
	}
}

func TestCancelAndClose(t *testing.T) {
	withClient(t, func(t *testing.T, _ *clienttest.Server, c *Client) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second/2)
		defer cancel()
		require.NoError(t, acquire(ctx, c, "a"))
		require.ErrorIs(t, acquire(ctx, c, "a"), ErrIndeterminate)
		require.ErrorIs(t, acquire(ctx, c, "b"), ErrNotSent)
		require.NoError(t, acquire(t.Context(), c, "b"))

		c.Close()
		require.ErrorIs(t, acquire(t.Context(), c, "c"), ErrNotSent)
	})
}
