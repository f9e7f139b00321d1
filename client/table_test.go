package client

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// A table keeps its entries when it frees memory, and copies them only once for each burst.
func TestTableAfterBurst(t *testing.T) {
	const burst = 2 * burstSize
	var squares table[int, int]
	for i := range burst {
		squares.put(i, i*i)
	}
	for i := range burst {
		require.Equal(t, i*i, squares.take(i))
	}
	require.Zero(t, squares.len())
	require.Equal(t, burst/4-1, squares.peak)
}
