package live

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"
	"github.com/stretchr/testify/require"

	"ticketing/checker"
	"ticketing/client"
	"ticketing/client/clienttest"
	"ticketing/model"
)

// TestMain provides the program godriver to the tests.
func TestMain(m *testing.M) { testscript.Main(m, map[string]func(){"godriver": goDriver}) }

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
		outcome, _ := g.(*grant).release()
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

func TestDriver(t *testing.T) {
	t.Parallel()
	correct := clienttest.New(clienttest.Options{Nodes: 3, TCP: true, Secret: "secret"})
	defer correct.Close()
	correct.SetLeader(2)
	o := Options{Driver: "godriver", Proxy: true, Duration: 10 * time.Minute, OpsMax: 200, Callers: 16, Keys: 4}
	o.Client = correct.ClientOptions()
	r, err := Run(t.Context(), o)
	require.NoError(t, err)
	v := checker.Check(r.History)
	require.Equal(t, checker.Pass, v.Verdict, v.Evidence)
	require.Positive(t, v.Grants)

	double := clienttest.New(clienttest.Options{
		TCP: true, Secret: "secret", Violation: clienttest.DoubleGrant, ViolationEvery: 1,
	})
	defer double.Close()
	o.Client = double.ClientOptions()
	o.Proxy = false
	o.OpsMax = 500
	r, err = Run(t.Context(), o)
	require.NoError(t, err)
	require.Equal(t, checker.Violation, checker.Check(r.History).Verdict)
}

func TestDriverOutage(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		fail     func(*clienttest.Server)
		recovers bool
	}{
		"ends":    {fail: (*clienttest.Server).Close},
		"freezes": {fail: freeze},
		"recovers": {recovers: true, fail: func(s *clienttest.Server) {
			freeze(s)
			time.AfterFunc(100*time.Millisecond, func() { s.SetStall(0, clienttest.NoStall) })
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			server := clienttest.New(clienttest.Options{TCP: true, Secret: "secret"})
			defer server.Close()
			o := Options{Driver: "godriver", Duration: 10 * time.Minute, OpsMax: 2, Callers: 1, Keys: 1}
			o.Client = server.ClientOptions()
			o.replyTimeout = 100 * time.Millisecond
			if c.recovers {
				o.replyTimeout = 10 * time.Minute
			}
			o.Progress = func(ops, _ int) {
				if ops == o.OpsMax { // the one acquire and its release have returned
					c.fail(server)
				}
			}

			r, err := Run(t.Context(), o)
			require.NoError(t, err)
			require.Equal(t, c.recovers, r.Outage == nil, "%+v", r.Outage)
		})
	}
}

// None of these drivers shows that the service has answered, and none may keep the run from ending.
func TestDriverWithoutReply(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("the drivers of this test are shell commands, and Windows has no sh")
	}
	t.Parallel()
	server := clienttest.New(clienttest.Options{TCP: true})
	defer server.Close()
	for _, onAcquire := range []string{"echo ret $op timed-out", "echo ret $op refused", "true"} {
		o := Options{Duration: 20 * time.Millisecond, OpsMax: 10, Callers: 1, Keys: 1}
		o.Client = server.ClientOptions()
		o.Driver = "echo ready wire=0.3; read new; while read acquire op rest; do " + onAcquire + "; done"
		o.replyTimeout = 100 * time.Millisecond
		r, err := Run(t.Context(), o)
		require.NoError(t, err, onAcquire)
		require.NotNil(t, r.Outage, onAcquire)
		require.Zero(t, r.Outage.LastReply, onAcquire)
		require.Error(t, r.Outage.Err, onAcquire)
	}
}

// What a driver tells its caller is excused only as far as the client's own timer or a resend can explain it.
func TestDriverClaimsAreRecorded(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("the driver of this test is a shell command, and Windows has no sh")
	}
	o := Options{Driver: `echo ready wire=0.3; read new
		for result in timed-out timed-out 'granted 1' not-found 'granted 2' 'not-found:expired'; do
			read call op rest; echo ret $op $result
		done; read end`}
	c, err := newClient(t.Context(), &o, 0)
	require.NoError(t, err)
	defer c.close()

	outcome, _, _ := c.acquire(t.Context(), "k", time.Second, time.Second)
	require.Equal(t, model.NotSent, outcome)
	outcome, _, _ = c.acquire(t.Context(), "k", time.Hour, time.Second)
	require.Equal(t, model.TimedOut, outcome)

	for _, want := range []uint8{2, 1} {
		_, g, err := c.acquire(t.Context(), "k", time.Second, time.Second)
		require.NoError(t, err)
		outcome, attempts := g.release()
		require.Equal(t, model.NotFound, outcome)
		require.Equal(t, want, attempts)
	}
}

// This driver never sends its release, so the lock is still held, however it explains the not-found.
func TestDriverThatFreesNothing(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("the driver of this test is a shell command, and Windows has no sh")
	}
	for _, word := range []string{"not-found", "not-found:expired", "not-found:resent"} {
		o := Options{Proxy: true, Driver: `echo ready wire=0.3; read new
			while read call op rest; do echo ret $op granted $op; read call op rest; echo ret $op ` + word + `; done`}
		c, err := newClient(t.Context(), &o, 0)
		require.NoError(t, err)
		_, g, err := c.acquire(t.Context(), "k", time.Second, time.Second)
		require.NoError(t, err)
		_, attempts := g.release()
		require.EqualValues(t, 1, attempts, word)
		require.NoError(t, c.close())
	}
}
