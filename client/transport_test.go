package client_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/client"
	"ticketing/client/clienttest"
	"ticketing/client/wire"
)

// within returns options with the given wait and a lease of one second.
func within(wait time.Duration) client.AcquireOptions {
	return client.AcquireOptions{Wait: wait, Lease: time.Second}
}

// After a failed write, a completely unsent request moves to the next connection. A single sent byte makes it
// Indeterminate.
func TestFailedWrites(t *testing.T) {
	hello := len(wire.AppendHello(nil, "credential"))
	for accepted, sent := range map[int]bool{0: false, hello - 1: false, hello: false, hello + 1: true} {
		inBubble(t, leaderOnly, func(t *testing.T, s *clienttest.Server, c *client.Client) {
			s.Network.FailWrite(accepted, accepted)
			_, ok, err := c.Acquire(context.Background(), "key", minute)
			require.Equal(t, sent, errors.Is(err, client.ErrIndeterminate), "%d bytes: %v", accepted, err)
			require.Equal(t, !sent, ok)
			release(t, acquire(t, c, "other"), client.Released)
		})
	}
}

func TestMissingReplies(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, s *clienttest.Server, c *client.Client) {
		g := acquire(t, c, "key")
		s.Network.HoldReplies(true)
		// When the context expires, Release stops waiting, but the request and the connection survive.
		ctx, cancel := context.WithTimeout(context.Background(), 100*time.Millisecond)
		defer cancel()
		_, err := g.Release(ctx)
		require.ErrorIs(t, err, client.ErrIndeterminate)
		require.ErrorIs(t, err, context.DeadlineExceeded)
		s.Network.HoldReplies(false)
		synctest.Wait()
		require.Zero(t, c.Stats().Releases)
		require.Equal(t, 1, c.Stats().Connections)
		release(t, g, client.Released) // the reply that the first call did not wait for

		s.Network.HoldReplies(true)
		began := time.Now()
		_, _, err = c.Acquire(context.Background(), "key", minute)
		require.ErrorIs(t, err, client.ErrIndeterminate)
		// The wait, Grace, and a thousandth of the wait.
		require.Equal(t, time.Minute+560*time.Millisecond, time.Since(began))
	})
}

// When dialling fails, the error explains why in a single line.
func TestFailedDials(t *testing.T) {
	refused := errors.New("refused")
	long := errors.New("a\nb" + strings.Repeat("x", 1<<20))
	full := errors.New(strings.Repeat("x", 200))
	for want, dial := range map[string]func(context.Context) (net.Conn, error){
		": refused":                         func(context.Context) (net.Conn, error) { return nil, refused },
		"neither a connection nor an error": func(context.Context) (net.Conn, error) { return nil, nil },
		"it takes too long": func(ctx context.Context) (net.Conn, error) {
			<-ctx.Done()
			return nil, ctx.Err()
		},
		": a\uFFFDb" + strings.Repeat("x", 197) + "...": func(context.Context) (net.Conn, error) { return nil, long },
		": " + strings.Repeat("x", 200):                 func(context.Context) (net.Conn, error) { return nil, full },
	} {
		for _, config := range []*tls.Config{nil, {}} {
			failing := func(o *client.Options) {
				o.DialTimeout = time.Second
				o.TLS = config
				o.Dial = func(ctx context.Context, _ string) (net.Conn, error) { return dial(ctx) }
			}
			inBubble(t, failing, func(t *testing.T, _ *clienttest.Server, c *client.Client) {
				_, _, err := c.Acquire(context.Background(), "key", within(5*time.Second))
				require.ErrorIs(t, err, client.ErrNotSent)
				require.True(t, strings.HasSuffix(err.Error(), want), err)
				require.NotErrorIs(t, err, refused, "the error is in the text, and not wrapped")
				require.NotErrorIs(t, err, context.Canceled)
				if want == ": refused" {
					require.Equal(t, refused, err.(*client.Error).Network)
				}
			})
		}
	}
}

// Nothing is written to a connection that opens after its dial timed out. Close waits for that dial, unless its context
// is done first.
func TestLateDial(t *testing.T) {
	var written atomic.Int64
	var reading sync.WaitGroup
	late := func(o *client.Options) {
		o.DialTimeout = time.Second
		o.Dial = func(context.Context, string) (net.Conn, error) {
			time.Sleep(3 * time.Second)
			near, far := net.Pipe()
			reading.Go(func() {
				n, _ := io.Copy(io.Discard, far)
				written.Add(n)
			})
			return near, nil
		}
	}
	inBubble(t, late, func(t *testing.T, _ *clienttest.Server, c *client.Client) {
		ctx, cancel := context.WithTimeout(context.Background(), 1500*time.Millisecond)
		defer cancel()
		_, _, err := c.Acquire(ctx, "key", minute)
		require.ErrorIs(t, err, client.ErrNotSent)
		require.ErrorIs(t, c.Close(ctx), context.DeadlineExceeded)
		require.NotZero(t, c.Stats().Connections)
		require.NoError(t, c.Close(context.Background()))
		reading.Wait()
		require.Zero(t, written.Load())
	})
}

