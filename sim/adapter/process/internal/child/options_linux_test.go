package child

import (
	"io"
	"net"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/sim/adapter"
)

// build compiles a file of testdata, and returns the program's path.
func build(t *testing.T, source string, flags ...string) (string, error) {
	path := filepath.Join(t.TempDir(), "program")
	output, err := CC(append(flags, "-pthread", "-o", path, "testdata/"+source)...).CombinedOutput()
	if err != nil {
		t.Logf("%s", output)
	}
	return path, err
}

// realAnswers returns the lines that testdata/options.c prints on a real connection, which the peer closes or resets.
func realAnswers(t *testing.T, path string, reset bool) []string {
	listener, err := net.ListenTCP("tcp4", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	require.NoError(t, err)
	defer listener.Close()
	go func() {
		conn, err := listener.AcceptTCP()
		if err != nil {
			return
		}
		defer conn.Close()
		io.CopyN(io.Discard, conn, int64(len("hello")))
		io.WriteString(conn, "abc")
		io.CopyN(io.Discard, conn, int64(len("!")))
		if reset {
			conn.SetLinger(0)
		}
	}()

	output, err := exec.CommandContext(t.Context(), path, strconv.Itoa(listener.Addr().(*net.TCPAddr).Port)).Output()
	require.NoError(t, err)
	return strings.Split(strings.TrimSpace(string(output)), "\n")
}

// The program asks only what does not depend on the settings of the machine or on time.
func TestSocketAnswersAsTheKernelDoes(t *testing.T) {
	config := configFor(t, "")
	path, err := build(t, "options.c")
	require.NoError(t, err)
	config.Argv = []string{path, "7000"}

	for _, reset := range []bool{false, true} {
		p, out := start(t, config)
		lines, stderr := out.Lines, out.Stderr
		for i, in := range []adapter.Input{
			opened, wrote, {Kind: adapter.Received, Data: []byte("abc")}, {Kind: adapter.Ended, Failed: reset},
		} {
			in.Conn = 1
			out, err := p.Step(time.Duration(i+1)*time.Millisecond, &in)
			require.NoError(t, err)
			lines = append(lines, out.Lines...)
			stderr += out.Stderr
		}
		require.Equal(t, realAnswers(t, path, reset), lines)
		require.Equal(t, "rtt 1000, idle 2", strings.TrimSpace(stderr))
	}
}
