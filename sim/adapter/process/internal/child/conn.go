package child

import (
	"net/netip"
	"slices"

	"ticketing/model/trace"
	"ticketing/sim/adapter"
)

// A conn is a connection between its dial and its end.
type conn struct {
	writable bool // it has opened, and has no write in flight
	plugged  bool // a send fell short, and the process waits to be told when to try again
	broken   bool // a write has failed
	closed   bool // by the process, which may only have shut it down
	freed    bool // the process has closed its socket
}

// handleNetwork passes an input on, if the process can observe it.
func (p *Process) handleNetwork(now trace.Time, in *adapter.Input) {
	c := p.conns[in.Conn]
	if c == nil || c.closed && in.Kind != adapter.Ended {
		return
	}

	switch in.Kind {
	case adapter.Opened:
		*c = conn{writable: true}
		p.resume(now, message{kind: kindOpened, conn: in.Conn})
	case adapter.Received:
		for data := range slices.Chunk(in.Data, dataMax) {
			p.resume(now, message{kind: kindReceived, conn: in.Conn, data: data})
		}
	case adapter.Wrote:
		waiting := c.plugged
		*c = conn{writable: true, broken: in.Failed}
		if waiting {
			p.resume(now, message{kind: kindWritable, conn: in.Conn})
		}
	case adapter.Ended:
		delete(p.conns, in.Conn)
		if !c.freed {
			p.sockets.Ended(in.Conn, max(p.now, now))
		}
		ending := kindEnded
		if in.Failed {
			ending = kindReset
		}
		p.resume(now, message{kind: ending, conn: in.Conn})
	}
}

func (p *Process) dial(id trace.ConnID, addr string) {
	if a, err := netip.ParseAddrPort(addr); err == nil { // some runtimes reach IPv4 through IPv6 sockets
		addr = netip.AddrPortFrom(a.Addr().Unmap(), a.Port()).String()
	}
	p.conns[id] = &conn{}
	p.effects = append(p.effects, adapter.Effect{Kind: adapter.Dial, Conn: id, Addr: addr})
}

// write returns how much of data the network accepts now, or -1 if it never will, and for how long the thread is then
// preempted. All that a connection accepts in one step becomes one Write. That may be empty: its Wrote still says when
// to try again.
func (p *Process) write(id trace.ConnID, data []byte) (n int, pause trace.Time) {
	c := p.conns[id]
	if c == nil || c.closed || c.broken {
		return -1, 0
	}
	if c.writable {
		c.writable = false
		p.effects = append(p.effects, adapter.Effect{Kind: adapter.Write, Conn: id})
	}
	i := slices.IndexFunc(p.effects, func(e adapter.Effect) bool { return e.Kind == adapter.Write && e.Conn == id })
	if i < 0 || c.plugged {
		c.plugged = true
		return 0, 0
	}

	n = len(data)
	if p.config.Reserve != nil {
		n, pause = p.config.Reserve(id, n)
	}
	p.effects[i].Data = append(p.effects[i].Data, data[:n]...)
	c.plugged = n < len(data)
	return n, pause
}

// noteRead reports that the process has read from a connection while one of its threads is preempted. One report for
// each step is enough.
func (p *Process) noteRead(id trace.ConnID) {
	noted := slices.ContainsFunc(p.effects, func(e adapter.Effect) bool { return e.Kind == adapter.Read && e.Conn == id })
	if c := p.conns[id]; c != nil && !c.closed && !noted {
		p.effects = append(p.effects, adapter.Effect{Kind: adapter.Read, Conn: id})
	}
}

// closeSocket notes that the process has closed the last descriptor of a connection, which may have ended long ago.
func (p *Process) closeSocket(id trace.ConnID) {
	if c := p.conns[id]; c != nil {
		c.freed = true
	}
	p.sockets.Closed(id)
}

// closeConn closes a connection, even if the process has only shut down its sending side.
func (p *Process) closeConn(id trace.ConnID, half bool) {
	c := p.conns[id]
	if c == nil {
		return
	}
	if !c.closed {
		c.closed = true
		p.effects = append(p.effects, adapter.Effect{Kind: adapter.Close, Conn: id, HalfClose: half})
		return
	}

	// Many runtimes shut a socket down just before they close it. A trace shows that as an ordinary close.
	i := slices.IndexFunc(p.effects, func(e adapter.Effect) bool { return e.Kind == adapter.Close && e.Conn == id })
	if i >= 0 && !half {
		p.effects[i].HalfClose = false
	}
}
