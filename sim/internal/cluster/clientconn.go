package cluster

import (
	"bytes"
	"slices"

	"ticketing/client/demux"
	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/model/wire03"
	"ticketing/network"
	"ticketing/sim/adapter"
	"ticketing/sim/engine/choice"
	"ticketing/sim/engine/clock"
)

// connsMax returns the maximum number of connections per client, including those still dialing or closing. The limit
// detects a client that piles up dials, so it leaves room for one that dials for each call.
func (p *Params) connsMax() int { return max(256, 4*p.Callers) }

// A clientConn is the client's end of a connection. It exists from the dial until the client is told that the
// connection has ended. By convention, k is a clientConn and c is its client's index.
type clientConn struct {
	id      trace.ConnID // 0 marks a free entry
	conn    network.Conn
	refused bool // the dial never reached the network and is about to fail; conn is not set
	opened  bool
	closed  bool // the client has closed the connection and ignores further replies
	writing bool // a write is in flight
	ending  bool `state:"scratch"` // the client is about to be told that the connection has ended

	// data is the client's own buffer for the write in progress. endWrite checks that the client did not modify it. In
	// a cloned cluster, data is nil.
	data []byte `state:"own"`

	// outgoing holds any partial request left by earlier writes, followed by a copy of the write in progress. The
	// parser needs this buffer because a request can span writes, and the network may accept only part of a write.
	outgoing       []byte
	carried        int    // how many bytes of outgoing are from earlier writes
	outgoingOffset uint64 // position of outgoing in the client's byte stream
	cutRequest     []byte // full copy of a request cut off by a short write, kept to avoid tracing it twice

	// A reply can span reads, so incoming bytes are buffered too.
	partialReply []byte // bytes of the incomplete reply received so far
	replyOffset  uint64 // position of partialReply in the node's byte stream
	final        bool   // a frame fatal to the connection was read, so parsing has stopped

	// digest is the expected handshake response. It is set when the client reads the challenge.
	digest [wire03.DigestSize]byte `state:"derived: the challenge"`
}

// isFree reports whether k is unused and available for the next dial.
func (k *clientConn) isFree() bool { return k.id == 0 }

// clear frees the entry but keeps its buffers for reuse.
func (k *clientConn) clear() {
	*k = clientConn{outgoing: k.outgoing[:0], cutRequest: k.cutRequest[:0], partialReply: k.partialReply[:0]}
}

// copyFrom makes k a deep copy of src, reusing k's buffers.
func (k *clientConn) copyFrom(src *clientConn) {
	old := *k
	*k = *src
	k.outgoing = append(old.outgoing[:0], src.outgoing...)
	k.cutRequest = append(old.cutRequest[:0], src.cutRequest...)
	k.partialReply = append(old.partialReply[:0], src.partialReply...)
	k.data = nil // The buffer belongs to the original client, which may reuse it once its write completes.
}

// rank returns k's position among all of its client's connections, ordered by age. The oldest has rank 1.
//
// State encodings identify connections by rank because IDs increase with every dial. If they used IDs, a client that
// reconnected could never return to an earlier state.
func (k *clientConn) rank(all []clientConn) (n uint64) {
	for i := range all {
		if !all[i].isFree() && all[i].id <= k.id {
			n++
		}
	}
	return n
}

