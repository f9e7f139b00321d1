package interop

import (
	"bufio"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// build compiles a Go program and returns the path of its executable.
func build(tb testing.TB, source string) string {
	program := filepath.Join(tb.TempDir(), "program")
	out, err := exec.Command("go", "build", "-buildvcs=false", "-o", program, source).CombinedOutput()
	require.NoError(tb, err, "%s", out)
	return program
}

// start runs a program until the test ends, and returns its lines of output. cmd must use the test's context.
func start(tb testing.TB, cmd *exec.Cmd) *bufio.Scanner {
	cmd.Stderr = os.Stderr
	stdout, err := cmd.StdoutPipe()
	require.NoError(tb, err)
	require.NoError(tb, cmd.Start())
	tb.Cleanup(func() { cmd.Wait() })
	return bufio.NewScanner(stdout)
}

// serve starts ticketd and waits until it listens.
func serve(tb testing.TB, ticketd, secret string, flags ...string) {
	cmd := exec.CommandContext(tb.Context(), ticketd, flags...)
	cmd.Env = append(os.Environ(), "TICKETD_SECRET="+secret)
	require.True(tb, start(tb, cmd).Scan(), "ticketd did not start")
}

// freeAddrs returns n unused loopback addresses, separated by commas.
func freeAddrs(tb testing.TB, n int) string {
	var addrs []string
	for range n {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		require.NoError(tb, err)
		defer l.Close()
		addrs = append(addrs, l.Addr().String())
	}
	return strings.Join(addrs, ",")
}
