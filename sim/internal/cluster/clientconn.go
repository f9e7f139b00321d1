package cluster

import (
	"bytes"
	"fmt"
	"slices"

	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/model/wire03"
	"ticketing/network"
	"ticketing/sim/adapter"
	"ticketing/sim/choice"
	"ticketing/sim/clock"
)

// connsMax bounds the connections that one client has between dial and end.
const connsMax = 256

// A clientConn is a client's view of a connection.
type clientConn struct {
	id      trace.ConnID // 0 marks a free entry
	conn    network.Conn
	refused bool // the dial never reached the network and is about to fail; conn is not set
	opened  bool
	closed  bool   // the client has closed the connection and ignores further replies
	writing bool   // a write is in flight
	data    []byte `state:"own"` // the client's buffer for that write, which must stay unchanged; nil in a clone

	// State for splitting both byte streams into frames.
	write   []byte // the accepted start of an incomplete request, and then a copy of data
	head    int    // length of that start
	cut     []byte // the whole request, if a short write cut it off
	partial []byte // the start of an incomplete reply
	final   bool   // a frame that is fatal to the connection has been read
	sent    uint64 // stream offset of write
	read    uint64 // stream offset of partial

	// The correct answer to the challenge, once that has been read.
	digest [wire03.DigestSize]byte `state:"derived: the challenge"`
}

// clear frees the entry and keeps its buffers.
func (k *clientConn) clear() {
	*k = clientConn{write: k.write[:0], cut: k.cut[:0], partial: k.partial[:0]}
}

func (k *clientConn) copyFrom(src *clientConn) {
	write := append(k.write[:0], src.write...)
	partial := append(k.partial[:0], src.partial...)
	cut := append(k.cut[:0], src.cut...)
	*k = *src
	k.cut = cut
	k.write = write
	k.partial = partial
	k.data = nil
}

// encode appends the state of k, one of the connections all. Of the IDs it encodes only the order, because the encoding
// of a client need not say which ID comes next.
func (k *clientConn) encode(e *encoder, all []clientConn) {
	older := uint64(0)
	for i := range all {
		if all[i].id != 0 && all[i].id < k.id {
			older++
		}
	}
	e.Uint(older, uint64(k.conn))
	e.Bool(k.refused, k.opened, k.closed, k.writing, k.final, !k.closed && k.sent > 0, !k.closed && k.read > 0)
	e.Bytes(k.partial)
	if k.writing || !k.closed {
		e.Uint(uint64(k.head))
		e.Bytes(k.write)
		e.Bytes(k.cut)
	}
}

// connOf returns the connection of client c with the given ID, or nil. ID 0 finds a free entry.
func (cs *clients) connOf(c int, id trace.ConnID) *clientConn {
	conns := cs.all[c].conns
	for i := range conns {
		if conns[i].id == id {
			return &conns[i]
		}
	}
	return nil
}

// addConn returns a new entry for a connection of client c.
func (cs *clients) addConn(c int, id trace.ConnID) *clientConn {
	if id == 0 || cs.connOf(c, id) != nil {
		breach("the client dials with a connection ID that is 0 or in use")
	}

	k := cs.connOf(c, 0)
	if cl := &cs.all[c]; k == nil {
		if len(cl.conns) == connsMax {
			breach(fmt.Sprintf("the client has more than %d connections", connsMax))
		}
		cl.conns = slices.Grow(cl.conns, 1)[:len(cl.conns)+1]
		k = &cl.conns[len(cl.conns)-1]
	}
	k.clear()
	k.id = id
	return k
}

