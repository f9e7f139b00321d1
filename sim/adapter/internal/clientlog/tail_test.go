package clientlog

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTailKeepsTheEnd(t *testing.T) {
	var b Tail
	filler := strings.Repeat("x", tailBytes-1)
	fmt.Fprint(&b, "a")
	fmt.Fprint(&b, filler)
	require.Equal(t, "a"+filler, string(b))

	n, err := fmt.Fprint(&b, "b", filler, "c")
	require.NoError(t, err)
	require.Equal(t, tailBytes+1, n)
	require.Equal(t, filler+"c", string(b))
}
