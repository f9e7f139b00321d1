package cluster

import (
	"bytes"

	"ticketing/client/demux"
	"ticketing/client/wire"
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
	write   []byte                // a copy of data
	partial []byte                // the start of an incomplete reply
	final   bool                  // a frame that is fatal to the connection has been read
	sent    uint64                // stream offset of write
	read    uint64                // stream offset of partial
	digest  [wire.DigestSize]byte // the correct answer to the challenge, once that has been read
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
	e.Bool(k.opened, k.closed, k.writing, k.final, !k.closed && k.sent > 0, !k.closed && k.read > 0)
	e.Bytes(k.partial)
	e.Bytes(k.write)
}

// connOf returns the connection of client c with generation gen, or nil. Generation 0 finds a free entry.
func (cs *clients) connOf(c int, gen demux.Generation) *clientConn {
	conns := cs.all[c].conns
	for i := range conns {
		if conns[i].gen == gen {
			return &conns[i]
		}
	}
	return nil
}

func (cs *clients) dial(c int, e *demux.Effect) {
	cs.emitFaults() // before the dial reuses a connection that a pending fault refers to
	v := cs.begin(trace.DialStarted, c)
	node := int16(e.Addr % cs.p.Nodes)
	v.Conn = trace.ConnID(e.Gen)
	v.Node = node
	cs.emit()
	cs.probeOverlap(probeDial, c, 0, 2)

	if e.Addr < 0 || e.Addr >= len(cs.p.Core.Addrs) {
		panic(ContractViolation("the core dials an address that is not configured"))
	}
	dial := (*network.Net).Dial
	if cs.servers.silence[node] == silentOnDial {
		dial = (*network.Net).DialLost
	}
	conn, ok := dial(cs.net, &cs.queue, cs.src, cs.clientHost(c), network.Host(node))
	if !ok {
		v := cs.begin(trace.FaultInjected, c)
		v.Conn = trace.ConnID(e.Gen)
		v.Fault = "client.no-connection"
		cs.emit()
		cs.all[c].refused = e.Gen
		cs.arm(cs.slot[refusedDial]+c, Window{Max: clock.Millisecond})
		return
	}

	cs.servers.server.Begin(int32(conn), node)
	cs.dialers[conn] = dialer{client: int16(c), incarnation: cs.incarnations[c], gen: trace.ConnID(e.Gen)}
	k := cs.connOf(c, 0)
	if k == nil {
		panic(ContractViolation("the core has more connections than MaxClosing"))
	}
	k.clear()
	k.gen = e.Gen
	k.conn = conn
	if cs.servers.silence[node] != notSilent {
		cs.servers.inject(int32(conn), "server.silent")
	}
}

func (cs *clients) write(c int, e *demux.Effect) {
	k := cs.connOf(c, e.Gen)
	if k == nil || k.closed || k.writing {
		panic(ContractViolation("the core writes on a connection that is not open or has a write in flight"))
	}

	k.writing = true
	k.data = e.Data
	k.write = append(k.write[:0], e.Data...)
	cs.emitFrames(c, k, -1)

	v := cs.begin(trace.WriteStarted, c)
	v.Conn = trace.ConnID(e.Gen)
	v.Size = len(e.Data)
	cs.emit()
	cs.net.Write(&cs.queue, cs.src, k.conn, network.Dialer, e.Data)
}

func (cs *clients) close(c int, e *demux.Effect) {
	v := cs.begin(trace.ConnClosed, c)
	v.Conn = trace.ConnID(e.Gen)
	v.Reason = trace.Reason(e.Reason)
	cs.emit()

	k := cs.connOf(c, e.Gen)
	switch {
	case k != nil && !k.closed:
		node := network.Host(cs.servers.server.Sessions[k.conn].Node)
		if e.Reason == demux.ReasonDeadline && cs.net.Partitioned(node, cs.clientHost(c)) {
			cs.probes.Hit(probeCutOff)
		}
		k.closed = true
		cs.net.Close(&cs.queue, cs.src, k.conn, network.Dialer)
	case k == nil && cs.all[c].refused == e.Gen:
		// The failure of the dial is already scheduled.
	default:
		panic(ContractViolation("the core closes a connection that is not dialing or open"))
	}
}

func (cs *clients) handle(c int, e *network.Event) {
	k := cs.connOf(c, demux.Generation(cs.dialers[e.Conn].gen))
	if k.closed {
		cs.probeOverlap(overlapProbes[e.Kind], c, k.gen, 1)
	}

	switch e.Kind {
	case network.EventOpened:
		cs.opened(c, k)
	case network.EventWrote:
		cs.wrote(c, k, e.N, e.Failed)
	case network.EventReceived:
		cs.received(c, k, e.Data)
	case network.EventClosed:
		cs.ended(c, k.gen)
	}
}

func (cs *clients) opened(c int, k *clientConn) {
	k.opened = true
	cs.begin(trace.ConnOpened, c).Conn = trace.ConnID(k.gen)
	cs.emit()

	cs.newInput(demux.InputOpened).Gen = k.gen
	cs.step(c)
}

func (cs *clients) wrote(c int, k *clientConn, n int, failed bool) {
	cs.endWrite(c, k, n)
	v := cs.begin(trace.WriteEnded, c)
	v.Conn = trace.ConnID(k.gen)
	v.Size = n
	v.Failed = failed
	cs.emit()

	in := cs.newInput(demux.InputWrote)
	in.Gen = k.gen
	in.N = n
	in.Failed = failed
	cs.step(c)
}

// endWrite completes the write in flight on k, given the number of bytes that the transport accepted.
func (cs *clients) endWrite(c int, k *clientConn, accepted int) {
	if k.data != nil && !bytes.Equal(k.data, k.write) {
		panic(ContractViolation("the core changes the bytes of a write in flight"))
	}
	cs.emitFrames(c, k, accepted)
	k.writing = false
	k.data = nil
	k.write = k.write[:0]
	k.sent = k.sent + uint64(accepted)
}

func (cs *clients) received(c int, k *clientConn, data []byte) {
	cs.readReplies(c, k, data)

	in := cs.newInput(demux.InputReceived)
	in.Gen = k.gen
	in.Data = data
	cs.step(c)
}

// ended tells the core that a connection is gone. A write still in flight counts as fully accepted.
func (cs *clients) ended(c int, gen demux.Generation) {
	if k := cs.connOf(c, gen); k != nil {
		if k.writing {
			cs.endWrite(c, k, len(k.write))
		}
		k.clear()
	} else {
		cs.all[c].refused = 0
	}

	cs.begin(trace.ConnEnded, c).Conn = trace.ConnID(gen)
	cs.emit()

	cs.newInput(demux.InputClosed).Gen = gen
	cs.step(c)
}

// emitFaults emits the faults that the network has injected since the last call.
func (cs *clients) emitFaults() {
	for _, f := range cs.net.TakeIncidents() {
		v := cs.env.begin(trace.FaultInjected)
		if f.Lost > 0 {
			v.Kind = trace.BytesLost
			v.Size = f.Lost
			v.ToNode = f.From == network.Dialer
		} else {
			v.Fault = f.Fault.String()
		}
		cs.dialers[f.Conn].describe(v)
		cs.emit()
	}
}

// describe sets the fields of v that identify the connection.
func (d *dialer) describe(v *trace.Event) {
	v.Client = d.client
	v.Incarnation = d.incarnation
	v.Conn = d.gen
}