func (cs *clients) dial(c int, e *adapter.Effect) {
	cs.checkSpin(c)
	cs.emitLosses() // before the dial reuses a connection that a pending loss refers to
	v := cs.begin(trace.DialStarted, c)
	v.Conn = e.Conn
	cs.setAddr(v, e.Addr)
	node := v.Node
	cs.emit()
	cs.probeOverlap(probeDial, c, 0, 2)
	cs.workload.rest.now.dials++

	k := cs.addConn(c, e.Conn)
	if node == trace.None {
		cs.refuse(c, k)
		return
	}
	conn, ok := cs.net.NextConn()
	if !ok {
		cs.begin(trace.FaultInjected, c).Conn = e.Conn
		cs.inject(fault.NoConnection)
		cs.refuse(c, k)
		return
	}

	// A fault can strike the dial itself, and its report names the dialer.
	cs.dialers[conn] = dialer{client: int16(c), incarnation: cs.incarnations[c], id: e.Conn}
	cs.servers.server.Begin(int32(conn), node)
	k.conn = conn

	dial := (*network.Net).Dial
	if cs.servers.broken[node] == frozenOnDial {
		dial = (*network.Net).DialLost
	}
	dial(cs.net, &cs.queue, cs.src, cs.clientHost(c), network.Host(node))
	cs.servers.noteBrokenNode(int32(conn))
}

// refuse makes the dial of k fail soon.
func (cs *clients) refuse(c int, k *clientConn) {
	k.refused = true
	if slot := cs.slot[refusedDial] + c; !cs.queue.Armed(slot) {
		cs.arm(slot, Window{Min: min(cs.p.Net.DelayMin, clock.Millisecond), Max: clock.Millisecond})
	}
}

// endRefused reports the failure of the oldest refused dial of client c, and schedules that of the others.
func (cs *clients) endRefused(c int) {
	var oldest *clientConn
	for i := range cs.all[c].conns {
		k := &cs.all[c].conns[i]
		if k.refused && oldest != nil {
			cs.refuse(c, k)
		}
		if k.refused && (oldest == nil || k.id < oldest.id) {
			oldest = k
		}
	}
	cs.ended(c, oldest, true)
}

// writable returns the connection on which client c is about to write.
func (cs *clients) writable(c int, id trace.ConnID) *clientConn {
	k := cs.connOf(c, id)
	if k == nil || !k.opened || k.closed || k.writing {
		breach("the client writes on a connection that is not open or has a write in flight")
	}
	return k
}

// reserve implements [adapter.Setup.Reserve] for client c.
func (cs *clients) reserve(c int, id trace.ConnID, size int) (accepted int, pause trace.Time) {
	cs.leave()
	accepted = cs.net.Reserve(cs.src, cs.writable(c, id).conn, size)
	if accepted == size && cs.on(choice.Schedule).draws(fault.Preemption) {
		pause = 2 * (cs.p.Net.DelayMax + cs.p.Server.Work.Max) // time enough for the reply
		v := cs.begin(trace.FaultInjected, c)
		v.Conn = id
		v.Pause = pause
		cs.inject(fault.Preemption)
	}
	cs.enter()
	return accepted, pause
}

// transportFault implements [adapter.Setup.Strikes] for client c.
func (cs *clients) transportFault(c int, f fault.Fault, id trace.ConnID) bool {
	cs.leave()
	struck := cs.on(choice.Network).draws(f)
	if struck {
		cs.begin(trace.FaultInjected, c).Conn = id
		cs.inject(f)
	}
	cs.enter()
	return struck
}

func (cs *clients) write(c int, e *adapter.Effect) {
	k := cs.writable(c, e.Conn)
	k.writing = true
	k.data = e.Data
	k.write = append(k.write, e.Data...)
	_, incomplete := cs.emitFrames(c, k, -1)

	v := cs.begin(trace.WriteStarted, c)
	v.Conn = e.Conn
	v.Size = len(e.Data)
	v.Word = incomplete
	cs.emit()
	cs.checkFlood(c)
	cs.net.Write(&cs.queue, cs.src, k.conn, network.Dialer, e.Data)
}

func (cs *clients) close(c int, e *adapter.Effect) {
	v := cs.begin(trace.ConnClosed, c)
	v.Conn = e.Conn
	v.Reason = e.Reason
	v.HalfClose = e.HalfClose
	cs.emit()

	k := cs.connOf(c, e.Conn)
	if k == nil || k.id == 0 || k.closed {
		breach("the client closes a connection that is not dialing or open")
	}
	k.closed = true
	if k.refused {
		return // its end is already scheduled
	}

	node := network.Host(cs.servers.server.Sessions[k.conn].Node)
	if e.Reason == trace.ReasonDeadline && cs.net.Partitioned(node, cs.clientHost(c)) {
		cs.probes.Hit(probeCutOff)
	}
	cs.net.Close(&cs.queue, cs.src, k.conn, network.Dialer)
}

