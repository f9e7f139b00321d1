package cluster

import (
	"bytes"

	"ticketing/client/demux"
	"ticketing/model/trace"
	"ticketing/network"
	"ticketing/sim/clock"
)

// driverConn is a connection as the driver of a client sees it. A core has few at a time, and most of them are closing.
type driverConn struct {
	gen     demux.Generation // 0: the place is free
	conn    network.Conn
	opened  bool
	closed  bool   // the core closed it: what arrives now is no reply any more
	writing bool   // a write has no answer yet
	data    []byte // of this write: the core's own bytes, which it must not change. nil in a clone

	// What was read of its frames, if a listener needs frame events.
	write   []byte // a copy of data
	partial []byte // a reply that has not arrived completely
	final   bool   // a frame that ends the connection was read
	sent    uint64 // bytes before the present write
	read    uint64 // bytes of the replies before partial
}

// clear makes the place free and keeps its buffers.
func (k *driverConn) clear() { *k = driverConn{write: k.write[:0], partial: k.partial[:0]} }

func (k *driverConn) copyFrom(src *driverConn) {
	write, partial := append(k.write[:0], src.write...), append(k.partial[:0], src.partial...)
	*k = *src
	k.write, k.partial, k.data = write, partial, nil
}

func (k *driverConn) append(e *encoder) {
	e.Uint(uint64(k.gen))
	if k.gen == 0 {
		return
	}
	e.Uint(uint64(k.conn))
	e.Bool(k.opened, k.closed, k.writing, k.final)
	e.Bytes(k.partial)
	e.Bytes(k.write)
}

// connOf is the connection of a generation, or, for generation 0, a free place. It is nil if there is none.
func (d *clients) connOf(c int, gen demux.Generation) *driverConn {
	conns := d.all[c].conns
	for i := range conns {
		if conns[i].gen == gen {
			return &conns[i]
		}
	}
	return nil
}

func (d *clients) dial(c int, e *demux.Effect) {
	d.emitFaults() // the connection may be one that ended in this step
	v := d.begin(trace.DialStarted, c)
	node := int16(e.Addr % d.p.Nodes)
	v.Conn, v.Node = trace.ConnID(e.Gen), node
	d.emit()
	d.meet(probeDial, c, 0, 2)
	if e.Addr < 0 || e.Addr >= len(d.p.Core.Addrs) {
		panic(ContractViolation("a core dials an address that is not configured"))
	}
	conn, ok := d.net.Dial(&d.queue, d.src, d.clientHost(c), network.Host(node))
	if !ok {
		v := d.begin(trace.FaultInjected, c)
		v.Conn, v.Fault = trace.ConnID(e.Gen), "client.no-connection"
		d.emit()
		d.all[c].refused = e.Gen
		d.arm(d.slot[refusedDial]+c, Window{0, clock.Millisecond})
		return
	}
	d.sessions.Begin(int32(conn), node)
	d.dialers[conn] = dialer{int16(c), d.lives[c], trace.ConnID(e.Gen)}
	k := d.connOf(c, 0)
	if k == nil {
		panic(ContractViolation("a core has more connections than MaxClosing"))
	}
	k.clear()
	k.gen, k.conn = e.Gen, conn
}

func (d *clients) write(c int, e *demux.Effect) {
	k := d.connOf(c, e.Gen)
	if k == nil || k.closed || k.writing {
		panic(ContractViolation("a core writes on a connection that is not open, or before its last write is answered"))
	}
	k.writing = true
	k.data, k.write = e.Data, append(k.write[:0], e.Data...)
	d.emitFrames(c, k, -1)
	v := d.begin(trace.WriteStarted, c)
	v.Conn, v.Data = trace.ConnID(e.Gen), d.redact(e.Data)
	d.emit()
	d.net.Write(&d.queue, d.src, k.conn, network.Dialer, e.Data)
}

func (d *clients) close(c int, e *demux.Effect) {
	v := d.begin(trace.ConnClosed, c)
	v.Conn, v.Reason = trace.ConnID(e.Gen), trace.Reason(e.Reason)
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
		// It ends soon by itself.
	default:
		panic(ContractViolation("a core closes a connection that is not dialing or open"))
	}
}

func (d *clients) handle(c int, e *network.Event) {
	k := d.connOf(c, demux.Generation(d.dialers[e.Conn].gen))
	if k.closed {
		d.meet(oldEvents[e.Kind], c, k.gen, 1)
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

func (d *clients) opened(c int, k *driverConn) {
	k.opened = true
	d.begin(trace.ConnOpened, c).Conn = trace.ConnID(k.gen)
	d.emit()
	d.newInput(demux.InputOpened).Gen = k.gen
	d.step(c)
}

func (d *clients) wrote(c int, k *driverConn, n int, failed bool) {
	d.endWrite(c, k, n)
	v := d.begin(trace.WriteEnded, c)
	v.Conn, v.Size, v.Failed = trace.ConnID(k.gen), n, failed
	d.emit()
	in := d.newInput(demux.InputWrote)
	in.Gen, in.N, in.Failed = k.gen, n, failed
	d.step(c)
}

// endWrite ends the write of a connection, of which so many bytes were accepted.
func (d *clients) endWrite(c int, k *driverConn, accepted int) {
	if k.data != nil && !bytes.Equal(k.data, k.write) {
		panic(ContractViolation("a core changes the bytes of a write that is not answered"))
	}
	d.emitFrames(c, k, accepted)
	k.writing, k.data, k.write, k.sent = false, nil, k.write[:0], k.sent+uint64(accepted)
}

func (d *clients) received(c int, k *driverConn, data []byte) {
	v := d.begin(trace.BytesReceived, c)
	v.Conn, v.Data = trace.ConnID(k.gen), data
	d.emit()
	if !k.closed {
		d.readReplies(c, k, data)
	}
	in := d.newInput(demux.InputReceived)
	in.Gen, in.Data = k.gen, data
	d.step(c)
}

// ended reports to the core that a connection has ended. A write without an answer counts as accepted.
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

// emitFaults emits what the network has done wrong since the last call.
func (d *clients) emitFaults() {
	for _, f := range d.net.TakeIncidents() {
		v := d.env.begin(trace.FaultInjected)
		if f.Lost > 0 {
			v.Kind, v.Size, v.ToNode = trace.BytesLost, f.Lost, f.From == network.Dialer
		} else {
			v.Fault = f.Fault.String()
		}
		d.dialers[f.Conn].name(v)
		d.emit()
	}
}

// name says which connection an event is about.
func (a *dialer) name(v *trace.Event) { v.Client, v.Incarnation, v.Conn = a.client, a.life, a.gen }
