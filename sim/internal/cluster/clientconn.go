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
	"ticketing/sim/engine/choice"
	"ticketing/sim/engine/clock"
)

// connsMax bounds the connections that one client has between dial and end.
const connsMax = 256

// A clientConn is a client's end of a connection, from the dial until the client is told that the connection has ended.
// Functions that take one call it k, and call the index of its client c.
type clientConn struct {
	id      trace.ConnID // 0 marks a free entry
	conn    network.Conn
	refused bool // the dial never reached the network and is about to fail; conn is not set
	opened  bool
	closed  bool // the client has closed the connection and ignores further replies
	writing bool // a write is in flight
	ending  bool `state:"scratch"` // the client is about to be told that the connection has ended

	// data is the client's own buffer for the write in flight, kept to check that the client does not change it. It is
	// nil in a clone.
	data []byte `state:"own"`

	// A client may divide its requests into writes as it likes, and the network may accept only the start of a write.
	// So to parse the requests, outgoing keeps the start of an incomplete one that earlier writes have sent. While a
	// write is in flight, a copy of its bytes follows.
	outgoing       []byte
	carried        int    // how many bytes of outgoing are from earlier writes
	outgoingOffset uint64 // position of outgoing in the client's byte stream
	cutRequest     []byte // the whole of a request that a short write has cut off; it has had its events

	// Likewise, a read may end in the middle of a reply.
	partialReply []byte // the start of that reply
	replyOffset  uint64 // position of partialReply in the node's byte stream
	final        bool   // a frame that is fatal to the connection has been read, so nothing more is parsed

	// The correct answer to the challenge, once that has been read.
	digest [wire03.DigestSize]byte `state:"derived: the challenge"`
}

// isFree reports whether the entry k belongs to no connection, and so can be used for the next dial.
func (k *clientConn) isFree() bool { return k.id == 0 }

// clear frees the entry and keeps its buffers.
func (k *clientConn) clear() {
	*k = clientConn{outgoing: k.outgoing[:0], cutRequest: k.cutRequest[:0], partialReply: k.partialReply[:0]}
}

// copyFrom makes k a deep copy of src, reusing the buffers of k.
func (k *clientConn) copyFrom(src *clientConn) {
	old := *k
	*k = *src
	k.outgoing = append(old.outgoing[:0], src.outgoing...)
	k.cutRequest = append(old.cutRequest[:0], src.cutRequest...)
	k.partialReply = append(old.partialReply[:0], src.partialReply...)
	k.data = nil // The buffer belongs to the original client, which may reuse it once its own write has ended.
}

// rank returns the place of k by age among all, the connections of its client. The oldest has 1.
//
// An encoding names a connection by its rank. The IDs grow with every dial, so with those a client that has dialed
// again would never be in the same state as before.
func (k *clientConn) rank(all []clientConn) (n uint64) {
	for i := range all {
		if !all[i].isFree() && all[i].id <= k.id {
			n++
		}
	}
	return n
}

// encode appends the state of k, for the model checker. The slice all has the connections of its client.
func (k *clientConn) encode(e *encoder, all []clientConn) {
	e.Uint(k.rank(all), uint64(k.conn))

	// Of the offsets it only matters whether they are past the first frame, which is parsed as part of the handshake.
	pastDigest := !k.closed && k.outgoingOffset > 0
	pastChallenge := !k.closed && k.replyOffset > 0
	e.Bool(k.refused, k.opened, k.closed, k.writing, k.final, pastDigest, pastChallenge)
	e.Bytes(k.partialReply)
	if k.writing || !k.closed {
		e.Uint(uint64(k.carried))
		e.Bytes(k.outgoing)
		e.Bytes(k.cutRequest)
	}
}

// connOf returns the connection of client c with the given ID, or nil.
func (cs *clients) connOf(c int, id trace.ConnID) *clientConn {
	conns := cs.all[c].conns
	for i := range conns {
		if !conns[i].isFree() && conns[i].id == id {
			return &conns[i]
		}
	}
	return nil
}

// addConn returns a new entry for the connection that client c dials with the given ID.
func (cs *clients) addConn(c int, id trace.ConnID) *clientConn {
	if id == 0 || cs.connOf(c, id) != nil {
		breach("the client dials with a connection ID that is 0 or in use")
	}

	k := cs.all[c].freeConn()
	k.clear()
	k.id = id
	return k
}

// freeConn returns the first free entry of cl.conns, and adds one if all are in use. The caller must clear it.
func (cl *client) freeConn() *clientConn {
	for i := range cl.conns {
		if cl.conns[i].isFree() {
			return &cl.conns[i]
		}
	}
	if len(cl.conns) == connsMax {
		breach(fmt.Sprintf("the client has more than %d connections", connsMax))
	}
	// Unlike append, this keeps the buffers of an entry that an earlier run has left beyond the length.
	cl.conns = slices.Grow(cl.conns, 1)[:len(cl.conns)+1]
	return &cl.conns[len(cl.conns)-1]
}

