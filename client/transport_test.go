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
	"ticketing/sim/simtest/long"
)

// within returns options with the given wait and a lease of one second.
func within(wait time.Duration) client.AcquireOptions {
	return client.AcquireOptions{Wait: wait, Lease: time.Second}
}

// After a failed write, a completely unsent request moves to the next connection. A single sent byte makes it
// Indeterminate.
func TestFailedWrites(t *testing.T) {
	for accepted, sent := range map[int]bool{0: false, 1: true} {
		inBubble(t, leaderOnly, func(t *testing.T, s *clienttest.Server, c *client.Client) {
			acquire(t, c, "first")
			s.Network.FailWrite(accepted, accepted)
			_, ok, err := c.Acquire(context.Background(), "key", minute)
			require.Equal(t, sent, errors.Is(err, client.ErrIndeterminate), "%d bytes: %v", accepted, err)
			require.Equal(t, !sent, ok)
			release(t, acquire(t, c, "other"), client.Released)
		})
	}
}

// The handshake carries no request, so its failure costs the caller nothing.
func TestFailedHandshakeWrite(t *testing.T) {
	for accepted := range len(greeting) + 1 {
		inBubble(t, leaderOnly, func(t *testing.T, s *clienttest.Server, c *client.Client) {
			s.Network.FailWrite(accepted, accepted)
			acquire(t, c, "key")
			require.EqualValues(t, 2, c.Stats().Dials)
		})
	}
}

// A release gives up after three replies are missing (rule release-again).
func TestReleaseWithoutReplies(t *testing.T) {
	inBubble(t, leaderOnly, func(t *testing.T, s *clienttest.Server, c *client.Client) {
		g := acquire(t, c, "key")
		replaceNode(t, s, afterRequest(silent))
		s.SetStall(0, clienttest.AfterHandshake)

		_, err := g.Release(background)
		require.ErrorIs(t, err, client.ErrIndeterminate)
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.EqualValues(t, 3, c.Stats().Dials)
	})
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
		require.ErrorIs(t, try(c, 5*time.Second), client.ErrIndeterminate)
		// The wait, Grace, and a thousandth of the wait.
		require.Equal(t, 5505*time.Millisecond, time.Since(began))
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
		require.ErrorIs(t, c.Close(timeout(t, time.Millisecond)), context.DeadlineExceeded)
		require.NotZero(t, c.Stats().Connections)
		require.NoError(t, c.Close(context.Background()))
		reading.Wait()
		require.Zero(t, written.Load())
	})
}

