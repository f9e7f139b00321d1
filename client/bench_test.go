package client_test

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/client/clienttest"
	"ticketing/client/wire"
)

// A pair function acquires and releases the key of the given caller.
type pair func(caller int) error

func clientPair(tb testing.TB, s *clienttest.Server) pair {
	o := s.ClientOptions()
	o.Dial = nil // bypass the fault-injection layer
	c := start(tb, o)
	return func(caller int) error {
		g, _, err := c.Acquire(context.Background(), strconv.Itoa(caller), minute)
		if err == nil {
			_, err = g.Release(context.Background())
		}
		return err
	}
}

func doPair(tb testing.TB, s *clienttest.Server) pair {
	o := s.ClientOptions()
	o.Dial = nil
	c := start(tb, o)
	ctx := tb.Context() // can be cancelled, like a signal's context
	return func(caller int) error {
		_, err := c.Do(ctx, strconv.Itoa(caller), minute, nothing)
		return err
	}
}

// simple is a naive client that serves as a baseline: a mutex, a map of waiters, and one write per request.
type simple struct {
	mu      sync.Mutex
	conn    net.Conn
	waiters map[string]chan uint64 // by key, since each caller has its own
	owner   atomic.Uint64
}

func simplePair(tb testing.TB, s *clienttest.Server) pair {
	conn, err := net.Dial("tcp", s.Addrs[0])
	require.NoError(tb, err)
	tb.Cleanup(func() { conn.Close() })

	var m wire.Message
	require.True(tb, scanFrames(conn, wire.ParseChallenge, &m).Scan())
	answer := wire.Digest("", m.Text)
	_, err = conn.Write(wire.Append(nil, &wire.Message{Op: wire.OpDigest, Text: answer[:]}))
	require.NoError(tb, err)

	c := &simple{conn: conn, waiters: map[string]chan uint64{}}
	go c.read()
	return func(caller int) error {
		key := []byte(strconv.Itoa(caller))
		token, err := c.roundTrip(&wire.Message{Op: wire.OpAcquire, Key: key, Owner: c.owner.Add(1), Lease: 60})
		if err == nil {
			_, err = c.roundTrip(&wire.Message{Op: wire.OpRelease, Key: key, Token: token})
		}
		return err
	}
}

// scanFrames returns a scanner that decodes each frame into m.
func scanFrames(conn net.Conn, parse wire.Parser, m *wire.Message) *bufio.Scanner {
	in := bufio.NewScanner(conn)
	in.Split(func(data []byte, _ bool) (int, []byte, error) {
		n, err := parse(data, m)
		if n == 0 {
			return 0, nil, err
		}
		return n, data[:n], nil
	})
	return in
}

// roundTrip sends a request and returns the token of its reply.
func (c *simple) roundTrip(m *wire.Message) (uint64, error) {
	waiter := make(chan uint64, 1)
	c.mu.Lock()
	c.waiters[string(m.Key)] = waiter
	_, err := c.conn.Write(wire.Append(nil, m))
	c.mu.Unlock()
	if err != nil {
		return 0, err
	}
	return <-waiter, nil
}

func (c *simple) read() {
	var m wire.Message
	for in := scanFrames(c.conn, wire.ParseReply, &m); in.Scan(); {
		c.mu.Lock()
		c.waiters[string(m.Key)] <- m.Token
		delete(c.waiters, string(m.Key))
		c.mu.Unlock()
	}
}

// BenchmarkPairs measures uncontended acquire-release throughput, with one caller and with many. The figures include
// the server's time and allocations.
func BenchmarkPairs(b *testing.B) {
	for _, c := range []struct {
		name string
		new  func(testing.TB, *clienttest.Server) pair
	}{{"client", clientPair}, {"do", doPair}, {"simple", simplePair}} {
		for _, callers := range []int{1, 64} {
			b.Run(fmt.Sprintf("%s/callers=%d", c.name, callers), func(b *testing.B) {
				s := clienttest.New(clienttest.Options{TCP: true})
				defer s.Close()
				pair := c.new(b, s)
				b.ReportAllocs()
				b.ResetTimer()
				run(b, pair, callers, b.N)
				b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "pairs/s")
				require.EqualValues(b, b.N, s.Status().Released)
			})
		}
	}
}

// run executes n pairs, spread over the given number of concurrent callers.
func run(tb testing.TB, pair pair, callers, n int) {
	var next atomic.Int64
	var running sync.WaitGroup
	for i := range callers {
		running.Go(func() {
			for next.Add(1) <= int64(n) {
				if err := pair(i); err != nil {
					tb.Error(err)
				}
			}
		})
	}
	running.Wait()
}
