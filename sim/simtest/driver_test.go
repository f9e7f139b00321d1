//go:build linux && (amd64 || arm64)

package simtest_test

import (
	"os/exec"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/sim/adapter"
	"ticketing/sim/simtest"
	"ticketing/sim/tool/session"
)

func TestDriver(t *testing.T) {
	if _, err := exec.LookPath("cc"); err != nil {
		t.Skip(err)
	}
	const start = "echo ready wire=0.3; read new; read acquire; "

	failures, err := simtest.Failures(simtest.Options{Driver: start + "exit 3", Seeds: 2})
	require.NoError(t, err)
	require.Len(t, failures, 1)
	require.Equal(t, adapter.PropertyPanic, failures[0].Property)

	_, err = simtest.Failures(simtest.Options{Driver: start + "echo ret oops; read more", Seeds: 1})
	require.ErrorIs(t, err, session.ErrDriver)
}