// The loss of an idle connection is not blamed for a later error.
func TestLossOfAnIdleConnection(t *testing.T) {
	hangs := false
	change := func(o *client.Options) {
		leaderOnly(o)
		dial := o.Dial
		o.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
			if hangs {
				<-ctx.Done()
			}
			return dial(ctx, addr)
		}
	}
	inBubble(t, change, func(t *testing.T, s *clienttest.Server, c *client.Client) {
		release(t, acquire(t, c, "ledger"), client.Released)
		hangs = true
		s.Network.Reset()
		synctest.Wait()
		_, _, err := c.Acquire(timeout(t, time.Second), "ledger", minute)
		require.EqualError(t, err, notSent+"timed out: node-0:1 has not accepted the connection")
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
		o.CancelGrace = time.Millisecond // ends before the slow write
		o.MaxAcquires = 4                // Two cancelled acquires pile up.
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
			go c.Acquire(ctx, "held", minute)
			synctest.Wait()
			slow.Store(true)
			end, want := cancel, withdrew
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
}

// A call that ends during a write blames the node for not reading only if the write carries the call's own request.
func TestErrorsDuringWrite(t *testing.T) {
	withDefaults(t, 1, func(t *testing.T, s *clienttest.Server, _ *client.Client) {
		var slow atomic.Bool
		c := startWrapped(t, s, func(conn net.Conn) net.Conn { return slowWriter{conn, &slow} })
		acquire(t, c, "ledger")

		var other sync.WaitGroup
		other.Go(func() {
			time.Sleep(time.Millisecond)
			slow.Store(true)
			_, _, err := c.Acquire(cancelledAfter(2*time.Millisecond), "ledger", minute)
			require.EqualError(t, err, indeterminate+"context canceled: node-0:1 has not read a request")
		})
		_, _, err := c.Acquire(cancelledAfter(2*time.Millisecond), "ledger", minute)
		require.EqualError(t, err, indeterminate+"context canceled: "+noReplyDue)
		other.Wait()
	})
}

// The node is blamed for not reading a request, even if the reply to an earlier one is overdue.
func TestErrorDuringWriteAfterOverdueReply(t *testing.T) {
	withDefaults(t, 1, func(t *testing.T, s *clienttest.Server, _ *client.Client) {
		var slow atomic.Bool
		var l logged
		l.ignoresRequests.Store(true)
		c := startWrapped(t, s, func(conn net.Conn) net.Conn {
			return slowWriter{&socket{Conn: conn, logged: &l}, &slow}
		})
		require.ErrorContains(t, try(c, time.Second), "node-0:1 has not answered")

		synctest.Wait()
		slow.Store(true)
		_, _, err := c.Acquire(cancelledAfter(2*time.Millisecond), "ledger", minute)
		require.ErrorContains(t, err, "context canceled: node-0:1 has not read a request")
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

// wrapConns returns a change of the options that passes each dialed connection through wrap.
func wrapConns(wrap func(net.Conn) net.Conn) func(*client.Options) {
	return func(o *client.Options) {
		dial := o.Dial
		o.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
			conn, err := dial(ctx, addr)
			return wrap(conn), err
		}
	}
}

// oneByte is a connection that returns one byte at a time.
type oneByte struct{ net.Conn }

func (c oneByte) Read(b []byte) (int, error) { return c.Conn.Read(b[:1]) }

func TestSingleBytes(t *testing.T) {
	change := wrapConns(func(conn net.Conn) net.Conn { return oneByte{conn} })
	inBubble(t, change, func(t *testing.T, _ *clienttest.Server, c *client.Client) {
		release(t, acquire(t, c, "key"), client.Released)
		require.EqualValues(t, 1, c.Stats().Dials)
	})
}

// endsWithGrant is a connection whose Read returns io.EOF together with the bytes of the grant of "key".
type endsWithGrant struct{ net.Conn }

func (c endsWithGrant) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if bytes.HasSuffix(b[:n], []byte("key\n")) {
		err = io.EOF
	}
	return n, err
}

// An io.Reader may return its last bytes together with an error, and they still count.
func TestBytesWithEOF(t *testing.T) {
	change := wrapConns(func(conn net.Conn) net.Conn { return endsWithGrant{conn} })
	inBubble(t, change, func(t *testing.T, _ *clienttest.Server, c *client.Client) {
		_, ok, err := c.Acquire(context.Background(), "key", minute)
		require.NoError(t, err)
		require.True(t, ok)
	})
}

// repeated returns a node that sends data until the client disconnects. It sleeps so that the fake clock advances.
func repeated(data string) func(net.Conn) {
	return func(conn net.Conn) {
		for err := error(nil); err == nil; time.Sleep(20 * time.Millisecond) {
			_, err = io.WriteString(conn, strings.Repeat(data, 1+4096/len(data)))
		}
	}
}

// badNodes violate the protocol in various ways.
var badNodes = map[string]func(net.Conn){
	"silent":            silent,
	"closes":            hangUp,
	"echoes":            func(conn net.Conn) { sends(string(exchange(conn, challenge)))(conn) },
	"reads nothing":     repeated(challenge),
	"speaks HTTP":       repeated("HTTP/1.1 400 Bad Request\r\n\r\n"),
	"ends no frame":     repeated("x"),
	"delays the check":  afterDigest(repeated(frame("keep-alive"))),
	"redirects":         afterDigest(repeated(frame("moved n1:1"))),
	"refuses":           afterDigest(repeated(frame("error auth_failed"))),
	"quotes the digest": afterDigest(repeated(frame("error secret," + digest))),
	"sends notices":     afterRequest(repeated(frame("notice n1:1"))),
	"grants to others":  afterRequest(repeated(frame("granted key, token 7, owner 1"))),
}

// Whatever a node does, every acquire returns in time with exactly one outcome, Close leaks nothing, and the secret
// and its digest appear in no error or log.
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
					Addrs: []string{"n1:1"}, Secret: "secret", Dial: network.Dial,
					Grace: 20 * time.Millisecond, WriteStall: 100 * time.Millisecond,
					CloseGrace: 300 * time.Millisecond, ConnectTimeout: 2 * time.Second,
					Logger: slog.New(slog.NewTextHandler(&log, debug)),
				})
				require.NoError(t, err)
				for end := time.Now().Add(3 * time.Minute); time.Now().Before(end); time.Sleep(time.Second) {
					began := time.Now()
					_, ok, err := c.Acquire(context.Background(), "key", within(10*time.Millisecond))
					require.False(t, ok)
					require.True(t, errors.Is(err, client.ErrNotSent) != errors.Is(err, client.ErrIndeterminate))
					require.NotContains(t, err.Error(), "secret")
					require.NotContains(t, err.Error(), digest)
					require.LessOrEqual(t, time.Since(began), 3021*time.Millisecond, "ConnectTimeout + 1s + Grace")
					if c.Stats().Dials > long.N[uint64](10, 30) {
						break // The backoff has reached its cap, so further dials only repeat.
					}
				}
				require.Greater(t, c.Stats().Dials, uint64(5))
				require.LessOrEqual(t, c.Stats().Connections, defaults.MaxClosing)
				began := time.Now()
				require.NoError(t, c.Close(context.Background()))
				require.LessOrEqual(t, time.Since(began), 300*time.Millisecond, "CloseGrace")
				require.NoError(t, listener.Close())
				running.Wait()
				require.Contains(t, log.String(), "msg=connected")
				require.Contains(t, log.String(), `msg="connection ended"`)
				require.NotContains(t, log.String(), "secret")
				require.NotContains(t, log.String(), digest)
			})
		})
	}
}

// A node gets the digest only if its certificate is trusted.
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
		{"[::1%lo]:1", &tls.Config{RootCAs: trusted}, ""},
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
					io.WriteString(conn, challenge)
					io.Copy(&received, conn)
					raw.Close()
				}
			})
			cl, err := client.New(client.Options{Addrs: strings.Fields(c.addrs), Secret: "secret",
				Dial: func(ctx context.Context, _ string) (net.Conn, error) { return network.Dial(ctx, addr) },
				TLS:  c.config})
			require.NoError(t, err)
			_, _, err = cl.Acquire(context.Background(), "key", within(time.Second))
			require.ErrorContains(t, err, c.want)
			require.NoError(t, cl.Close(context.Background()))
			require.NoError(t, listener.Close())
			reading.Wait()
			trusts := c.config != nil && c.want == ""
			require.Equal(t, trusts, strings.HasPrefix(received.String(), greeting), received.String())
		})
	}
}