// The loss of an idle connection is not blamed for a later error.
func TestLossOfAnIdleConnection(t *testing.T) {
	silent := false
	change := func(o *client.Options) {
		leaderOnly(o)
		dial := o.Dial
		o.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
			if silent {
				<-ctx.Done()
			}
			return dial(ctx, addr)
		}
	}
	inBubble(t, change, func(t *testing.T, s *clienttest.Server, c *client.Client) {
		release(t, acquire(t, c, "ledger"), client.Released)
		silent = true
		s.Network.Reset()
		synctest.Wait()
		require.EqualError(t, try(c, time.Second),
			notSent+"timed out: node-0:1 has not accepted the connection, or the TLS handshake")
	})
}

// slowWriter delays each write while slow is set.
type slowWriter struct {
	net.Conn
	slow *atomic.Bool
}

func (w slowWriter) Write(b []byte) (int, error) {
	if w.slow.Load() {
		time.Sleep(20 * time.Millisecond)
	}
	return w.Conn.Write(b)
}

// If a connection ends with a write in flight, the error describes that connection and not its successor.
func TestErrorsWithWriteInFlight(t *testing.T) {
	var slow atomic.Bool
	change := func(o *client.Options) {
		leaderOnly(o)
		dial := o.Dial
		o.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
			conn, err := dial(ctx, addr)
			return slowWriter{conn, &slow}, err
		}
	}
	for _, closed := range []bool{false, true} {
		inBubble(t, change, func(t *testing.T, s *clienttest.Server, c *client.Client) {
			acquire(t, c, "held")
			ctx, cancel := context.WithCancel(context.Background())
			defer cancel()
			go c.Acquire(ctx, "held", minute)
			synctest.Wait()
			slow.Store(true)
			end := cancel
			want := "another request was cancelled, which closed the connection to node-0:1"
			if closed {
				end = s.Close
				want = "the connection to node-0:1 failed: the node closed it"
			}
			time.AfterFunc(time.Millisecond, func() {
				slow.Store(false)
				go try(c, time.Minute)
				end()
			})
			require.EqualError(t, try(c, time.Minute), indeterminate+want)
		})
	}

	// A cancellation takes effect once the write returns.
	inBubble(t, change, func(t *testing.T, _ *clienttest.Server, c *client.Client) {
		acquire(t, c, "ledger")
		slow.Store(true)
		ctx, cancel := context.WithCancel(context.Background())
		time.AfterFunc(time.Millisecond, cancel)
		_, _, err := c.Acquire(ctx, "ledger", minute)
		require.EqualError(t, err, indeterminate+"context canceled: node-0:1 has not answered")
	})
}

// If a connection ends just before a write, the request is still unsent and moves to the next connection.
func TestResetBeforeWrite(t *testing.T) {
	change := func(o *client.Options) {
		leaderOnly(o)
		clienttest.Hooks{Pause: func() { time.Sleep(time.Millisecond) }}.Set(o)
	}
	inBubble(t, change, func(t *testing.T, s *clienttest.Server, c *client.Client) {
		for after := time.Duration(0); after < 2*time.Millisecond; after += 100 * time.Microsecond {
			release(t, acquire(t, c, "key"), client.Released)
			time.AfterFunc(after, s.Network.Reset)
			release(t, acquire(t, c, "key"), client.Released)
		}
	})
}

// oneByte is a connection that returns one byte at a time.
type oneByte struct{ net.Conn }

func (c oneByte) Read(b []byte) (int, error) { return c.Conn.Read(b[:1]) }

func TestSingleBytes(t *testing.T) {
	change := func(o *client.Options) {
		dial := o.Dial
		o.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
			conn, err := dial(ctx, addr)
			return oneByte{conn}, err
		}
	}
	inBubble(t, change, func(t *testing.T, _ *clienttest.Server, c *client.Client) {
		release(t, acquire(t, c, "key"), client.Released)
		require.EqualValues(t, 1, c.Stats().Dials)
	})
}

// repeated returns a node that sends line until the client disconnects. It sleeps so that the fake clock advances.
func repeated(line string) func(net.Conn) {
	return func(conn net.Conn) {
		conn.Read(make([]byte, 4096))
		for err := error(nil); err == nil; time.Sleep(20 * time.Millisecond) {
			_, err = io.WriteString(conn, strings.Repeat(line, 1+4096/len(line)))
		}
	}
}

