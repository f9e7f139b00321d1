package client_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/client"
	"ticketing/client/clienttest"
)

// A fakeNetwork stands behind the default dialer. Every name has one address for each of its hosts, except for those
// that are nil. All other addresses refuse connections.
type fakeNetwork struct {
	server *clienttest.Server
	lookup time.Duration // how long a lookup takes
	hosts  []host
	stray  func(addr string) // if not nil, is called for each dial to any other address
}

// A host answers an attempt to connect to it.
type host func(ctx context.Context, s *clienttest.Server) (net.Conn, error)

func healthy(ctx context.Context, s *clienttest.Server) (net.Conn, error) {
	return s.Network.Dial(ctx, s.Addrs[0])
}

func dropsPackets(ctx context.Context, _ *clienttest.Server) (net.Conn, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

func refuses(context.Context, *clienttest.Server) (net.Conn, error) { return nil, syscall.ECONNREFUSED }

// frozen accepts the connection, as the kernel does for a process that is stopped.
func frozen(context.Context, *clienttest.Server) (net.Conn, error) {
	near, far := net.Pipe()
	go silent(far)
	return near, nil
}

func (n *fakeNetwork) LookupIPAddr(ctx context.Context, name string) (ips []net.IPAddr, _ error) {
	select {
	case <-time.After(n.lookup):
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if len(n.hosts) == 0 {
		return nil, &net.DNSError{Name: name, Err: "no such host"}
	}
	for i, h := range n.hosts {
		if h != nil {
			ips = append(ips, net.IPAddr{IP: net.IPv4(127, 0, 0, byte(i))})
		}
	}
	return ips, nil
}

func (n *fakeNetwork) DialContext(ctx context.Context, _, addr string) (net.Conn, error) {
	var i int
	if _, err := fmt.Sscanf(addr, "127.0.0.%d:5225", &i); err != nil {
		return nil, err
	}
	if i >= len(n.hosts) || n.hosts[i] == nil {
		if n.stray != nil {
			n.stray(addr)
		}
		return refuses(ctx, n.server)
	}
	return n.hosts[i](ctx, n.server)
}

// byName runs test with a client that has the default options, and reaches a healthy node through n.
func byName(t *testing.T, n fakeNetwork, test func(t *testing.T, c *client.Client, warnings *strings.Builder)) {
	synctest.Test(t, func(t *testing.T) {
		n.server = clienttest.New(clienttest.Options{})
		t.Cleanup(n.server.Close)
		o := client.Options{Addrs: []string{"locks.test:5225"}}
		o.SetNetwork(&n)
		warnings := logWarnings(&o)
		test(t, start(t, o), warnings)
	})
}

// logWarnings makes a client log at the level Warn. Read the log once the client is closed.
func logWarnings(o *client.Options) *strings.Builder {
	var log strings.Builder
	o.Logger = slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelWarn}))
	return &log
}

func TestConnectsByName(t *testing.T) {
	const ms = time.Millisecond
	limit := defaults.DialTimeout // It doubles after each dial that times out.
	for name, tc := range map[string]struct {
		network fakeNetwork
		within  time.Duration // not counting the backoffs
		dials   uint64
	}{
		"a quick lookup":              {fakeNetwork{lookup: limit / 2, hosts: []host{healthy}}, limit / 2, 1},
		"a lookup beyond DialTimeout": {fakeNetwork{lookup: limit + ms, hosts: []host{healthy}}, 2*limit + ms, 2},
		"a very slow lookup":          {fakeNetwork{lookup: 5 * limit, hosts: []host{healthy}}, 12 * limit, 4},
		"the first address refuses":   {fakeNetwork{hosts: []host{refuses, healthy}}, 0, 1},
		"the first address is silent": {fakeNetwork{hosts: []host{dropsPackets, healthy}}, 250 * ms, 1},
		"two addresses are silent":    {fakeNetwork{hosts: []host{dropsPackets, dropsPackets, healthy}}, 500 * ms, 1},
		"two addresses are frozen":    {fakeNetwork{hosts: []host{frozen, frozen, healthy}}, 3 * limit, 3},
	} {
		t.Run(name, func(t *testing.T) {
			byName(t, tc.network, func(t *testing.T, c *client.Client, _ *strings.Builder) {
				began := time.Now()
				acquire(t, c, "key")
				require.LessOrEqual(t, time.Since(began), tc.within+backoffs(defaults.Backoff.Lost, int(tc.dials)-1))
				require.Equal(t, tc.dials, c.Stats().Dials)
			})
		})
	}
}

