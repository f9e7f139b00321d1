package simtest_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/sim/adapter"
	"ticketing/sim/adapter/process/drivertest"
	"ticketing/sim/simtest"
	"ticketing/sim/tool/session"
)

func TestDriver(t *testing.T) {
	drivertest.Need(t)
	const start = "echo ready wire=0.3; read new; read acquire; "

	failures, err := simtest.Failures(simtest.Options{Driver: start + "exit 3", Seeds: 2})
	require.NoError(t, err)
	require.Len(t, failures, 1)
	require.Equal(t, adapter.PropertyPanic, failures[0].Property)

	_, err = simtest.Failures(simtest.Options{Driver: start + "echo ret oops; read more", Seeds: 1})
	require.ErrorIs(t, err, session.ErrDriver)
}
