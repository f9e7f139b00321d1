package host

import (
	"errors"
	"io/fs"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestExplain(t *testing.T) {
	err := Explain(&fs.PathError{Op: "open", Path: "a", Err: syscall.EMFILE})
	require.ErrorIs(t, err, Descriptors)
	require.ErrorContains(t, err, "(ulimit -n): open a: ")
	require.Equal(t, err, Explain(err))

	require.NoError(t, Explain(nil))
	require.False(t, Reached(Explain(syscall.ENOENT)))
	require.False(t, Reached(Explain(errors.New("out of memory"))), "only ExplainOutput reads text")
}

func TestExplainOutput(t *testing.T) {
	failed := errors.New("exit status 1")
	for output, want := range map[string]Limit{
		"/bin/sh: 1: Cannot fork": Threads,
		"runtime: failed to create new OS thread (have 2 already; errno=11)": Threads,
		"cc: internal compiler error: File size limit exceeded signal":       FileSize,
		"link: mapping output file failed: no space left on device":          Disk,
		"Could not reserve enough space for 2097152KB object heap":           Memory,
		"compile: signal: killed":                                            Killed,
	} {
		require.ErrorIs(t, ExplainOutput(failed, output), want, output)
	}
	require.Equal(t, failed, ExplainOutput(failed, "Cannot find module /src/oom-fix/client.js"))
}
