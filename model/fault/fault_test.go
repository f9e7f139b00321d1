package fault_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/model/fault"
)

func Example() {
	fmt.Printf("%v: %s\n", fault.Reset, fault.Reset.Text())
	fmt.Println(fault.Reset.In(fault.Drops), fault.Reset.In(fault.Stalls))
	// Output:
	// net.reset: the network resets the connection
	// true false
}

// Every fault has a row, and every group a fault to count.
func TestTable(t *testing.T) {
	var counted [fault.NumGroups]bool
	for f := range fault.Fault(fault.Num) {
		require.Regexp(t, `^([a-z]+\.)?[a-z-]+$`, f.String(), "fault %d", int(f))
		require.NotEmpty(t, f.Text(), f)
		require.Equal(t, f.String(), f.Probe().String())
		for g := range counted {
			counted[g] = counted[g] || f.In(fault.Group(g))
		}
	}
	for g := range fault.Group(fault.NumGroups) {
		require.NotEmpty(t, g.About(), g)
		require.True(t, counted[g], g)
	}
}
