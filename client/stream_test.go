package client_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http/httptest"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/client"
	"ticketing/client/clienttest"
)

// leaderOnly restricts the client to node 0, so that it is never redirected.
func leaderOnly(o *client.Options) { o.Addrs = o.Addrs[:1] }

// A write sends everything but fails with a wrong byte count. The client must neither resend the acquire nor report it
// as not sent (rule write-doubt).
func TestWrongByteCounts(t *testing.T) {
	for _, reported := range []int{-1, 0, 1, 10, 1 << 20} {
		inBubble(t, leaderOnly, func(t *testing.T, s *clienttest.Server, c *client.Client) {
			acquire(t, c, "first")
			s.Network.HoldReplies(true)
			time.AfterFunc(time.Second, func() { s.Network.HoldReplies(false) })
			s.Network.FailWrite(1<<20, reported)
			_, _, err := c.Acquire(context.Background(), "key", minute)
			require.ErrorIs(t, err, client.ErrIndeterminate, "%d bytes", reported)
			require.EqualValues(t, 2, s.Status().Granted, "%d bytes", reported)
		})
	}
}

// wrongWriter claims to be a kernel stream, but violates the contract of io.Writer for requests about "ledger".
type wrongWriter struct {
	net.Conn
	n   int
	err error
}

func (wrongWriter) KernelStream() bool { return true }

func (w wrongWriter) Write(b []byte) (int, error) {
	if n, err := w.Conn.Write(b); !bytes.Contains(b, []byte("ledger")) {
		return n, err
	}
	return w.n, w.err
}

// Even on a kernel stream, an out-of-range byte count or a short write without an error counts as a failed write.
func TestImpossibleByteCounts(t *testing.T) {
	for _, w := range []wrongWriter{{n: -1}, {n: -1, err: io.ErrShortWrite}, {n: 1 << 20}, {n: 10}} {
		wrong := func(o *client.Options) {
			dial := o.Dial
			o.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
				conn, err := dial(ctx, addr)
				return wrongWriter{conn, w.n, w.err}, err
			}
		}
		inBubble(t, wrong, func(t *testing.T, s *clienttest.Server, c *client.Client) {
			acquire(t, c, "first")
			s.Network.HoldReplies(true)
			err := try(c, time.Minute)
			require.EqualError(t, err, indeterminate+"the connection to node-0:1 failed: short write", "%d bytes", w.n)
		})
	}
}

// plain hides the concrete type of a connection.
type plain struct{ net.Conn }

// Only the byte counts of kernel streams are trusted.
func TestKernelStreams(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	tcp, err := clienttest.DialTCP(context.Background(), l.Addr().String())
	require.NoError(t, err)
	defer tcp.Close()
	network := clienttest.NewNetwork(clienttest.DialTCP)
	tested, err := network.Dial(context.Background(), l.Addr().String())
	require.NoError(t, err)
	defer tested.Close()
	pipe, _ := net.Pipe()
	for _, c := range []struct {
		stream net.Conn
		kernel bool
	}{
		{tcp, true}, {&net.UnixConn{}, true}, {tested, true}, {tls.Client(tcp, nil), true},
		{pipe, false}, {plain{tcp}, false}, {&plain{tcp}, false}, {tls.Client(plain{tcp}, nil), false},
	} {
		require.Equal(t, c.kernel, client.IsKernelStream(c.stream), "%T", c.stream)
	}
	network.FailWrite(1, 2)
	tested.Write([]byte("x"))
	require.False(t, client.IsKernelStream(tested))
}

// Replies that are already buffered when a write fails are still delivered (rule drain).
func TestDrainAfterFailedWrite(t *testing.T) {
	inBubble(t, leaderOnly, func(t *testing.T, s *clienttest.Server, c *client.Client) {
		release(t, acquire(t, c, "first"), client.Released)
		s.Network.HoldReplies(true)
		var callers sync.WaitGroup
		callers.Go(func() { release(t, acquire(t, c, "key"), client.Released) })
		synctest.Wait()
		s.Network.FailWrite(0, 0)
		callers.Go(func() { release(t, acquire(t, c, "other"), client.Released) }) // its first write sends nothing
		time.Sleep(200 * time.Millisecond)
		s.Network.HoldReplies(false)
		callers.Wait()
		require.EqualValues(t, 2, c.Stats().Dials)

		// Draining is limited in time.
		s.Network.HoldReplies(true)
		s.Network.FailWrite(0, 0)
		began := time.Now()
		callers.Go(func() { acquire(t, c, "key") })
		time.Sleep(300 * time.Millisecond)
		s.Network.HoldReplies(false)
		callers.Wait()
		require.EqualValues(t, 3, c.Stats().Dials)
		require.Less(t, time.Since(began), 350*time.Millisecond+defaults.Backoff.Lost.Base)
	})
}

// The client needs no deadline support from its transport.
func TestNoDeadlines(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, s *clienttest.Server, c *client.Client) {
		s.Network.SetFaults(clienttest.Faults{NoDeadlines: true})
		release(t, acquire(t, c, "key"), client.Released)
		require.EqualValues(t, 1, c.Stats().Dials)
	})
}

