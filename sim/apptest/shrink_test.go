package apptest

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestShrinkFindsTwoFaultsAmongMany(t *testing.T) {
	s := subject{t: t, program: app(recovery).with(true)}
	var faults []fault
	for step := range 30 {
		faults = append(faults, fault{kind: leaderChange, step: 3 * step, details: uint64(step)})
	}
	for range 2 { // The first interrupts a move, and the second its recovery.
		faults = append(faults, fault{kind: crash, step: 100, only: point{beforeCall, "put in"}})
	}
	r := s.run(faults)
	require.NotEmpty(t, r.failure)
	require.Greater(t, len(r.injected), 20)

	shrunk := s.shrink(r)
	require.NotEmpty(t, shrunk.failure)
	require.Len(t, shrunk.injected, 2)

	s.program = app(recovery).with(false)
	require.Empty(t, s.run(faults).failure)
}
