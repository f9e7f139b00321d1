package client_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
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

// leader is for tests in which the client must not ask another node first.
func leader(o *client.Options) { o.Addrs = o.Addrs[:1] }

// A write sends everything, and reports a failure after too few, too many or no bytes. The client must not send the
// acquire again, nor say that it was not sent (rule write-doubt).
func TestWrongByteCounts(t *testing.T) {
	for _, reported := range []int{-1, 0, 1, 30, 1 << 20} {
		inBubble(t, leader, func(t *testing.T, s *clienttest.Server, c *client.Client) {
			s.Network.HoldReplies(true)
			time.AfterFunc(time.Second, func() { s.Network.HoldReplies(false) })
			s.Network.FailWrite(1<<20, reported)
			_, _, err := c.Acquire(context.Background(), "key", minute)
			require.ErrorIs(t, err, client.ErrIndeterminate, "%d bytes", reported)
			require.EqualValues(t, 1, s.Status().Granted, "%d bytes", reported)
		})
	}
}

// wrongWriter is a kernel stream whose writes return what no io.Writer may.
type wrongWriter struct {
	net.Conn
	n   int
	err error
}

func (wrongWriter) KernelStream() bool { return true }

func (w wrongWriter) Write(b []byte) (int, error) {
	w.Conn.Write(b)
	return w.n, w.err
}

// Not even the byte count of a kernel stream is trusted if it is impossible, or if an error is missing.
func TestImpossibleByteCounts(t *testing.T) {
	for _, w := range []wrongWriter{{n: -1}, {n: -1, err: io.ErrShortWrite}, {n: 1 << 20}, {n: 30}} {
		wrong := func(o *client.Options) {
			dial := o.Dial
			o.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
				conn, err := dial(ctx, addr)
				return wrongWriter{conn, w.n, w.err}, err
			}
		}
		inBubble(t, wrong, func(t *testing.T, s *clienttest.Server, c *client.Client) {
			s.Network.HoldReplies(true)
			err := try(c, time.Minute)
			require.EqualError(t, err, indeterminate+"the connection to node-0:1 failed: short write", "%d bytes", w.n)
		})
	}
}

// plain hides what a connection is.
type plain struct{ net.Conn }

// The byte counts of kernel streams are trusted, and those of no other transport.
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

// Answers that wait to be read when a write fails still count (rule drain).
func TestAnswersBeforeAFailedWrite(t *testing.T) {
	inBubble(t, leader, func(t *testing.T, s *clienttest.Server, c *client.Client) {
		release(t, acquire(t, c, "first"), client.Released)
		s.Network.HoldReplies(true)
		var callers sync.WaitGroup
		callers.Go(func() { release(t, acquire(t, c, "key"), client.Released) })
		synctest.Wait()
		s.Network.FailWrite(0, 0)
		callers.Go(func() { release(t, acquire(t, c, "other"), client.Released) }) // of which no byte leaves
		time.Sleep(200 * time.Millisecond)
		s.Network.HoldReplies(false)
		callers.Wait()
		require.EqualValues(t, 2, c.Stats().Dials)

		// The client does not wait for long.
		s.Network.HoldReplies(true)
		s.Network.FailWrite(0, 0)
		began := time.Now()
		callers.Go(func() { acquire(t, c, "key") })
		time.Sleep(300 * time.Millisecond)
		s.Network.HoldReplies(false)
		callers.Wait()
		require.EqualValues(t, 3, c.Stats().Dials)
		require.Less(t, time.Since(began), 400*time.Millisecond)
	})
}

// A client works over a transport that has no deadlines. Its own timers end what takes too long.
func TestNoDeadlines(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, s *clienttest.Server, c *client.Client) {
		s.Network.SetFaults(clienttest.Faults{NoDeadlines: true})
		release(t, acquire(t, c, "key"), client.Released)
		require.EqualValues(t, 1, c.Stats().Dials)
	})
}

// A node that asks for new keys makes the client write by itself, here a minute after its last request.
func TestKeyUpdates(t *testing.T) {
	web := httptest.NewTLSServer(nil) // for its certificate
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
		o.Dial, o.TLS = network.Dial, &tls.Config{RootCAs: trusted}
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

// Close of a connection takes three seconds, and no caller waits for it.
func TestSlowClose(t *testing.T) {
	for name, end := range map[string]func(t *testing.T, s *clienttest.Server, c *client.Client){
		"by the network": func(_ *testing.T, s *clienttest.Server, _ *client.Client) { s.Network.Reset() },
		"by a cancel": func(t *testing.T, _ *clienttest.Server, c *client.Client) {
			ctx, cancel := context.WithCancel(context.Background())
			time.AfterFunc(time.Millisecond, cancel)
			_, _, err := c.Acquire(ctx, "held", minute)
			require.ErrorIs(t, err, client.ErrIndeterminate)
		},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, leader, func(t *testing.T, s *clienttest.Server, c *client.Client) {
				s.Network.SetFaults(clienttest.Faults{CloseDelay: 3 * time.Second})
				acquire(t, c, "held")
				for range 20 {
					release(t, acquire(t, c, "key"), client.Released)
					end(t, s, c)
					began := time.Now()
					release(t, acquire(t, c, "key"), client.Released)
					require.LessOrEqual(t, time.Since(began), 150*time.Millisecond)
				}
			})
		})
	}
}

// A transport that ignores Close ties up neither callers nor, beyond a bound, connections.
func TestCloseThatEndsNothing(t *testing.T) {
	inBubble(t, leader, func(t *testing.T, s *clienttest.Server, c *client.Client) {
		s.Network.SetFaults(clienttest.Faults{CloseDelay: time.Hour})
		for range 200 {
			ctx, cancel := context.WithTimeout(context.Background(), 100*time.Millisecond)
			began := time.Now()
			c.Acquire(ctx, "key", minute)
			require.LessOrEqual(t, time.Since(began), 150*time.Millisecond)
			cancel()
			s.Network.Reset()
		}
		require.Equal(t, 64, c.Stats().Connections)
	})
}

// A step of the wall clock changes no deadline, not even one without a monotonic reading (rule deadline). In a bubble
// no time has such a reading, so this test runs outside.
func TestWallClockSteps(t *testing.T) {
	c := start(t, client.Options{Addrs: []string{"127.0.0.1:1"}, Credential: "credential"})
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
