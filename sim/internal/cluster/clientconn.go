package cluster

import (
	"bytes"

	"ticketing/client/demux"
	"ticketing/model/trace"
	"ticketing/network"
	"ticketing/sim/clock"
)

// A clientConn is a client's view of a connection. A client has a few at a time, most of them closing.
type clientConn struct {
	gen     demux.Generation // 0 marks a free entry
	conn    network.Conn
	opened  bool
	closed  bool   // the core has closed the connection and ignores further replies
	writing bool   // a write is in flight
	data    []byte // the core's buffer for that write, which must stay unchanged; nil in a clone

	// State for splitting both byte streams into frames.
	write   []byte // a copy of data
	partial []byte // the start of an incomplete reply
	final   bool   // a frame that is fatal to the connection has been read
	sent    uint64 // stream offset of write
	read    uint64 // stream offset of partial
}

// clear frees the entry and keeps its buffers.
func (k *clientConn) clear() { *k = clientConn{write: k.write[:0], partial: k.partial[:0]} }

func (k *clientConn) copyFrom(src *clientConn) {
	write := append(k.write[:0], src.write...)
	partial := append(k.partial[:0], src.partial...)
	*k = *src
	k.write = write
	k.partial = partial
	k.data = nil
}

func (k *clientConn) encode(e *encoder) {
	e.Uint(uint64(k.gen))
	if k.gen == 0 {
		return
	}
	e.Uint(uint64(k.conn))
	e.Bool(k.opened, k.closed, k.writing, k.final)
	e.Bytes(k.partial)
	e.Bytes(k.write)
}

// connOf returns the connection of client c with generation gen, or nil. Generation 0 finds a free entry.
func (d *clients) connOf(c int, gen demux.Generation) *clientConn {
	conns := d.all[c].conns
	for i := range conns {
		if conns[i].gen == gen {
			return &conns[i]
		}
	}
	return nil
}

func (d *clients) dial(c int, e *demux.Effect) {
	d.emitFaults() // before the dial reuses a connection that a pending fault refers to
	v := d.begin(trace.DialStarted, c)
	node := int16(e.Addr % d.p.Nodes)
	v.Conn = trace.ConnID(e.Gen)
	v.Node = node
	d.emit()
	d.probeOverlap(probeDial, c, 0, 2)

	if e.Addr < 0 || e.Addr >= len(d.p.Core.Addrs) {
		panic(ContractViolation("the core dials an address that is not configured"))
	}
	conn, ok := d.net.Dial(&d.queue, d.src, d.clientHost(c), network.Host(node))
	if !ok {
		v := d.begin(trace.FaultInjected, c)
		v.Conn = trace.ConnID(e.Gen)
		v.Fault = "client.no-connection"
		d.emit()
		d.all[c].refused = e.Gen
		d.arm(d.slot[refusedDial]+c, Window{Max: clock.Millisecond})
		return
	}

	d.sessions.Begin(int32(conn), node)
	d.dialers[conn] = dialer{client: int16(c), incarnation: d.incarnations[c], gen: trace.ConnID(e.Gen)}
	k := d.connOf(c, 0)
	if k == nil {
		panic(ContractViolation("the core has more connections than MaxClosing"))
	}
	k.clear()
	k.gen = e.Gen
	k.conn = conn
}

func (d *clients) write(c int, e *demux.Effect) {
	k := d.connOf(c, e.Gen)
	if k == nil || k.closed || k.writing {
		panic(ContractViolation("the core writes on a connection that is not open or has a write in flight"))
	}

	k.writing = true
	k.data = e.Data
	k.write = append(k.write[:0], e.Data...)
	d.emitFrames(c, k, -1)

	v := d.begin(trace.WriteStarted, c)
	v.Conn = trace.ConnID(e.Gen)
	v.Data = d.redact(e.Data)
	d.emit()
	d.net.Write(&d.queue, d.src, k.conn, network.Dialer, e.Data)
}