// badNodes violate the protocol in various ways.
var badNodes = map[string]func(net.Conn){
	"silent":           func(conn net.Conn) { io.Copy(io.Discard, conn) },
	"closes":           func(net.Conn) {},
	"reads one byte":   func(conn net.Conn) { conn.Read(make([]byte, 1)) },
	"reads nothing":    func(net.Conn) { time.Sleep(200 * time.Millisecond) },
	"speaks HTTP":      repeated("HTTP/1.1 400 Bad Request\r\n\r\n"),
	"ends no line":     repeated("x"),
	"sends notices":    repeated("L n1:1\n"),
	"redirects":        repeated("M n1:1\n"),
	"refuses":          repeated("E auth_failed credential\n"),
	"grants to others": repeated("A key somebody-1 7 1000\n"),
}

// Whatever a node does, every acquire returns in time with exactly one outcome, Close leaks nothing, and the credential
// appears in no error or log.
func TestBadNodes(t *testing.T) {
	for name, node := range badNodes {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				network := clienttest.NewNetwork(nil)
				listener := network.Listen("n1:1")
				var running sync.WaitGroup
				running.Go(func() {
					for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
						running.Go(func() {
							defer conn.Close()
							node(conn)
						})
					}
				})
				var log bytes.Buffer
				debug := &slog.HandlerOptions{Level: slog.LevelDebug}
				c, err := client.New(client.Options{
					Addrs: []string{"n1:1"}, Credential: "credential", Dial: network.Dial,
					Grace: 20 * time.Millisecond, WriteStall: 100 * time.Millisecond,
					CloseGrace: 300 * time.Millisecond,
					Logger:     slog.New(slog.NewTextHandler(&log, debug)),
				})
				require.NoError(t, err)
				for end := time.Now().Add(10 * time.Minute); time.Now().Before(end); time.Sleep(time.Second) {
					began := time.Now()
					_, ok, err := c.Acquire(context.Background(), "key", within(10*time.Millisecond))
					require.False(t, ok)
					require.True(t, errors.Is(err, client.ErrNotSent) != errors.Is(err, client.ErrIndeterminate))
					require.NotContains(t, err.Error(), "credential")
					require.LessOrEqual(t, time.Since(began), 151*time.Millisecond) // the wait, Grace twice, WriteStall
				}
				require.Greater(t, c.Stats().Dials, uint64(5))
				require.LessOrEqual(t, c.Stats().Connections, 4)
				began := time.Now()
				require.NoError(t, c.Close(context.Background()))
				require.LessOrEqual(t, time.Since(began), 300*time.Millisecond, "CloseGrace")
				require.NoError(t, listener.Close())
				running.Wait()
				require.Contains(t, log.String(), "msg=connected")
				require.Contains(t, log.String(), `msg="connection ended"`)
				require.NotContains(t, log.String(), "credential")
			})
		})
	}
}

// A node gets the credential only if its certificate is trusted.
func TestTLS(t *testing.T) {
	web := httptest.NewTLSServer(nil) // only its certificate is used
	web.Close()
	trusted := x509.NewCertPool()
	trusted.AddCert(web.Certificate())
	const addr = "127.0.0.1:1"
	for _, c := range []struct {
		addrs  string // space-separated aliases of the one node, not all covered by its certificate
		config *tls.Config
		want   string
	}{
		{addr, &tls.Config{RootCAs: trusted}, ""},
		{"127.0.0.1", &tls.Config{RootCAs: trusted}, ""},
		{"127.0.0.2", &tls.Config{RootCAs: trusted}, "127.0.0.2"},
		{"127.0.0.2:1 127.0.0.1:1", &tls.Config{RootCAs: trusted}, ""},
		{addr, &tls.Config{RootCAs: x509.NewCertPool()}, "unknown authority"},
		{addr, &tls.Config{RootCAs: trusted, ServerName: "another.name"}, "another.name"},
		{addr, nil, ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			network := clienttest.NewNetwork(nil)
			listener := network.Listen(addr)
			var received bytes.Buffer
			var reading sync.WaitGroup
			reading.Go(func() {
				for raw, err := listener.Accept(); err == nil; raw, err = listener.Accept() {
					conn := tls.Server(raw, &tls.Config{Certificates: web.TLS.Certificates})
					io.Copy(&received, conn)
					raw.Close()
				}
			})
			cl, err := client.New(client.Options{Addrs: strings.Fields(c.addrs), Credential: "credential",
				Dial: func(ctx context.Context, _ string) (net.Conn, error) { return network.Dial(ctx, addr) },
				TLS:  c.config})
			require.NoError(t, err)
			_, _, err = cl.Acquire(context.Background(), "key", within(time.Second))
			require.ErrorContains(t, err, c.want)
			require.NoError(t, cl.Close(context.Background()))
			require.NoError(t, listener.Close())
			reading.Wait()
			trusts := c.config != nil && c.want == ""
			require.Equal(t, trusts, strings.HasPrefix(received.String(), "H 1 credential\nA key "), received.String())
		})
	}
}
