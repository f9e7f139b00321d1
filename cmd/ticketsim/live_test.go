package main

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"encoding/pem"
	"fmt"
	"maps"
	"net"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/client/clienttest"
	"ticketing/model"
	"ticketing/model/history"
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
	writeJepsen(t, file)
	args := []string{"check", "--from", "jepsen", file + ".edn"}
	require.Equal(t, statusPassed, testTool(&output, &output).run(args), output.String())
}

// writeJepsen converts a history to Jepsen's format, with one process per grant. That format has no leases, so a
// lease that may expire becomes a release that never returns.
func writeJepsen(t *testing.T, file string) {
	text, err := os.Open(file)
	require.NoError(t, err)
	defer text.Close()
	h, err := history.Read(text)
	require.NoError(t, err)

	events := map[int64]string{}
	processes := map[uint64]int{}
	released := map[uint64]bool{}
	for _, op := range h.Ops {
		released[op.Token] = released[op.Token] || op.Outcome == model.Released
	}
	names := map[model.Outcome]string{model.Granted: "ok", model.Released: "ok", model.Indeterminate: "info"}
	slices.SortFunc(h.Ops, func(a, b model.Op) int { return int(a.Call.Seq - b.Call.Seq) })
	for i, op := range h.Ops {
		process := i
		if op.Kind == model.Release {
			process = processes[op.Token]
		} else if op.Token != 0 {
			processes[op.Token] = i
		}
		add := func(kind string, at model.Stamp, f any) {
			events[at.Seq] += fmt.Sprintf("{:type :%s, :f :%v, :process %d, :value [%s nil], :time %d}\n",
				kind, f, process, h.Keys[op.Key], at.At)
		}
		if op.Kind == model.Acquire || released[op.Token] {
			add("invoke", op.Call, op.Kind)
			add(cmp.Or(names[op.Outcome], "fail"), op.Return, op.Kind)
		}
		if op.Outcome == model.Granted && !released[op.Token] {
			add("invoke", op.Return, model.Release)
		}
	}
	var edn strings.Builder
	for _, at := range slices.Sorted(maps.Keys(events)) {
		edn.WriteString(events[at])
	}
	require.NoError(t, os.WriteFile(file+".edn", []byte(edn.String()), 0o600))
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