// encode appends k's state for the model checker. all must contain every connection of k's client.
func (k *clientConn) encode(e *encoder, all []clientConn) {
	e.Uint(k.rank(all), uint64(k.conn))

	// The exact offsets are irrelevant. Encode only whether each stream is past its first frame, the handshake.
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

// connOf returns client c's connection with the given ID, or nil.
func (cs *clients) connOf(c int, id trace.ConnID) *clientConn {
	conns := cs.all[c].conns
	for i := range conns {
		if !conns[i].isFree() && conns[i].id == id {
			return &conns[i]
		}
	}
	return nil
}

// addConn allocates an entry with the given ID for a connection that client c is dialing.
func (cs *clients) addConn(c int, id trace.ConnID) *clientConn {
	if id == 0 || cs.connOf(c, id) != nil {
		breach("the client dials with a connection ID that is 0 or in use")
	}

	k := cs.all[c].freeConn(cs.p.connsMax())
	k.clear()
	k.id = id
	return k
}

// freeConn returns the first free entry in cl.conns, growing the slice if necessary. The caller must clear the entry.
func (cl *client) freeConn(connsMax int) *clientConn {
	for i := range cl.conns {
		if cl.conns[i].isFree() {
			return &cl.conns[i]
		}
	}
	if len(cl.conns) == connsMax {
		abandon(adapter.PropertyInterface, "too many connections", "the client has more than %d connections", connsMax)
	}
	// Reslice instead of appending, to reuse any buffers an earlier run left in the spare capacity.
	cl.conns = slices.Grow(cl.conns, 1)[:len(cl.conns)+1]
	return &cl.conns[len(cl.conns)-1]
}

// dial starts a connection attempt for client c. The dial is refused if the address matches no node or the simulated
// network has run out of connections.
func (cs *clients) dial(c int, e *adapter.Effect) {
	cs.checkSpin(c)
	// Report any bytes lost on earlier connections before dialing. The network records losses by connection index, and
	// this dial may reuse an index, which would attribute the old losses to the new connection.
	cs.emitLostBytes()
	v := cs.begin(trace.DialStarted, c)
	v.Conn = e.Conn
	cs.setAddr(v, e.Addr)
	node := v.Node
	cs.emit()
	cs.hitDialProbe(c)
	cs.workload.idle.noteDial()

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

	// Record the dialer before dialing, because any fault injected into the dial needs it for the trace event.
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

// refuse makes a dial fail without involving the network. The client is still in the middle of the step that requested
// the dial and cannot accept input, so it is notified in a later step.
func (cs *clients) refuse(c int, k *clientConn) {
	k.refused = true
	cs.armRefusal(c)
}

// armRefusal schedules endRefused for client c within a millisecond, unless it is already scheduled. All of a client's
// refused dials share one event queue slot.
func (cs *clients) armRefusal(c int) {
	if slot := cs.firstSlot[refusedDial] + c; !cs.queue.Armed(slot) {
		cs.arm(slot, Window{Min: min(cs.p.Net.DelayMin, clock.Millisecond), Max: clock.Millisecond})
	}
}

// endRefused tells client c that its oldest refused dial has failed. Any other refused dials are reported in later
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

// writable returns the connection that client c is about to write to. It ends the run if the write would violate the
// rules of adapter.Client.
func (cs *clients) writable(c int, id trace.ConnID) *clientConn {
	k := cs.connOf(c, id)
	if k == nil || !k.opened || k.closed || k.writing {
		breach("the client writes on a connection that is not open or has a write in flight")
	}
	return k
}

// reserve implements [adapter.Setup.Reserve] for client c. Given the size of an upcoming write, it returns how many
// bytes the network will accept. It exists for clients that need this count immediately, such as those that call
// send(2).
//
// If every byte is accepted, the sending thread may be preempted long enough for the reply to arrive before the send
// returns. This tests that the client is ready for a reply as soon as it sends the request.
func (cs *clients) reserve(c int, id trace.ConnID, size int) (accepted int, pause trace.Time) {
	cs.leave() // The client has called back into the simulator, so do not blame it for a panic here.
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

// transportFault implements [adapter.Setup.MaybeInject] for client c. It randomly decides whether fault f occurs on the
// given connection and, if so, records it. The adapter is responsible for simulating the fault.
func (cs *clients) transportFault(c int, f fault.Fault, id trace.ConnID) (injected bool, pause trace.Time) {
	cs.leave() // The client has called back into the simulator, so do not blame it for a panic here.
	transport := cs.withStream(choice.Network)
	if injected = transport.draws(f); injected {
		if f == fault.BlockedClose {
			pause = closePauses[transport.choose("conn.close-pause", len(closePauses))]
		}
		v := cs.begin(trace.FaultInjected, c)
		v.Conn = id
		v.Pause = pause
		cs.inject(f)
	}
	cs.enter()
	return injected, pause
}

// closePauses lists how long the BlockedClose fault can block. The longest is the time that crypto/tls allows for
// writing its closing alert to a peer that has stopped reading.
var closePauses = [...]clock.Time{10 * clock.Millisecond, 300 * clock.Millisecond, clock.Second, 5 * clock.Second}

// write starts a write for client c. It emits an event for each request that ends in this write and hands the bytes to
// the network. In a later step, the network reports how many bytes it accepted; see [clients.wrote].
func (cs *clients) write(c int, e *adapter.Effect) {
	k := cs.writable(c, e.Conn)
	k.writing = true
	k.data = e.Data
	k.outgoing = append(k.outgoing, e.Data...)
	incomplete := cs.emitFramesWritten(c, k)

	v := cs.begin(trace.WriteStarted, c)
	v.Conn = e.Conn
	v.Size = len(e.Data)
	v.Word = incomplete // If the write ends mid-request, show the partial request in the trace.
	cs.emit()
	cs.checkFlood(c)
	cs.net.Write(&cs.queue, cs.src, k.conn, network.Dialer, e.Data)
}

// close closes one of client c's connections, aborting the dial if necessary. The clientConn is not freed until the
// client has been told that the connection has ended.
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
		return // The dial never reached the network, and endRefused will clean it up.
	}

	// Count cases where the client times out while a partition is blocking the node's replies.
	node := network.Host(cs.servers.server.Sessions[k.conn].Node)
	if e.Reason == demux.ReasonDeadline.String() && cs.net.Partitioned(node, cs.clientHost(c)) {
		cs.probes.Hit(probeCutOff)
	}
	cs.net.Close(&cs.queue, cs.src, k.conn, network.Dialer)
}

// handle passes a network event to client c, which dialed the connection. Events can still arrive after the client
// closes the connection, until the network reports EventClosed.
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

// opened tells client c that connection k is established.
func (cs *clients) opened(c int, k *clientConn) {
	k.opened = true
	cs.begin(trace.ConnOpened, c).Conn = k.id
	cs.emit()

	cs.newInput(adapter.Opened).Conn = k.id
	cs.step(c)
}

// wrote tells client c that its write on k has finished and the network accepted the first n bytes.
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

// endWrite completes the in-flight write on k, given the number of bytes the network accepted. It emits FrameSent or
// FrameUnsent for each request in the write and buffers any trailing partial request.
func (cs *clients) endWrite(c int, k *clientConn, accepted int) {
	if k.data != nil && !bytes.Equal(k.data, k.outgoing[k.carried:]) {
		breach("the client changes the bytes of a write in flight")
	}
	whole := cs.emitFramesSent(c, k, k.carried+accepted)
	k.keepOnly(whole, k.carried+accepted)
	k.writing = false
	k.data = nil
}

// keepOnly trims k.outgoing to the range [start, end). After a write, this range holds the partially sent request, if
// any. Earlier bytes belong to requests that were sent in full, and later bytes were not accepted by the network.
func (k *clientConn) keepOnly(start, end int) {
	k.outgoing = append(k.outgoing[:0], k.outgoing[start:end]...)
	k.carried = len(k.outgoing)
	k.outgoingOffset += uint64(start)
}

// poison is the byte used to overwrite a read buffer after the client's step. No valid frame starts with it.
const poison = 0xdb

// KeepReads controls whether received bytes remain valid after the client has processed them. By default the read
// buffer is overwritten after each step, to catch clients that keep a reference to it.
func (c *Cluster) KeepReads(keep bool) { c.clients.keepReads = keep }

// received delivers a copy of the incoming bytes to client c, which must not modify or retain it. To enforce this, we
// check the copy for changes after the step and then overwrite it with garbage. Copying protects the network's buffers.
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

// ended tells client c that connection k has ended. The failed flag indicates that the connection was refused or reset.
// If a write is still in progress, all of its bytes are assumed to have been sent.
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