func (d *clients) close(c int, e *demux.Effect) {
	v := d.begin(trace.ConnClosed, c)
	v.Conn = trace.ConnID(e.Gen)
	v.Reason = trace.Reason(e.Reason)
	d.emit()

	k := d.connOf(c, e.Gen)
	switch {
	case k != nil && !k.closed:
		node := network.Host(d.sessions.Sessions[k.conn].Node)
		if e.Reason == demux.ReasonDeadline && d.net.Partitioned(node, d.clientHost(c)) {
			d.probes.Hit(probeCutOff)
		}
		k.closed = true
		d.net.Close(&d.queue, d.src, k.conn, network.Dialer)
	case k == nil && d.all[c].refused == e.Gen:
		// The failure of the dial is already scheduled.
	default:
		panic(ContractViolation("the core closes a connection that is not dialing or open"))
	}
}

func (d *clients) handle(c int, e *network.Event) {
	k := d.connOf(c, demux.Generation(d.dialers[e.Conn].gen))
	if k.closed {
		d.probeOverlap(overlapProbes[e.Kind], c, k.gen, 1)
	}

	switch e.Kind {
	case network.EventOpened:
		d.opened(c, k)
	case network.EventWrote:
		d.wrote(c, k, e.N, e.Failed)
	case network.EventReceived:
		d.received(c, k, e.Data)
	case network.EventClosed:
		d.ended(c, k.gen)
	}
}

func (d *clients) opened(c int, k *clientConn) {
	k.opened = true
	d.begin(trace.ConnOpened, c).Conn = trace.ConnID(k.gen)
	d.emit()

	d.newInput(demux.InputOpened).Gen = k.gen
	d.step(c)
}

func (d *clients) wrote(c int, k *clientConn, n int, failed bool) {
	d.endWrite(c, k, n)
	v := d.begin(trace.WriteEnded, c)
	v.Conn = trace.ConnID(k.gen)
	v.Size = n
	v.Failed = failed
	d.emit()

	in := d.newInput(demux.InputWrote)
	in.Gen = k.gen
	in.N = n
	in.Failed = failed
	d.step(c)
}

// endWrite completes the write in flight on k, given the number of bytes that the transport accepted.
func (d *clients) endWrite(c int, k *clientConn, accepted int) {
	if k.data != nil && !bytes.Equal(k.data, k.write) {
		panic(ContractViolation("the core changes the bytes of a write in flight"))
	}
	d.emitFrames(c, k, accepted)
	k.writing = false
	k.data = nil
	k.write = k.write[:0]
	k.sent = k.sent + uint64(accepted)
}

func (d *clients) received(c int, k *clientConn, data []byte) {
	v := d.begin(trace.BytesReceived, c)
	v.Conn = trace.ConnID(k.gen)
	v.Data = data
	d.emit()
	if !k.closed {
		d.readReplies(c, k, data)
	}

	in := d.newInput(demux.InputReceived)
	in.Gen = k.gen
	in.Data = data
	d.step(c)
}

// ended tells the core that a connection is gone. A write still in flight counts as fully accepted.
func (d *clients) ended(c int, gen demux.Generation) {
	if k := d.connOf(c, gen); k != nil {
		if k.writing {
			d.endWrite(c, k, len(k.write))
		}
		k.clear()
	} else {
		d.all[c].refused = 0
	}

	d.begin(trace.ConnEnded, c).Conn = trace.ConnID(gen)
	d.emit()

	d.newInput(demux.InputClosed).Gen = gen
	d.step(c)
}

// emitFaults emits the faults that the network has injected since the last call.
func (d *clients) emitFaults() {
	for _, f := range d.net.TakeIncidents() {
		v := d.env.begin(trace.FaultInjected)
		if f.Lost > 0 {
			v.Kind = trace.BytesLost
			v.Size = f.Lost
			v.ToNode = f.From == network.Dialer
		} else {
			v.Fault = f.Fault.String()
		}
		d.dialers[f.Conn].describe(v)
		d.emit()
	}
}

// describe sets the fields of v that identify the connection.
func (a *dialer) describe(v *trace.Event) {
	v.Client, v.Incarnation, v.Conn = a.client, a.incarnation, a.gen
}