// Each dial here ends before it gets to the healthy address, unless it starts where the one before it has stopped.
func TestCloseGetsPastSilentAddresses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := clienttest.New(clienttest.Options{})
		t.Cleanup(s.Close)
		o := client.Options{Addrs: []string{"locks.test:5225"}, CloseGrace: time.Second}
		o.SetNetwork(&fakeNetwork{server: s, hosts: []host{healthy, dropsPackets, dropsPackets}})
		c := start(t, o)
		grant := acquire(t, c, "key")
		s.Network.Reset()
		time.Sleep(time.Second)

		go grant.Release(background)
		synctest.Wait()
		require.NoError(t, c.Close(background))
	})
}

// Both addresses accept connections, but the first is slow enough for the second to be tried too.
func TestAddressesTakeTurns(t *testing.T) {
	var won []int
	hangsUp := func(id int, delay time.Duration) host {
		return func(ctx context.Context, _ *clienttest.Server) (net.Conn, error) {
			select {
			case <-time.After(delay):
			case <-ctx.Done():
				return nil, ctx.Err()
			}
			won = append(won, id)
			near, far := net.Pipe()
			return near, far.Close()
		}
	}
	n := fakeNetwork{hosts: []host{hangsUp(0, 300*time.Millisecond), hangsUp(1, 100*time.Millisecond)}}
	byName(t, n, func(t *testing.T, c *client.Client, _ *strings.Builder) {
		require.Error(t, try(c, time.Second))
		require.NoError(t, c.Close(background))
		require.Equal(t, []int{0, 1, 0, 1, 0, 1}, won[:6])
	})
}

// An address that connects after another has won would otherwise stay open for ever.
func TestLateAddressIsClosed(t *testing.T) {
	var far net.Conn
	late := func(context.Context, *clienttest.Server) (near net.Conn, _ error) {
		time.Sleep(300 * time.Millisecond)
		near, far = net.Pipe()
		return near, nil
	}
	byName(t, fakeNetwork{hosts: []host{late, healthy}}, func(t *testing.T, c *client.Client, _ *strings.Builder) {
		acquire(t, c, "key")
		require.Error(t, far.SetDeadline(time.Now()), "the connection is open")
	})
}

func TestDialFailureIsNamedAndLoggedOnce(t *testing.T) {
	for obstacle, n := range map[string]fakeNetwork{
		"the lookup of its name takes too long": {lookup: time.Hour},
		"lookup locks.test: no such host":       {},
		"connection refused":                    {hosts: []host{refuses, refuses}},
		"it takes too long":                     {hosts: []host{dropsPackets}},
	} {
		byName(t, n, func(t *testing.T, c *client.Client, warnings *strings.Builder) {
			for range 10 {
				err := try(c, time.Second)
				require.EqualError(t, err, notSent+"timed out: cannot connect to locks.test:5225: "+obstacle)
			}
			require.NoError(t, c.Close(background))
			require.Equal(t, 1, strings.Count(warnings.String(), "connection ended"), warnings)
			require.Contains(t, warnings.String(), obstacle)
		})
	}
}

func TestEachNewDialFailureIsLogged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := clienttest.New(clienttest.Options{})
		t.Cleanup(s.Close)
		var n atomic.Pointer[fakeNetwork]
		o := client.Options{Addrs: []string{"locks.test:5225"}, DialTimeoutMax: defaults.DialTimeout}
		o.SetNetwork(changingNetwork{&n})
		warnings := logWarnings(&o)
		c := start(t, o)

		unreachable := func(context.Context, *clienttest.Server) (net.Conn, error) { return nil, syscall.EHOSTUNREACH }
		for _, next := range []fakeNetwork{
			{hosts: []host{refuses}}, {hosts: []host{unreachable}}, {}, {lookup: time.Hour},
			{hosts: []host{dropsPackets}}, {hosts: []host{frozen}},
			{hosts: []host{refuses}}, // not new
			{hosts: []host{healthy}, server: s},
			{hosts: []host{refuses}}, // a new outage
		} {
			n.Store(&next)
			s.Network.Reset()
			synctest.Wait()
			require.Equal(t, next.server != nil, try(c, time.Second) == nil)
		}

		require.NoError(t, c.Close(background))
		lines := strings.Split(strings.TrimSpace(warnings.String()), "\n")
		want := []string{
			syscall.ECONNREFUSED.Error(), "leader unavailable", syscall.EHOSTUNREACH.Error(), "no such host",
			"the lookup of its name", "it takes too long", "has not sent a challenge", "leader unavailable",
		}
		require.Len(t, lines, len(want))
		for i, obstacle := range want {
			require.Contains(t, lines[i], obstacle)
		}
	})
}

