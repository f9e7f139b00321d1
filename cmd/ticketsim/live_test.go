package main

import (
	"bytes"
	"crypto/tls"
	"encoding/pem"
	"net"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/client/clienttest"
)

// runLive runs callers against a server. It returns the status and what was printed.
func runLive(server *clienttest.Server, args ...string) (status, string) {
	var output bytes.Buffer
	args = append([]string{"live", "--addr", strings.Join(server.Addrs, ","), "--for", "10m", "--ops", "200"}, args...)
	s := testTool(&output, &output).run(args)
	return s, output.String()
}

func TestLive(t *testing.T) {
	t.Setenv("TICKETSIM_SECRET", "")
	correct := clienttest.New(clienttest.Options{Nodes: 3, TCP: true})
	defer correct.Close()
	double := clienttest.New(clienttest.Options{TCP: true, Violation: clienttest.DoubleGrant, ViolationEvery: 1})
	defer double.Close()
	early := clienttest.New(clienttest.Options{TCP: true, Violation: clienttest.EarlyExpiry, ViolationEvery: 1})
	defer early.Close()
	file := filepath.Join(t.TempDir(), "history")
	for _, c := range []struct {
		server *clienttest.Server
		args   string
		status status
		want   string
	}{
		{correct, "--check-timeouts --out " + file, statusPassed, file + ": pass"},
		{correct, "--out " + file, statusUsage, "--out: "},
		{correct, "--proxy --seed 7 --json", statusPassed, `"verdict":"pass"`},
		{double, "--ops 500", statusViolation, "live: violation; "},
		{early, "--ops 500", statusViolation, "live: violation; "},
	} {
		s, output := runLive(c.server, strings.Fields(c.args)...)
		require.Equal(t, c.status, s, "%s: %s", c.args, output)
		require.Contains(t, output, c.want)
	}
	var output bytes.Buffer
	require.Equal(t, statusPassed, testTool(&output, &output).run([]string{"check", file}), output.String())
	saved, err := os.ReadFile(file)
	require.NoError(t, err)
	require.Contains(t, string(saved), " timeouts checked\n")
}

// If the service cannot be used, the only line of output says why.
func TestLiveWithoutService(t *testing.T) {
	server := clienttest.New(clienttest.Options{TCP: true})
	t.Setenv("TICKETSIM_SECRET", "another-one")
	s, output := runLive(server, "--callers", "40")
	require.Equal(t, statusUnknown, s, output)
	require.Regexp(t, `^ticketsim: the service rejects the secret.*\n$`, output)
	require.NotContains(t, output, "another-one")
	server.Close()
	s, output = runLive(server, "--for", "100ms")
	require.Equal(t, statusUnknown, s, output)
	require.Regexp(t, `^ticketsim: cannot reach the service at .*refused.*\n$`, output)
}

func TestLiveOverTLS(t *testing.T) {
	t.Setenv("TICKETSIM_SECRET", "secret")
	web := httptest.NewTLSServer(nil) // only its certificate is used
	defer web.Close()
	ca := filepath.Join(t.TempDir(), "ca.pem")
	certificate := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: web.Certificate().Raw})
	require.NoError(t, os.WriteFile(ca, certificate, 0o600))
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	l = tls.NewListener(l, &tls.Config{Certificates: web.TLS.Certificates})
	server := clienttest.New(clienttest.Options{Listeners: []net.Listener{l}, Secret: "secret"})
	defer server.Close()
	s, output := runLive(server, "--ca", ca, "--ops", "50")
	require.Equal(t, statusPassed, s, output)
	s, output = runLive(server, "--tls") // a short --for would also shorten the time for the handshake
	require.Equal(t, statusUnknown, s, output)
	require.Contains(t, output, "certificate")
}

func TestLiveWrongArguments(t *testing.T) {
	t.Setenv("TICKETSIM_SECRET", "")
	for _, args := range []string{
		"", "--addr localhost", "--addr 127.0.0.1:none",
		"--addr 127.0.0.1:1 --secret-file /dev/zero",
		"--addr 127.0.0.1:1 --for -1s", "--addr 127.0.0.1:1 --callers 0", "--addr 127.0.0.1:1 --keys 2000",
		"--addr 127.0.0.1:1 --ops 0", "--addr 127.0.0.1:1 --drift-ppm 2000000", "--addr 127.0.0.1:1 --ca live.go",
		"--addr 127.0.0.1:1 --driver x --tls", "--addr 127.0.0.1:1 --driver x --check-timeouts",
	} {
		var output bytes.Buffer
		line := append([]string{"live"}, strings.Fields(args)...)
		require.Equal(t, statusUsage, testTool(&output, &output).run(line), args)
	}
}

func TestLiveBadDriver(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("the drivers are lines for sh")
	}
	t.Setenv("TICKETSIM_SECRET", "")
	server := clienttest.New(clienttest.Options{TCP: true})
	defer server.Close()

	const called = "echo ready wire=0.3; read new; read acquire; "
	for _, c := range []struct {
		driver string
		status status
		want   string
	}{
		{"/no/such/driver", statusUsage, "check that the command exists"},
		{"echo why >&2; echo hello", statusUsage, "its stderr: why"},
		{"cat /dev/zero", statusUsage, "too long"},
		{called + "echo ret 1 released", statusUsage, "no open call"},
		{called + "echo ret 1 fine", statusUsage, "malformed line"},
		{called + "echo ret 1 crashed KeyError", statusViolation, "KeyError"},
		{called + "echo ret 1 busy", statusViolation, "the client crashed"},
	} {
		s, output := runLive(server, "--driver", c.driver, "--callers", "1")
		require.Equal(t, c.status, s, "%s: %s", c.driver, output)
		require.Contains(t, output, c.want)
	}
}
