package cluster

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/sim/internal/reference"
)

// TestOddLines checks that the reference parser accepts exactly the last 19 lines.
func TestOddLines(t *testing.T) {
	ops := map[reference.Op]int{}
	for i, line := range oddLines {
		var f reference.Frame
		ok := f.ReadReply([]byte(line + "\nA a b 1 1\n"))
		require.Equal(t, i >= len(oddLines)-19, ok, "%q", line)
		require.NotContains(t, line, "\n")
		if ok {
			ops[f.Op]++
		}
	}
	require.Equal(t, map[reference.Op]int{
		reference.OpGranted:  4,
		reference.OpTimedOut: 2,
		reference.OpBusy:     1,
		reference.OpReleased: 1,
		reference.OpNotFound: 1,
		reference.OpMoved:    2,
		reference.OpNotice:   3,
		reference.OpError:    5,
	}, ops)
}