// dial starts the connection that client c asks for. The dial is refused if no node has its address, or if the
// simulated network has no connection left.
func (cs *clients) dial(c int, e *adapter.Effect) {
	cs.checkSpin(c)
	// The network names lost bytes by the index of their connection. This dial may reuse that index, and the loss would
	// then be reported for the new connection.
	cs.emitLostBytes()
	v := cs.begin(trace.DialStarted, c)
	v.Conn = e.Conn
	cs.setAddr(v, e.Addr)
	node := v.Node
	cs.emit()
	cs.hitDialProbe(c)
	cs.workload.rest.noteDial()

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

	// The dialer must be set before the network dials, because a fault can strike the dial and its report names the
	// dialer.
	cs.dialers[conn] = dialer{client: int16(c), incarnation: cs.incarnations[c], id: e.Conn}
	cs.servers.server.Begin(int32(conn), node)
	k.conn = conn

	if cs.servers.broken[node] == frozenOnDial { // This node never answers a dial.
		cs.net.DialLost(&cs.queue, cs.src, cs.clientHost(c), network.Host(node))
	} else {
		cs.net.Dial(&cs.queue, cs.src, cs.clientHost(c), network.Host(node))
	}
	cs.servers.noteBrokenNode(int32(conn))
}

// refuse makes the dial of k fail without reaching the network. The client is told in a later step, because it cannot
// take an input while its effects are being performed.
func (cs *clients) refuse(c int, k *clientConn) {
	k.refused = true
	cs.armRefusal(c)
}

// armRefusal schedules endRefused for client c within a millisecond, unless it is already scheduled. All refused dials
// of a client share one slot of the event queue.
func (cs *clients) armRefusal(c int) {
	if slot := cs.firstSlot[refusedDial] + c; !cs.queue.Armed(slot) {
		cs.arm(slot, Window{Min: min(cs.p.Net.DelayMin, clock.Millisecond), Max: clock.Millisecond})
	}
}

// endRefused tells client c that the oldest of its refused dials has failed. If it has others, they follow in later
// steps.
func (cs *clients) endRefused(c int) {
	var oldest *clientConn
	refused := 0
	for i := range cs.all[c].conns {
		k := &cs.all[c].conns[i]
		if !k.refused {
			continue
		}
		refused++
		if oldest == nil || k.id < oldest.id {
			oldest = k
		}
	}
	if refused > 1 {
		cs.armRefusal(c)
	}
	cs.ended(c, oldest, true)
}

// writable returns the connection on which client c is about to write. It ends the run if the interface
// adapter.Client does not allow a write on that connection now.
func (cs *clients) writable(c int, id trace.ConnID) *clientConn {
	k := cs.connOf(c, id)
	if k == nil || !k.opened || k.closed || k.writing {
		breach("the client writes on a connection that is not open or has a write in flight")
	}
	return k
}

// reserve implements [adapter.Setup.Reserve] for client c. It serves a client that must know in the middle of a step
// how many bytes it has sent, like the caller of send(2), and returns how many of size bytes the network accepts.
//
// If the network accepts them all, the sending thread may be preempted before its send returns. The pause is then long
// enough for the reply to arrive first, which tests that the client is ready for a reply as soon as it sends.
func (cs *clients) reserve(c int, id trace.ConnID, size int) (accepted int, pause trace.Time) {
	cs.leave() // The client has called back, so what follows is the simulator's code.
	accepted = cs.net.Reserve(cs.src, cs.writable(c, id).conn, size)
	if accepted == size && cs.withStream(choice.Schedule).draws(fault.Preemption) {
		pause = 2 * (cs.p.Net.DelayMax + cs.p.Server.Work.Max)
		v := cs.begin(trace.FaultInjected, c)
		v.Conn = id
		v.Pause = pause
		cs.inject(fault.Preemption)
		cs.maybeCancelAtGrant(c, pause)
	}
	cs.enter()
	return accepted, pause
}

// transportFault implements [adapter.Setup.Strikes] for client c. It draws whether f strikes the connection with the
// given ID, and injects f if so. The client's adapter carries the fault out.
func (cs *clients) transportFault(c int, f fault.Fault, id trace.ConnID) bool {
	cs.leave() // The client has called back, so what follows is the simulator's code.
	struck := cs.withStream(choice.Network).draws(f)
	if struck {
		cs.begin(trace.FaultInjected, c).Conn = id
		cs.inject(f)
	}
	cs.enter()
	return struck
}

