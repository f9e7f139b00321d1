package choice

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestParserKeepsABoundedNumberOfLines(t *testing.T) {
	var p Parser
	for n := 2; n < 2*parsedMax; n++ {
		require.NoError(t, p.Add(fmt.Sprint("net.split 1/", n)))
		require.Equal(t, n, p.Draws[len(p.Draws)-1].N)
	}
	require.Len(t, p.parsed, parsedMax)
}
