package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/client"
	"ticketing/client/clienttest"
	"ticketing/model"
	"ticketing/model/trace"
)

// goDriver is the main function of a driver for our own client.
func goDriver() {
	var own ownClient
	var grants sync.Map
	acquire := func(op, key, waitSeconds, leaseSeconds string) {
		wait, _ := time.ParseDuration(waitSeconds + "s")
		lease, _ := time.ParseDuration(leaseSeconds + "s")
		_, g, _ := own.acquire(context.Background(), key, wait, lease)
		if g == nil {
			fmt.Println("ret", op, "failed")
			return
		}
		grants.Store(op, g)
		fmt.Println("ret", op, "granted", g.token)
	}
	release := func(op, acquire string) {
		g, _ := grants.Load(acquire)
		outcome, _ := g.(*liveGrant).release()
		if outcome == model.NotSent {
			outcome = model.Indeterminate
		}
		fmt.Println("ret", op, outcome)
	}

	fmt.Println("ready wire=0.3")
	for in := bufio.NewScanner(os.Stdin); in.Scan(); {
		switch w := strings.Fields(in.Text()); w[0] {
		case "new":
			own.client, _ = client.New(client.Options{Secret: w[1], Addrs: w[2:]})
		case "acquire":
			go acquire(w[1], w[2], w[3], w[4])
		case "release":
			go release(w[1], w[2])
		}
	}
}

func TestLiveDriver(t *testing.T) {
	t.Setenv("TICKETSIM_SECRET", "secret")
	correct := clienttest.New(clienttest.Options{Nodes: 3, TCP: true, Secret: "secret"})
	defer correct.Close()
	correct.SetLeader(2)
	s, output := runLive(correct, "--driver", "godriver", "--proxy")
	require.Equal(t, statusPassed, s, output)

	double := clienttest.New(clienttest.Options{
		TCP: true, Secret: "secret", Violation: clienttest.DoubleGrant, ViolationEvery: 1,
	})
	defer double.Close()
	s, output = runLive(double, "--driver", "godriver", "--ops", "500")
	require.Equal(t, statusViolation, s, output)
	require.Contains(t, output, "live: violation; ")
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

func TestProxyTranslatesHints(t *testing.T) {
	node, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer node.Close()
	p, err := newProxy([]string{node.Addr().String(), "leader:1"}, trace.Wire03, clienttest.Faults{Split: 1000})
	require.NoError(t, err)
	defer p.close()
	near, err := net.Dial("tcp", p.addrs[0])
	require.NoError(t, err)
	defer near.Close()
	far, err := node.Accept()
	require.NoError(t, err)

	const stream = "sha256 nonce\nL%[1]s\n\nMother:1\nM%[1]s\n?invalid\nMleader:1\n"
	fmt.Fprintf(far, stream, "leader:1")
	far.Close()
	got, err := io.ReadAll(near)
	require.NoError(t, err)
	require.Equal(t, fmt.Sprintf(stream, p.addrs[1]), string(got))
}
