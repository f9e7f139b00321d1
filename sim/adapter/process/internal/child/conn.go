package child

import (
	"net/netip"
	"slices"

	"ticketing/model/trace"
	"ticketing/sim/adapter"
)

// A conn tracks a connection from the time it is dialed until it ends.
type conn struct {
	writable bool // the connection is open and has no write in flight
	plugged  bool // a send was not fully accepted, and the process is waiting to retry
	broken   bool // a write failed
	closed   bool // the process closed or shut down the connection
	freed    bool // the process closed the socket's last descriptor
}

// handleNetwork forwards a network input to the process, unless the process could not observe it.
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

// write offers data to the network and returns the number of bytes accepted, or -1 if the connection is closed or
// broken. It also returns how long the sending thread should pause afterward.
//
// All bytes accepted on a connection in one step are merged into a single Write effect. We emit the effect even if it
// is empty, because the process waits for the resulting Wrote input before trying again.
func (p *Process) write(id trace.ConnID, data []byte) (n int, pause trace.Time) {
	c := p.conns[id]
	if c == nil || c.closed || c.broken {
		return -1, 0
	}
	if c.writable {
		c.writable = false
		p.effects = append(p.effects, adapter.Effect{Kind: adapter.Write, Conn: id})
	}
	i := p.findEffect(adapter.Write, id)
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

// noteRead records that the process read from a connection while one of its threads was preempted. It emits at most one
// Read effect per connection per step.
func (p *Process) noteRead(id trace.ConnID) {
	noted := p.findEffect(adapter.Read, id) >= 0
	if c := p.conns[id]; c != nil && !c.closed && !noted {
		p.effects = append(p.effects, adapter.Effect{Kind: adapter.Read, Conn: id})
	}
}

// closeSocket records that the process closed a socket's last descriptor. The connection may have ended much earlier.
func (p *Process) closeSocket(id trace.ConnID) {
	if c := p.conns[id]; c != nil {
		c.freed = true
	}
	p.sockets.Closed(id)
}

// closeConn closes a connection. Shutting down only the sending side (half) also counts as closing it.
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

	// Many runtimes shut down a socket just before closing it. Show the pair as an ordinary close in the trace.
	i := p.findEffect(adapter.Close, id)
	if i >= 0 && !half {
		p.effects[i].HalfClose = false
	}
}

// findEffect returns the index of the current step's first effect of the given kind on a connection, or -1.
func (p *Process) findEffect(kind adapter.EffectKind, id trace.ConnID) int {
	return slices.IndexFunc(p.effects, func(e adapter.Effect) bool { return e.Kind == kind && e.Conn == id })
}
