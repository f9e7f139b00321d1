package main

import (
	"bytes"
	"context"
	"net"
	"os/exec"
	"sync"
	"testing"
	"time"

	"github.com/go-redsync/redsync/v4"
	"github.com/go-redsync/redsync/v4/redis/goredis/v9"
	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"google.golang.org/grpc"
)

// These tests reproduce the bugs that the README describes: two callers hold a lock at once, because an old release
// arrives late. If a test fails after an update, its bug has been fixed upstream.

// lateNetwork delays what one of its connections sends.
type lateNetwork struct {
	mu    sync.Mutex
	first func(b []byte) bool // reports whether the delay begins with this write; nil once it has begun
}

func (n *lateNetwork) dial(ctx context.Context, _, addr string) (net.Conn, error) {
	c, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
	return &lateConn{Conn: c, network: n}, err
}

func (n *lateNetwork) delayFrom(first func(b []byte) bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.first = first
}

type lateConn struct {
	net.Conn
	network *lateNetwork
	late    []byte
}

// Write keeps the bytes for a second if the delay has begun.
func (c *lateConn) Write(b []byte) (int, error) {
	c.network.mu.Lock()
	defer c.network.mu.Unlock()
	if c.late == nil {
		if c.network.first == nil || !c.network.first(b) {
			return c.Conn.Write(b)
		}
		c.network.first = nil
		c.Conn.SetReadDeadline(time.Now().Add(100 * time.Millisecond)) // then the client abandons the connection
		time.AfterFunc(time.Second, func() {
			c.network.mu.Lock()
			defer c.network.mu.Unlock()
			c.Conn.SetWriteDeadline(time.Time{})
			c.Conn.Write(c.late)
		})
	}
	c.late = append(c.late, b...)
	return len(b), nil
}

// SetReadDeadline keeps the client from extending the deadline once the delay has begun.
func (c *lateConn) SetReadDeadline(t time.Time) error {
	c.network.mu.Lock()
	defer c.network.mu.Unlock()
	if c.late != nil {
		return nil
	}
	return c.Conn.SetReadDeadline(t)
}

// Close lingers so that delayed bytes are still sent, as a kernel does.
func (c *lateConn) Close() error {
	time.AfterFunc(2*time.Second, func() { c.Conn.Close() })
	return nil
}

func startServer(t *testing.T, name string, command func(data, addr string) *exec.Cmd) string {
	skipUnlessInstalled(t, name)
	r, err := newRelay()
	require.NoError(t, err)
	s := &server{command: command, data: t.TempDir(), addr: r.server}
	require.NoError(t, s.start())
	t.Cleanup(s.kill)
	return r.server
}

func TestLateReleaseOfRedsync(t *testing.T) {
	addr := startServer(t, "redis-server", redisServer)
	client := redis.NewClient(&redis.Options{Addr: addr})
	ready := func() bool { return client.Ping(t.Context()).Err() == nil }
	require.Eventually(t, ready, 10*time.Second, 10*time.Millisecond)
	var n lateNetwork
	n.delayFrom(func(b []byte) bool { return bytes.Contains(b, []byte("evalsha")) })
	slow := redis.NewClient(&redis.Options{Addr: addr, Dialer: n.dial})
	first := redsync.New(goredis.NewPool(client)).NewMutex("printer")
	second := redsync.New(goredis.NewPool(slow)).NewMutex("printer")
	third := redsync.New(goredis.NewPool(client)).NewMutex("printer")

	require.NoError(t, first.Lock())
	time.AfterFunc(100*time.Millisecond, func() { first.Unlock() })
	require.NoError(t, second.Lock()) // the first try fails, and its release is late
	require.Error(t, third.TryLock())
	require.Eventually(t, func() bool { return third.TryLock() == nil }, 3*time.Second, 100*time.Millisecond)
	require.Greater(t, time.Until(second.Until()), 5*time.Second)
}

func TestLateUnlockOfEtcd(t *testing.T) {
	addr := startServer(t, "etcd", etcdServer)
	var n lateNetwork
	connect := func(options ...grpc.DialOption) *concurrency.Session {
		c, err := clientv3.New(clientv3.Config{Endpoints: []string{addr}, DialOptions: options})
		require.NoError(t, err)
		s, err := concurrency.NewSession(c)
		require.NoError(t, err)
		return s
	}
	slow := connect(grpc.WithContextDialer(func(ctx context.Context, addr string) (net.Conn, error) {
		return n.dial(ctx, "tcp", addr)
	}))
	other := concurrency.NewMutex(connect(), "printer")

	first := concurrency.NewMutex(slow, "printer")
	require.NoError(t, first.Lock(t.Context()))
	n.delayFrom(func([]byte) bool { return true })
	require.Error(t, first.Unlock(t.Context()))
	second := concurrency.NewMutex(slow, "printer")
	require.NoError(t, second.Lock(t.Context()))
	require.ErrorIs(t, other.TryLock(t.Context()), concurrency.ErrLocked)
	require.Eventually(t, func() bool { return other.TryLock(t.Context()) == nil }, 3*time.Second, 100*time.Millisecond)
	require.NoError(t, slow.Ctx().Err())
}
