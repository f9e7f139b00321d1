package trace

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSimilarOwnersHaveDistinctHandles(t *testing.T) {
	handles := map[Owner]bool{}
	for length := range 40 {
		padding := strings.Repeat("~", length)
		for n := range 1000 {
			handles[OwnerOf(0, fmt.Append(nil, padding, n))] = true
			handles[OwnerOf(0, fmt.Append(nil, n, padding, "!"))] = true
		}
	}
	require.Equal(t, 80_000, len(handles))
}
