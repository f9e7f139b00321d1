package main

import (
	"bytes"
	"crypto/tls"
	"encoding/pem"
	"errors"
	"net"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/client/clienttest"
	"ticketing/cmd/internal/live"
	"ticketing/model"
	"ticketing/model/history"
	"ticketing/sim/simtest/long"
	"ticketing/sim/tool/exit"
)

// runLive runs callers against a server. It returns the status and what was printed.
func runLive(server *clienttest.Server, args ...string) (exit.Status, string) {
	var output bytes.Buffer
	args = append([]string{"live", "--addr", strings.Join(server.Addrs, ",")}, args...)
	for flag, value := range map[string]string{"--for": "10m", "--ops": "200"} {
		if !slices.Contains(args, flag) {
			args = append(args, flag, value)
		}
	}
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
		status exit.Status
		want   string
	}{
		{correct, "--check-timeouts --out " + file, exit.Passed, file + ": pass"},
		{correct, "--out " + file, exit.Usage, "--out: "},
		{correct, "--proxy --seed 7 --json", exit.Passed, `"verdict":"pass"`},
		{double, "--ops 500", exit.Violation, "live: violation; "},
		{early, "--ops 500", exit.Violation, "live: violation; "},
	} {
		s, output := runLive(c.server, strings.Fields(c.args)...)
		require.Equal(t, c.status, s, "%s: %s", c.args, output)
		require.Contains(t, output, c.want)
	}
	var output bytes.Buffer
	require.Equal(t, exit.Passed, testTool(&output, &output).run([]string{"check", file}), output.String())
	saved, err := os.ReadFile(file)
	require.NoError(t, err)
	require.Contains(t, string(saved), " timeouts checked\n")
}

// If the service cannot be used, the only line of output says why.
func TestLiveWithoutService(t *testing.T) {
	server := clienttest.New(clienttest.Options{TCP: true})
	t.Setenv("TICKETSIM_SECRET", "another-one")
	s, output := runLive(server, "--callers", "40")
	require.Equal(t, exit.Unknown, s, output)
	require.Regexp(t, `^ticketsim: the service rejects the secret.*\n$`, output)
	require.NotContains(t, output, "another-one")
	server.Close()
	s, output = runLive(server, "--for", "100ms")
	require.Equal(t, exit.Unknown, s, output)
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
	require.Equal(t, exit.Passed, s, output)
	s, output = runLive(server, "--tls") // a short --for would also shorten the time for the handshake
	require.Equal(t, exit.Unknown, s, output)
	require.Contains(t, output, "certificate")
}

func TestLiveAcceptsItsLimits(t *testing.T) {
	for _, c := range []liveCmd{
		{Callers: 1, Keys: 1, Ops: 1, For: 1},
		{Callers: 1024, Keys: 1024, Ops: 10_000_000, DriftPPM: history.DriftPPMMax, For: 24 * time.Hour},
	} {
		require.NoError(t, c.checkFlags())
	}
}

func TestLiveWrongArguments(t *testing.T) {
	t.Setenv("TICKETSIM_SECRET", "")
	for _, args := range []string{
		"", "--addr localhost", "--addr 127.0.0.1:none",
		"--addr 127.0.0.1:1 --secret-file /dev/zero",
		"--addr 127.0.0.1:1 --for -1s", "--addr 127.0.0.1:1 --callers 0", "--addr 127.0.0.1:1 --keys 2000",
		"--addr 127.0.0.1:1 --ops 0", "--addr 127.0.0.1:1 --drift-ppm 2000000", "--addr 127.0.0.1:1 --ca live.go",
		"--addr 127.0.0.1:1 --driver x",
	} {
		var output bytes.Buffer
		line := append([]string{"live"}, strings.Fields(args)...)
		require.Equal(t, exit.Usage, testTool(&output, &output).run(line), args)
	}
}

// An outage turns a pass into unknown, but does not hide a violation.
func TestLiveVerdictAfterOutage(t *testing.T) {
	grant := func(token int64) model.Op {
		return model.Op{
			Kind: model.Acquire, Outcome: model.Granted, Token: uint64(token), Wait: 1000, Lease: 1000,
			Call: model.Stamp{Seq: 2 * token, At: 2 * token}, Return: model.Stamp{Seq: 2*token + 1, At: 2*token + 1},
		}
	}
	outage := &live.Outage{LastReply: time.Unix(60, 0).UTC(), After: 1500 * time.Millisecond, Err: errors.New("reset")}
	const why = "its last reply came 1.500 s into the run, at 1970-01-01T00:01:00Z; the last error: reset"
	for _, c := range []struct {
		cmd    liveCmd
		ops    []model.Op
		status exit.Status
		want   string
	}{
		{liveCmd{Out: "h"}, []model.Op{grant(1)}, exit.Unknown, "live: unknown; "},
		{liveCmd{Out: "h", JSON: true}, []model.Op{grant(1)}, exit.Unknown, `{"file":"h","verdict":"unknown"`},
		{liveCmd{Out: "h"}, []model.Op{grant(1), grant(2)}, exit.Violation, "h: violation; "},
	} {
		var output bytes.Buffer
		tool := testTool(&output, &output)
		tool.quiet = true
		h := &model.History{Keys: []string{"key"}, Ops: c.ops}
		s, reason := exit.Of(c.cmd.check(tool, &live.Result{History: h, Outage: outage}, nil))
		require.NoError(t, tool.out.Flush())
		require.Equal(t, c.status, s, reason)
		require.Contains(t, reason, why)
		require.Contains(t, output.String(), c.want)
	}
}

// A dyingListener stops listening once it has accepted a number of connections.
type dyingListener struct {
	net.Listener
	left int
}

func (l *dyingListener) Accept() (net.Conn, error) {
	if l.left--; l.left < 0 {
		l.Close()
	}
	return l.Listener.Accept()
}

// This runs the whole command, and so waits the five seconds that it gives a service. With --proxy, the
// client has to reconnect at the end.
func TestLiveServiceDies(t *testing.T) {
	long.Only(t)
	t.Setenv("TICKETSIM_SECRET", "")
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	l = &dyingListener{Listener: l, left: 2} // the first probe and the one caller
	server := clienttest.New(clienttest.Options{Listeners: []net.Listener{l}})
	defer server.Close()

	file := filepath.Join(t.TempDir(), "history")
	s, output := runLive(server, "--callers", "1", "--ops", "2", "--proxy", "--out", file)
	require.Equal(t, exit.Unknown, s, output)
	require.Contains(t, output, "the service stopped answering")

	saved, err := os.ReadFile(file)
	require.NoError(t, err)
	require.Contains(t, string(saved), "granted")
}

// A removingListener removes a file whenever a client connects.
type removingListener struct {
	net.Listener
	file string
}

func (l removingListener) Accept() (net.Conn, error) {
	defer os.Remove(l.file)
	return l.Listener.Accept()
}

func TestLiveRemovedHistory(t *testing.T) {
	t.Setenv("TICKETSIM_SECRET", "")
	file := filepath.Join(t.TempDir(), "history")
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	server := clienttest.New(clienttest.Options{Listeners: []net.Listener{removingListener{l, file}}})
	defer server.Close()

	s, output := runLive(server, "--callers", "1", "--ops", "2", "--out", file)
	require.Equal(t, exit.Passed, s, output)
	saved, err := os.ReadFile(file)
	require.NoError(t, err)
	require.Contains(t, string(saved), "granted")
}
