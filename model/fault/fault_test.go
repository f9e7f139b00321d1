package fault_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/model/fault"
)

func Example() {
	fmt.Printf("%v: %s\n", fault.Reset, fault.Reset.Row().Text)
	fmt.Println(fault.Reset.In(fault.Drops), fault.Reset.In(fault.Stalls))
	// Output:
	// net.reset: the network resets the connection
	// true false
}

func TestEveryFaultHasACompleteRow(t *testing.T) {
	require.Zero(t, *fault.None.Row())
	for f := range fault.All {
		row := f.Row()
		require.Regexp(t, `^[a-z]+\.[a-z-]+$`, row.Name, "fault %d", int(f))
		require.Equal(t, f, fault.Named(row.Name))
		require.Equal(t, row.Name, f.Probe().String())
		require.NotEmpty(t, row.Text, f)
		require.Equal(t, fault.None, row.After.Row().After, "%v: nothing follows a chain of prerequisites", f)
		if row.Family == fault.None {
			require.NotEmpty(t, row.Per, f)
			continue
		}

		// A variant is injected through its family, so both must be in the same group for a group rate to apply.
		require.Less(t, row.Family, f)
		require.Equal(t, row.Family.Row().Group, row.Group, f)
		require.Empty(t, row.Per, f)
	}
}

func TestEveryGroupCanBeTurnedOn(t *testing.T) {
	for g := range fault.Groups {
		require.NotEmpty(t, g.String(), int(g))
		require.NotEmpty(t, g.PrimaryFaults(), g)
	}
}