// A node comes back under the same name with another address, as a pod does. The old address may even belong to another
// service by then, so the client must not dial it, even if the new one is slow.
func TestNameMovesToAnotherAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := clienttest.New(clienttest.Options{})
		t.Cleanup(s.Close)
		var current atomic.Pointer[fakeNetwork]
		o := client.Options{Addrs: []string{"locks.test:5225"}}
		o.SetNetwork(changingNetwork{&current})
		c := start(t, o)

		slow := func(ctx context.Context, s *clienttest.Server) (net.Conn, error) {
			time.Sleep(defaults.DialTimeout / 2)
			return healthy(ctx, s)
		}
		stray := func(addr string) { t.Errorf("the client dialed %s, which the name no longer has", addr) }
		for move, hosts := range [][]host{{healthy}, {nil, healthy}, {nil, nil, slow}} {
			current.Store(&fakeNetwork{server: s, hosts: hosts, stray: stray})
			acquire(t, c, fmt.Sprint("key", move))
			require.EqualValues(t, move+1, c.Stats().Dials)
			s.Network.Reset()
			synctest.Wait()
		}
	})
}

// A changingNetwork is whichever fakeNetwork was stored last.
type changingNetwork struct{ *atomic.Pointer[fakeNetwork] }

func (n changingNetwork) LookupIPAddr(ctx context.Context, name string) ([]net.IPAddr, error) {
	return n.Load().LookupIPAddr(ctx, name)
}

func (n changingNetwork) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	return n.Load().DialContext(ctx, network, addr)
}

// withDown returns the options of a client of s, for which one node refuses connections.
func withDown(s *clienttest.Server, node int) client.Options {
	o := s.ClientOptions()
	o.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
		if addr == s.Addrs[node] {
			return nil, syscall.ECONNREFUSED
		}
		return s.Network.Dial(ctx, addr)
	}
	return o
}

func TestNodeThatIsDownDoesNotHideUnknownLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := clienttest.New(clienttest.Options{Nodes: 3})
		t.Cleanup(s.Close)
		o := withDown(s, 2)
		o.Addrs = s.Addrs[1:]
		c := start(t, o)
		for range 20 {
			require.ErrorIs(t, try(c, time.Second), client.ErrNotConfigured)
		}
	})
}

func TestFormerLeaderIsNotBlamed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := clienttest.New(clienttest.Options{Nodes: 3})
		t.Cleanup(s.Close)
		c := start(t, withDown(s, 0))
		require.ErrorContains(t, try(c, time.Second), "cannot connect to "+s.Addrs[0])

		// Without a leader, an error names the node that was tried last.
		s.SetLeader(-1)
		var errs error
		for i := 0; i < 100 && !errors.Is(errs, client.ErrNoLeader); i++ {
			errs = errors.Join(errs, try(c, time.Second))
		}
		require.ErrorIs(t, errs, client.ErrNoLeader)
	})
}

// A client that has got through before has the right setting for TLS.
func TestSilentNodeOfKnownServiceNeedsNoTLS(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, s *clienttest.Server, c *client.Client) {
		acquire(t, c, "key")
		s.SetStall(0, clienttest.BeforeChallenge)
		s.Network.Reset()
		synctest.Wait()
		_, _, err := c.Acquire(timeout(t, time.Second), "ledger", minute)
		require.EqualError(t, err, notSent+"timed out: "+s.Addrs[0]+" has not completed the handshake")
	})
}

// The leader takes 5 s to accept a connection. One follower redirects to it, and the other is cut off.
func TestSlowLeaderIsReachedDespiteNoLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, cutOff := clienttest.New(clienttest.Options{Nodes: 3}), clienttest.New(clienttest.Options{})
		t.Cleanup(s.Close)
		t.Cleanup(cutOff.Close)
		cutOff.SetLeader(-1)
		c := start(t, client.Options{Addrs: s.Addrs, Dial: func(ctx context.Context, addr string) (net.Conn, error) {
			switch addr {
			case s.Addrs[0]:
				select {
				case <-time.After(5 * time.Second):
				case <-ctx.Done():
					return nil, ctx.Err()
				}
			case s.Addrs[1]:
				return healthy(ctx, cutOff)
			}
			return s.Network.Dial(ctx, addr)
		}})
		require.NoError(t, try(c, 20*time.Second))
	})
}

