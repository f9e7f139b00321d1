package client

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// keepAlive makes the operating system detect a dead idle connection within 25s.
var keepAlive = net.KeepAliveConfig{Enable: true, Idle: 10 * time.Second, Interval: 5 * time.Second, Count: 3}

// A dialFunc connects to addr, updating progress as it goes.
type dialFunc func(ctx context.Context, addr string, progress *dialProgress) (net.Conn, error)

// dialProgress records how far a dial has progressed, so that a timeout error can report which stage stalled.
type dialProgress struct {
	lookingUp atomic.Bool // the DNS lookup has started but not succeeded
	connected atomic.Bool // the transport is up, so only TLS is left
}

// dialer returns Options.Dial, or a TCP dialer if that is nil, wrapped so that it never returns (nil, nil).
func (o *Options) dialer() dialFunc {
	dial := newTCPDialer(o.network).dial
	if own := o.Dial; own != nil {
		dial = func(ctx context.Context, addr string, _ *dialProgress) (net.Conn, error) { return own(ctx, addr) }
	}

	return func(ctx context.Context, addr string, progress *dialProgress) (net.Conn, error) {
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		stream, err := dial(ctx, addr, progress)
		if stream == nil && err == nil {
			err = errors.New("Options.Dial returned neither a connection nor an error")
		}
		progress.connected.Store(err == nil)
		return stream, err
	}
}

// A network abstracts the resolver and socket calls used by the default dialer.
type network interface {
	LookupIPAddr(ctx context.Context, host string) ([]net.IPAddr, error)
	DialContext(ctx context.Context, network, addr string) (net.Conn, error)
}

// attemptDelay is how long to wait for one of a host's IP addresses to connect before also dialing the next (RFC 8305,
// section 5).
const attemptDelay = 250 * time.Millisecond

// A tcpDialer is the default dialer. If a host has several IP addresses, it dials them concurrently and uses the first
// that connects. A plain net.Dialer would get stuck if the first address were unresponsive: every dial would start with
// that address and wait until the context was cancelled.
type tcpDialer struct {
	network network

	mu sync.Mutex
	// used maps each entry in Options.Addrs to the IP addresses tried so far, most recent last.
	used map[string][]string
}

// newTCPDialer returns a dialer that uses n, or the real network if n is nil.
func newTCPDialer(n network) *tcpDialer {
	if n == nil {
		n = struct {
			*net.Resolver
			*net.Dialer
		}{net.DefaultResolver, &net.Dialer{KeepAliveConfig: keepAlive}}
	}
	return &tcpDialer{network: n, used: map[string][]string{}}
}

func (d *tcpDialer) dial(ctx context.Context, addr string, progress *dialProgress) (net.Conn, error) {
	host, port, _ := net.SplitHostPort(addr) // already validated by New
	if _, err := netip.ParseAddr(host); err == nil {
		return d.network.DialContext(ctx, "tcp", addr)
	}

	progress.lookingUp.Store(true)
	ips, err := d.network.LookupIPAddr(ctx, host)
	if len(ips) == 0 {
		return nil, cmp.Or(err, error(&net.DNSError{Name: host, Err: "no address"}))
	}
	progress.lookingUp.Store(false)

	targets := make([]string, len(ips))
	for i, ip := range ips {
		targets[i] = net.JoinHostPort(ip.String(), port)
	}
	d.sortByUse(addr, targets)
	winner, started := d.race(ctx, targets)
	for _, target := range targets[:started] {
		d.noteUse(addr, target)
	}
	if winner.err == nil {
		d.noteUse(addr, winner.target)
	}
	return winner.conn, winner.err
}

// sortByUse orders targets from least to most recently tried, so that every address gets a turn. With a fixed order, a
// bad first address could keep the others from ever being used. For example, it might always connect first and then
// fail, or it might hang until the dial times out.
func (d *tcpDialer) sortByUse(addr string, targets []string) {
	d.mu.Lock()
	defer d.mu.Unlock()

	used := slices.DeleteFunc(d.used[addr], func(old string) bool { return !slices.Contains(targets, old) })
	d.used[addr] = used
	slices.SortStableFunc(targets, func(a, b string) int { return slices.Index(used, a) - slices.Index(used, b) })
}

func (d *tcpDialer) noteUse(addr, target string) {
	d.mu.Lock()
	defer d.mu.Unlock()

	others := slices.DeleteFunc(d.used[addr], func(old string) bool { return old == target })
	d.used[addr] = append(others, target)
}

// An attempt is the result of connecting to one address.
type attempt struct {
	target string
	conn   net.Conn
	err    error
}

// race dials the targets concurrently, with staggered starts. It returns the first successful attempt (or the first
// failure, if none succeeds) and the number of attempts started.
//
// Until ctx is done, a new attempt starts whenever an earlier one fails or attemptDelay elapses. Before returning, race
// cancels any remaining attempts and waits for them to finish.
func (d *tcpDialer) race(ctx context.Context, targets []string) (_ attempt, started int) {
	ctx, cancel := context.WithCancel(ctx)
	results := make(chan attempt)
	running := 0
	defer func() {
		cancel()
		for range running {
			if loser := <-results; loser.err == nil {
				loser.conn.Close()
			}
		}
	}()

	var failed attempt
	for {
		var next <-chan time.Time
		if started < len(targets) && ctx.Err() == nil {
			a := attempt{target: targets[started]}
			started++
			running++
			go func() {
				a.conn, a.err = d.network.DialContext(ctx, "tcp", a.target)
				results <- a
			}()
			next = time.After(attemptDelay)
		}
		if running == 0 {
			failed.err = cmp.Or(failed.err, ctx.Err())
			return failed, started
		}

		select {
		case <-next:
		case a := <-results:
			running--
			if a.err == nil {
				return a, started
			}
			if failed.err == nil {
				failed = a
			}
		}
	}
}

// secure wraps stream in TLS, if configured, and completes the handshake.
//
// To disconnect, the client closes stream rather than the TLS connection. Closing the TLS connection would send a
// close_notify alert, which can block if the peer is not reading. The protocol does not need the alert.
func (l *loop) secure(ctx context.Context, stream net.Conn, addr string) (net.Conn, error) {
	config := l.tls
	if config == nil {
		return stream, nil
	}

	if config.ServerName == "" {
		host, _, err := net.SplitHostPort(addr)
		if err != nil {
			host = addr
		}
		config = config.Clone()
		config.ServerName = host
	}

	conn := tls.Client(stream, config)
	return conn, conn.HandshakeContext(ctx)
}