func (cs *clients) handle(c int, e *network.Event) {
	k := cs.connOf(c, cs.dialers[e.Conn].id)
	if k.closed {
		cs.probeOverlap(overlapProbes[e.Kind], c, k.id, 1)
	}

	switch e.Kind {
	case network.EventOpened:
		cs.opened(c, k)
	case network.EventWrote:
		cs.wrote(c, k, e.N, e.Failed)
	case network.EventReceived:
		cs.received(c, k, e.Offset, e.Data, e.Last)
	case network.EventClosed:
		cs.ended(c, k, e.Failed)
	}
}

func (cs *clients) opened(c int, k *clientConn) {
	k.opened = true
	cs.begin(trace.ConnOpened, c).Conn = k.id
	cs.emit()

	cs.newInput(adapter.Opened).Conn = k.id
	cs.step(c)
}

func (cs *clients) wrote(c int, k *clientConn, n int, failed bool) {
	cs.endWrite(c, k, n)
	v := cs.begin(trace.WriteEnded, c)
	v.Conn = k.id
	v.Size = n
	v.Failed = failed
	cs.emit()

	in := cs.newInput(adapter.Wrote)
	in.Conn = k.id
	in.N = n
	in.Failed = failed
	cs.step(c)
}

// endWrite completes the write in flight on k, given the number of bytes that the transport accepted.
func (cs *clients) endWrite(c int, k *clientConn, accepted int) {
	if k.data != nil && !bytes.Equal(k.data, k.write[k.head:]) {
		breach("the client changes the bytes of a write in flight")
	}
	whole, _ := cs.emitFrames(c, k, k.head+accepted)
	k.consume(whole, k.head+accepted)
	k.writing = false
	k.data = nil
}

// consume drops the bytes of k.write before start, which are whole frames, and those from end on, which were not
// accepted.
func (k *clientConn) consume(start, end int) {
	k.write = append(k.write[:0], k.write[start:end]...)
	k.head = len(k.write)
	k.sent += uint64(start)
}

// poison overwrites a read buffer once the client has had it. No frame starts with this byte.
const poison = 0xdb

// KeepReads says whether the bytes that a client has received stay intact after its step. By default they are
// overwritten at once, so that a client that keeps the buffer fails.
func (c *Cluster) KeepReads(keep bool) { c.clients.keepReads = keep }

// received lends client c a copy of data, so that it cannot reach the memory of the network.
func (cs *clients) received(c int, k *clientConn, offset uint64, data []byte, last bool) {
	cs.readReplies(c, k, offset, data)

	p := &cs.all[c].process
	p.read = append(p.read[:0], data...)
	lent := slices.Clip(p.read)
	in := cs.newInput(adapter.Received)
	in.Conn = k.id
	in.Data = lent
	in.Last = last
	cs.step(c)

	if !bytes.Equal(lent, data) {
		breach("the client overwrites Input.Data, which is read-only")
	}
	if cs.keepReads {
		p.read = nil
		return
	}
	for i := range lent {
		lent[i] = poison
	}
}

// ended tells the client that a connection is gone, and whether it was refused or reset. A write still in flight counts
// as fully accepted.
func (cs *clients) ended(c int, k *clientConn, failed bool) {
	if k.writing {
		cs.endWrite(c, k, len(k.write)-k.head)
	}
	id := k.id
	k.clear()

	v := cs.begin(trace.ConnEnded, c)
	v.Conn = id
	v.Failed = failed
	cs.emit()

	in := cs.newInput(adapter.Ended)
	in.Conn = id
	in.Failed = failed
	cs.step(c)
}

// emitLosses emits the bytes that the network has lost since the last call.
func (cs *clients) emitLosses() {
	for _, loss := range cs.net.TakeLosses() {
		v := cs.env.begin(trace.BytesLost)
		v.Size = loss.Size
		v.ToNode = loss.From == network.Dialer
		cs.dialers[loss.Conn].describe(v)
		cs.emit()
	}
}

// describe sets the fields of v that identify the connection.
func (d *dialer) describe(v *trace.Event) {
	v.Client = d.client
	v.Incarnation = d.incarnation
	v.Conn = d.id
}