// nearAndFar returns a client for which only the last node answers at once. It has no leader until isHealed is set, and
// until then a dial to another node takes farDial.
func nearAndFar(t *testing.T, farDial time.Duration, isHealed *atomic.Bool) *client.Client {
	s, cutOff := clienttest.New(clienttest.Options{Nodes: 3}), clienttest.New(clienttest.Options{})
	t.Cleanup(s.Close)
	t.Cleanup(cutOff.Close)
	cutOff.SetLeader(-1)
	return start(t, client.Options{Addrs: s.Addrs, Dial: func(ctx context.Context, addr string) (net.Conn, error) {
		switch {
		case isHealed.Load():
		case addr == s.Addrs[2]:
			return healthy(ctx, cutOff)
		default:
			select {
			case <-time.After(farDial):
			case <-ctx.Done():
				return nil, ctx.Err()
			}
		}
		return s.Network.Dial(ctx, addr)
	}})
}

func TestFarNodesAreReachedDespiteNearNoLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		require.NoError(t, try(nearAndFar(t, 20*time.Second, new(atomic.Bool)), 5*time.Minute))
	})
}

// Patience with nodes that may be slow must not delay the recovery from a minute in which they were down.
func TestReturnOfMajorityIsNoticedSoon(t *testing.T) {
	for outage := time.Second; outage <= time.Minute; outage += time.Second {
		synctest.Test(t, func(t *testing.T) {
			var isHealed atomic.Bool
			c, healedAt := nearAndFar(t, never, &isHealed), time.Now().Add(outage)
			time.AfterFunc(outage, func() { isHealed.Store(true) })
			require.NoError(t, try(c, time.Hour))
			require.Less(t, time.Since(healedAt), 7*time.Second, "a dial of 4 s and a backoff, after %v", outage)
		})
	}
}

// A call can end before the first dial has timed out.
func TestLookupInProgressIsNamed(t *testing.T) {
	byName(t, fakeNetwork{lookup: time.Hour}, func(t *testing.T, c *client.Client, _ *strings.Builder) {
		_, _, err := c.Acquire(timeout(t, time.Second), "ledger", minute)
		require.ErrorContains(t, err, "the DNS lookup is still in progress")
	})
}

// The follower has redirected the client, and the leader has not failed yet.
func TestSilentLeaderIsNamed(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, s *clienttest.Server, c *client.Client) {
		s.SetLeader(1)
		s.SetStall(1, clienttest.AfterChallenge)
		_, _, err := c.Acquire(timeout(t, time.Second), "ledger", minute)
		require.EqualError(t, err, notSent+"timed out: "+s.Addrs[1]+" has not completed the handshake")
	})
}

// A queue admits one connection every 10 ms, in the order of arrival. Like a node that does TLS handshakes, it also
// spends that time on connections whose client has left.
type queue struct {
	server *clienttest.Server

	mu   sync.Mutex
	free time.Time // when the last connection in the queue is admitted
}

func (q *queue) dial(ctx context.Context, addr string) (net.Conn, error) {
	if addr == q.server.Addrs[0] {
		select {
		case <-time.After(q.join()):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	return q.server.Network.Dial(ctx, addr)
}

// join returns how long a new connection has to wait.
func (q *queue) join() time.Duration {
	const cost, backlog = 10 * time.Millisecond, 4096
	q.mu.Lock()
	defer q.mu.Unlock()

	wait := max(0, time.Until(q.free)) + cost
	if wait > backlog*cost {
		return time.Hour
	}
	q.free = time.Now().Add(wait)
	return wait
}

// After a restart of the leader, 800 clients come at once. It could admit them all in 8 s, if none gave up its place.
// The followers answer at once, which must not make the clients impatient again.
func TestCrowdGetsIn(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		synctest.Test(t, func(t *testing.T) {
			s := clienttest.New(clienttest.Options{Nodes: nodes})
			t.Cleanup(s.Close)
			q := &queue{server: s}
			ctx := timeout(t, time.Minute)

			errs := make([]error, 800)
			var clients sync.WaitGroup
			for i := range errs {
				c := start(t, client.Options{Addrs: s.Addrs, Dial: q.dial})
				clients.Go(func() { _, _, errs[i] = c.Acquire(ctx, fmt.Sprint("key", i), minute) })
			}
			clients.Wait()
			require.NoError(t, errors.Join(errs...))
		})
	}
}