// write starts a write of client c. It emits the requests that the write completes, and hands the bytes to the network,
// which reports in a later step how many it has accepted; see wrote.
func (cs *clients) write(c int, e *adapter.Effect) {
	k := cs.writable(c, e.Conn)
	k.writing = true
	k.data = e.Data
	k.outgoing = append(k.outgoing, e.Data...)
	incomplete := cs.emitFramesWritten(c, k)

	v := cs.begin(trace.WriteStarted, c)
	v.Conn = e.Conn
	v.Size = len(e.Data)
	v.Word = incomplete // If the write ends inside a request, the trace shows that request so far.
	cs.emit()
	cs.checkFlood(c)
	cs.net.Write(&cs.queue, cs.src, k.conn, network.Dialer, e.Data)
}

// close closes a connection of client c, or abandons its dial. The entry stays until the client is told that the
// connection has ended.
func (cs *clients) close(c int, e *adapter.Effect) {
	v := cs.begin(trace.ConnClosed, c)
	v.Conn = e.Conn
	v.Reason = e.Reason
	v.HalfClose = e.HalfClose
	cs.emit()

	k := cs.connOf(c, e.Conn)
	if k == nil || k.closed {
		breach("the client closes a connection that is not dialing or open")
	}
	k.closed = true
	if k.refused {
		return // The network never knew this connection, and endRefused will end it.
	}

	// The probe counts a client that gives up waiting because a partition holds back the node's bytes.
	node := network.Host(cs.servers.server.Sessions[k.conn].Node)
	if e.Reason == trace.ReasonDeadline && cs.net.Partitioned(node, cs.clientHost(c)) {
		cs.probes.Hit(probeCutOff)
	}
	cs.net.Close(&cs.queue, cs.src, k.conn, network.Dialer)
}

// handle passes an event of the network to client c, which has dialed the connection. Events still arrive after the
// client has closed the connection, until it has ended.
func (cs *clients) handle(c int, e *network.Event) {
	k := cs.connOf(c, cs.dialers[e.Conn].id)
	if k.closed {
		cs.hitClosedConnProbe(c, k, e.Kind)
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

// opened tells client c that the dial of k has succeeded.
func (cs *clients) opened(c int, k *clientConn) {
	k.opened = true
	cs.begin(trace.ConnOpened, c).Conn = k.id
	cs.emit()

	cs.newInput(adapter.Opened).Conn = k.id
	cs.step(c)
}

// wrote tells client c that its write on k has ended, and that the network has accepted the first n bytes.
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

// endWrite completes the write in flight on k, of which the network has accepted the given number of bytes. It emits
// whether each request of the write was sent, and keeps the start of one that is still incomplete.
func (cs *clients) endWrite(c int, k *clientConn, accepted int) {
	if k.data != nil && !bytes.Equal(k.data, k.outgoing[k.carried:]) {
		breach("the client changes the bytes of a write in flight")
	}
	whole := cs.emitFramesSent(c, k, k.carried+accepted)
	k.keepOnly(whole, k.carried+accepted)
	k.writing = false
	k.data = nil
}

// keepOnly reduces k.outgoing to the bytes in [start, end) when a write has ended. They are the accepted start of a
// request that the next write has to complete. The bytes before start are whole requests, and those from end on were
// not accepted.
func (k *clientConn) keepOnly(start, end int) {
	k.outgoing = append(k.outgoing[:0], k.outgoing[start:end]...)
	k.carried = len(k.outgoing)
	k.outgoingOffset += uint64(start)
}

// poison is the byte with which a read buffer is overwritten once the client has had it. No frame starts with it.
const poison = 0xdb

// KeepReads says whether the bytes that a client has received stay intact after its step. By default they are
// overwritten at once, so that a client that keeps the buffer fails.
func (c *Cluster) KeepReads(keep bool) { c.clients.keepReads = keep }

// received passes bytes that have arrived on k to client c. The client gets a copy, so that it cannot reach the memory
// of the network. It may neither change that copy nor use it after its step, and received exposes both mistakes.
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
		p.read = nil // The next read gets a new buffer, so this one stays intact.
		return
	}
	for i := range lent {
		lent[i] = poison
	}
}

// ended tells the client that a connection is gone, and whether it was refused or reset. A write still in flight counts
// as fully accepted.
func (cs *clients) ended(c int, k *clientConn, failed bool) {
	k.ending = true
	if k.writing {
		cs.endWrite(c, k, len(k.outgoing)-k.carried)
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

// emitLostBytes emits BytesLost for the bytes that the network has dropped since the last call, for example because
// their connection was reset.
func (cs *clients) emitLostBytes() {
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
