package live

import (
	"bufio"
	"cmp"
	"context"
	"io"
	"net"
	"slices"
	"sync"

	"ticketing/client/clienttest"
	"ticketing/client/wire"
	"ticketing/model/trace"
	"ticketing/model/wire03"
)

// proxyConnsMax limits the number of concurrent proxied connections per node. Additional connections wait.
const proxyConnsMax = 64

// A proxy injects network faults between the service and a client in another process. It listens on one loopback
// address per node.
type proxy struct {
	nodes   []string
	addrs   []string // addrs[i] forwards to nodes[i]
	wire    trace.Wire
	network *faultyNetwork
	stop    context.CancelFunc
	running sync.WaitGroup
}

func newProxy(nodes []string, w trace.Wire, faults clienttest.Faults) (*proxy, error) {
	ctx, stop := context.WithCancel(context.Background())
	p := &proxy{nodes: nodes, wire: w, stop: stop}
	p.network = newFaultyNetwork(p.dial, w, faults)

	var listeners []net.Listener
	for range nodes {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			stop()
			return nil, err
		}
		context.AfterFunc(ctx, func() { l.Close() })
		listeners = append(listeners, l)
		p.addrs = append(p.addrs, l.Addr().String())
	}
	for i, l := range listeners {
		for range proxyConnsMax {
			p.running.Go(func() { p.serve(ctx, l, nodes[i]) })
		}
	}
	return p, nil
}

func (p *proxy) close() {
	p.stop()
	p.running.Wait()
}

// serve accepts connections from l and relays them to node, one at a time.
func (p *proxy) serve(ctx context.Context, l net.Listener, node string) {
	for {
		near, err := l.Accept()
		if err != nil {
			return
		}
		p.relay(ctx, near, node)
	}
}

// relay dials node and copies data between it and near until either side closes.
func (p *proxy) relay(ctx context.Context, near net.Conn, node string) {
	defer near.Close()
	far, err := p.network.dial(ctx, node)
	if err != nil {
		return
	}
	defer far.Close()

	ctx, end := context.WithCancel(ctx)
	pipe := func(to, from net.Conn) {
		defer end()
		io.Copy(to, from)
	}
	p.running.Go(func() { pipe(far, near) })
	p.running.Go(func() { pipe(near, far) })
	<-ctx.Done()
}

func (p *proxy) dial(ctx context.Context, node string) (net.Conn, error) {
	conn, err := clienttest.DialTCP(ctx, node)
	if err != nil || p.wire == trace.Wire04 { // Wire 0.4 hints are node indexes, so they need no rewriting.
		return conn, err
	}
	c := &hintConn{Conn: conn, proxy: p, parse: wire03.ParseChallenge, frames: bufio.NewScanner(conn)}
	c.frames.Split(c.translate)
	return c, nil
}

// A hintConn rewrites the leader hints on a connection so that they point to the proxy. Otherwise, the client would
// either ignore the hints or bypass the proxy. The connection must use wire format 0.3.
type hintConn struct {
	net.Conn
	proxy  *proxy
	parse  wire.Parser // parses the next frame; nil after an invalid frame
	frames *bufio.Scanner
	unread []byte
}

func (c *hintConn) Read(b []byte) (int, error) {
	if len(c.unread) == 0 {
		if !c.frames.Scan() {
			return 0, cmp.Or(c.frames.Err(), io.EOF)
		}
		c.unread = c.frames.Bytes()
	}
	n := copy(b, c.unread)
	c.unread = c.unread[n:]
	return n, nil
}

// translate is a bufio.SplitFunc that returns all complete frames in data, with leader hints rewritten. Once it sees an
// invalid frame, it passes the rest of the stream through unchanged.
func (c *hintConn) translate(data []byte, _ bool) (used int, out []byte, _ error) {
	for c.parse != nil {
		var m wire.Message
		n, err := c.parse(data[used:], &m)
		if err != nil {
			break
		}
		if n == 0 {
			return used, out, nil
		}
		if i := slices.Index(c.proxy.nodes, string(m.Text)); i >= 0 && (m.Op == wire.OpMoved || m.Op == wire.OpNotice) {
			m.Text = []byte(c.proxy.addrs[i])
		}
		out = wire03.Append(out, &m)
		used += n
		c.parse = wire03.ParseReply
	}
	c.parse = nil
	return len(data), append(out, data[used:]...), nil
}