// A TLS key update makes the client's TLS layer write long after the last request. No stale deadline may break that.
func TestKeyUpdates(t *testing.T) {
	web := httptest.NewTLSServer(nil) // only its certificate is used
	web.Close()
	trusted := x509.NewCertPool()
	trusted.AddCert(web.Certificate())
	synctest.Test(t, func(t *testing.T) {
		network := clienttest.NewNetwork(nil)
		s := clienttest.New(clienttest.Options{
			Listeners: []net.Listener{updateKeys(network.Listen("127.0.0.1:1"), web.TLS)},
			Addrs:     []string{"127.0.0.1:1"},
		})
		defer s.Close()
		o := s.ClientOptions()
		o.Dial = network.Dial
		o.TLS = &tls.Config{RootCAs: trusted}
		c := start(t, o)
		for range 3 {
			g := acquire(t, c, "key")
			_, ok, err := c.Acquire(context.Background(), "key", within(50*time.Second))
			require.NoError(t, err)
			require.False(t, ok)
			release(t, g, client.Released)
		}
		require.EqualValues(t, 1, c.Stats().Dials)
	})
}

// Callers are not delayed by a transport that takes three seconds to close.
func TestSlowClose(t *testing.T) {
	for name, end := range map[string]func(t *testing.T, s *clienttest.Server, c *client.Client){
		"by the network": func(_ *testing.T, s *clienttest.Server, _ *client.Client) { s.Network.Reset() },
		"by a cancel": func(t *testing.T, _ *clienttest.Server, c *client.Client) {
			ctx, cancel := context.WithCancel(context.Background())
			time.AfterFunc(time.Millisecond, cancel)
			_, _, err := c.Acquire(ctx, "held", minute)
			require.ErrorIs(t, err, client.ErrIndeterminate)
			time.Sleep(250 * time.Millisecond) // CancelGrace
		},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, leaderOnly, func(t *testing.T, s *clienttest.Server, c *client.Client) {
				s.Network.SetFaults(clienttest.Faults{CloseDelay: 3 * time.Second})
				acquire(t, c, "held")
				for range 20 {
					release(t, acquire(t, c, "key"), client.Released)
					end(t, s, c)
					began := time.Now()
					release(t, acquire(t, c, "key"), client.Released)
					require.LessOrEqual(t, time.Since(began), 100*time.Millisecond+defaults.Backoff.Lost.Base)
				}
			})
		})
	}
}

// A transport whose Close hangs blocks no caller and leaks only a bounded number of connections.
func TestHangingClose(t *testing.T) {
	inBubble(t, leaderOnly, func(t *testing.T, s *clienttest.Server, c *client.Client) {
		s.Network.SetFaults(clienttest.Faults{CloseDelay: time.Hour})
		for i := range 200 {
			ctx, cancel := context.WithTimeout(context.Background(), 100*time.Millisecond)
			began := time.Now()
			c.Acquire(ctx, fmt.Sprint(i), minute)
			require.LessOrEqual(t, time.Since(began), 150*time.Millisecond)
			cancel()
			s.Network.Reset()
		}
		require.Equal(t, 64, c.Stats().Connections)
	})
}

// A wall-clock jump does not move a deadline, even one without a monotonic reading (rule deadline). This test cannot
// use synctest, whose times have no monotonic readings.
func TestWallClockSteps(t *testing.T) {
	c := start(t, client.Options{Addrs: []string{"127.0.0.1:1"}, Secret: "secret"})
	for _, by := range []time.Duration{0, 9 * time.Hour, -9 * time.Hour, -9 * time.Hour} {
		c.StepWallClock(by)
		for _, left := range []time.Duration{-20 * time.Hour, time.Hour, 1 << 62} {
			deadline := time.Now().Add(left)
			for _, d := range []time.Time{deadline, deadline.Round(0)} {
				ctx, cancel := context.WithDeadline(context.Background(), d)
				require.InDelta(t, max(0, left), c.Deadline(ctx), float64(time.Hour/2), "a step by %v", by)
				cancel()
			}
		}
	}
	forever, cancel := context.WithDeadline(context.Background(), time.Unix(1<<40, 0))
	defer cancel()
	require.Greater(t, c.Deadline(forever), time.Duration(1<<61))
	require.Zero(t, c.Deadline(context.Background()))
}

// A stuckStream blocks in the write of the key "stuck" until resume is closed, even if the stream is closed first.
type stuckStream struct {
	net.Conn
	resume chan struct{}
	sent   chan string // what that write finds in its buffer afterwards
}

func (s stuckStream) Write(p []byte) (int, error) {
	if bytes.Contains(p, []byte("stuck")) {
		<-s.resume
		s.sent <- string(p)
	}
	return s.Conn.Write(p)
}

// A write that outlives its connection must not pick up the requests of a later one (rule no-resend).
func TestStuckWriteKeepsItsBytes(t *testing.T) {
	var resume chan struct{}
	sent := make(chan string, 1)
	stuck := func(o *client.Options) {
		resume = make(chan struct{}) // must be made in the bubble, or waiting for it stops the clock
		dial := o.Dial
		o.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
			conn, err := dial(ctx, addr)
			return stuckStream{conn, resume, sent}, err
		}
	}
	inBubble(t, stuck, func(t *testing.T, _ *clienttest.Server, c *client.Client) {
		_, _, err := c.Acquire(background, "stuck", minute)
		require.ErrorIs(t, err, client.ErrIndeterminate)
		acquire(t, c, "other")

		close(resume)
		require.Contains(t, <-sent, "stuck")
	})
}
