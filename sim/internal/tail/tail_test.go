package tail

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestKeepsTheEnd(t *testing.T) {
	var b Buffer
	filler := strings.Repeat("x", Size-1)
	fmt.Fprint(&b, "a")
	fmt.Fprint(&b, filler)
	require.Equal(t, "a"+filler, string(b))

	n, err := fmt.Fprint(&b, "b", filler, "c")
	require.NoError(t, err)
	require.Equal(t, Size+1, n)
	require.Equal(t, filler+"c", string(b))
}
