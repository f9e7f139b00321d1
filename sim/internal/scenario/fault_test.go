package scenario

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/model/fault"
)

// A rate of 0 turns off every network fault that the summary counts toward the group.
func TestZeroRateCoversItsGroup(t *testing.T) {
	for g := range fault.Group(fault.NumGroups) {
		var p builder
		for f := range p.Net.Faults {
			p.Net.Faults[f] = 1
		}
		setRate(&p, g, 0)
		for f := range fault.Fault(fault.NumNetwork) {
			require.False(t, f.In(g) && p.Net.Faults[f] != 0, "injections[%v] lacks %v", g, f)
		}
	}
}
