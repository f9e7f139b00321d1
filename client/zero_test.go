package client_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/client"
	"ticketing/client/clienttest"
)

// A caller who checks only the error gets a nil grant the first time that the lock is held.
func TestNoGrant(t *testing.T) {
	withDefaults(t, 1, func(t *testing.T, _ *clienttest.Server, c *client.Client) {
		acquire(t, c, "key")
		none, _, err := c.Acquire(background, "key", within(0))
		require.NoError(t, err)

		for _, g := range []*client.Grant{none, {}} {
			ending, err := g.Release(background)
			require.EqualError(t, err, "client: release: no grant: check the ok and err results of Acquire first")
			require.Equal(t, client.NotEnded, ending)

			require.Empty(t, g.Key())
			require.Zero(t, g.Token())
			require.Zero(t, g.Lease())
			require.Zero(t, g.Deadline())
			require.Equal(t, "no grant", g.String())
		}
	})
}

// A caller who ignores the error of New gets a nil client.
func TestNoClient(t *testing.T) {
	const want = "client: the Client is nil or zero: create one with New, and check the error"
	for _, c := range []*client.Client{nil, {}} {
		for _, call := range waysToAcquire {
			require.EqualError(t, call(background, c, minute), want)
		}
		require.EqualError(t, c.Close(background), want)
		require.Zero(t, c.Stats())
	}
}

// These mistakes are found before a lock is taken.
func TestNoFunctionAndNoTries(t *testing.T) {
	withDefaults(t, 1, func(t *testing.T, _ *clienttest.Server, c *client.Client) {
		for _, do := range waysToDo {
			_, err := do(c, background, "key", minute, nil)
			require.EqualError(t, err, "client: nil function passed to Do")
		}
		_, ok, err := client.Retry{Tries: -1}.Acquire(background, c, "key", minute)
		require.False(t, ok)
		require.EqualError(t, err, "client: Retry.Tries is -1, which is negative")
		require.Zero(t, c.Stats().Dials)
	})
}

func TestZeroError(t *testing.T) {
	require.NotPanics(t, func() { _ = new(client.Error).Error() })
	require.Empty(t, new(client.Error).Unwrap())
}
