package client_test

import (
	"context"
	"fmt"
	"io"
	"net"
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

// A steadyNode is the way to a node that executes one request per cost, in order, and loses nothing. It reads
// requests at once, like a socket with room in its buffer. It forgets those of a connection that has been closed.
type steadyNode struct {
	srv  *clienttest.Server
	cost time.Duration
}

func (n *steadyNode) dial(ctx context.Context, addr string) (net.Conn, error) {
	node, err := n.srv.Network.Dial(ctx, addr)
	if err != nil {
		return nil, err
	}
	near, far := net.Pipe()
	requests := make(chan []byte, 1<<14)
	var closed atomic.Bool
	go func() { io.Copy(far, node); far.Close() }()
	go func() {
		defer close(requests)
		defer closed.Store(true)
		var data []byte
		parse, buf := wire.Parser(wire.ParseDigest), make([]byte, 1<<16)
		for {
			size, err := far.Read(buf)
			if err != nil {
				return
			}
			for data = append(data, buf[:size]...); ; parse = wire.ParseRequest {
				size, _ := parse(data, new(wire.Message))
				if size == 0 {
					break
				}
				requests <- data[:size:size]
				data = data[size:]
			}
		}
	}()
	go func() {
		defer node.Close()
		for request := range requests {
			if !closed.Load() {
				time.Sleep(n.cost)
				node.Write(request)
			}
		}
	}()
	return near, nil
}

// 1,000 callers want 1,000 free locks, and will wait for a second. The node answers without a pause, but needs 5 or 20
// s for them all. Callers whose reply is late may fail. But the connection works, and the grants that nobody took must
// be returned (rule overdue).
func TestSteadyNodeKeepsItsConnection(t *testing.T) {
	for _, cost := range []time.Duration{5 * time.Millisecond, 20 * time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			node := &steadyNode{srv: clienttest.New(clienttest.Options{}), cost: cost}
			t.Cleanup(node.srv.Close)
			c := start(t, client.Options{Addrs: node.srv.Addrs, Dial: node.dial, MaxAcquires: 1000})

			var callers sync.WaitGroup
			for i := range 1000 {
				callers.Go(func() {
					o := client.AcquireOptions{Wait: time.Second, Lease: 5 * time.Minute}
					c.Do(background, fmt.Sprint("k", i), o, func(context.Context, *client.Grant) error { return nil })
				})
			}
			callers.Wait()
			time.Sleep(time.Minute)
			require.EqualValues(t, 1, c.Stats().Dials)
			require.Zero(t, node.srv.Status().Locks)
		})
	}
}
