package wasm

import (
	"os/exec"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/sim/adapter/host"
)

func TestCompileErrorIsNoLimit(t *testing.T) {
	failure := func(stderr string) error { return goError(&exec.ExitError{Stderr: []byte(stderr)}) }
	require.ErrorIs(t, failure("fatal error: out of memory"), host.Memory)

	const typeError = `c/m.go:2:26: cannot use "out of memory" as int value`
	require.EqualError(t, failure(typeError), typeError)
}
