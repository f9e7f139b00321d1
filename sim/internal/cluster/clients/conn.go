package clients

import (
	"slices"

	"ticketing/client/demux"
	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/model/wire03"
	"ticketing/network"
	"ticketing/sim/adapter"
	"ticketing/sim/engine/clock"
	"ticketing/sim/internal/cluster/config"
	"ticketing/sim/internal/cluster/env"
	"ticketing/sim/internal/cluster/frames"
)

// connsMax returns the maximum number of connections per client, including those still dialing or closing. The limit
// detects a client that piles up dials, so it leaves room for one that dials for each call.
func connsMax(p *config.Params) int { return max(256, 4*p.Callers) }

// A connection is the client's end of a connection. It exists from the dial until the client is told that the
// connection has ended. By convention, k is a connection and c is its client's index.
type connection struct {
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
func (k *connection) isFree() bool { return k.id == 0 }

// clear frees the entry but keeps its buffers for reuse.
func (k *connection) clear() {
	*k = connection{outgoing: k.outgoing[:0], cutRequest: k.cutRequest[:0], partialReply: k.partialReply[:0]}
}

// connOf returns client c's connection with the given ID, or nil.
func (cs *Clients) connOf(c int, id trace.ConnID) *connection {
	conns := cs.all[c].conns
	for i := range conns {
		if !conns[i].isFree() && conns[i].id == id {
			return &conns[i]
		}
	}
	return nil
}

// addConn allocates an entry with the given ID for a connection that client c is dialing.
func (cs *Clients) addConn(c int, id trace.ConnID) *connection {
	if id == 0 || cs.connOf(c, id) != nil {
		Breach("the client dials with a connection ID that is 0 or in use")
	}

	k := cs.all[c].freeConn(connsMax(cs.p))
	k.clear()
	k.id = id
	return k
}

// freeConn returns the first free entry in cl.conns, growing the slice if necessary. The caller must clear the entry.
func (cl *client) freeConn(limit int) *connection {
	for i := range cl.conns {
		if cl.conns[i].isFree() {
			return &cl.conns[i]
		}
	}
	if len(cl.conns) == limit {
		Abandon(adapter.PropertyInterface, "too many connections", "the client has more than %d connections", limit)
	}
	// Reslice instead of appending, to reuse any buffers an earlier run left in the spare capacity.
	cl.conns = slices.Grow(cl.conns, 1)[:len(cl.conns)+1]
	return &cl.conns[len(cl.conns)-1]
}

// dial starts a connection attempt for client c. The dial is refused if the address matches no node or the simulated
// network has run out of connections.
func (cs *Clients) dial(c int, e *adapter.Effect) {
	cs.checkSpin(c)
	// Report any bytes lost on earlier connections before dialing. The network records losses by connection index, and
	// this dial may reuse an index, which would attribute the old losses to the new connection.
	cs.env.EmitLostBytes()

	node := int16(trace.None)
	if i := slices.Index(cs.p.Addrs(), e.Addr); i >= 0 {
		node = int16(i % cs.p.Nodes)
	}
	cs.addr = append(cs.addr[:0], e.Addr...)
	v := cs.Begin(trace.DialStarted, c)
	v.Conn, v.Node, v.Word = e.Conn, node, cs.addr
	cs.env.Emit()
	cs.hitDialProbe(c)
	cs.dials++
	cs.env.CountDial()

	k := cs.addConn(c, e.Conn)
	if node == trace.None {
		cs.refuse(c, k)
		return
	}
	conn, ok := cs.env.Net.NextConn()
	if !ok {
		cs.Begin(trace.FaultInjected, c).Conn = e.Conn
		cs.env.Inject(fault.NoConnection)
		cs.refuse(c, k)
		return
	}

	// Record the dialer before dialing, because any fault injected into the dial needs it for the trace event.
	cs.env.SetDialer(conn, frames.Dialer{Client: int16(c), Incarnation: cs.all[c].incarnation, ID: e.Conn})
	k.conn = conn
	cs.servers.Dial(cs.env.ClientHost(c), node, int32(conn))
}

// Dials returns how many times the clients have dialed in this run.
func (cs *Clients) Dials() int { return cs.dials }

// refuse makes a dial fail without involving the network. The client is still in the middle of the step that requested
// the dial and cannot accept input, so it is notified in a later step.
func (cs *Clients) refuse(c int, k *connection) {
	k.refused = true
	cs.armRefusal(c)
}

// armRefusal schedules endRefused for client c within a millisecond, unless it is already scheduled. All of a client's
// refused dials share one event queue slot.
func (cs *Clients) armRefusal(c int) {
	if !cs.env.Armed(env.RefusedDial, c) {
		soon := config.Window{Min: min(cs.p.Net.DelayMin, clock.Millisecond), Max: clock.Millisecond}
		cs.env.Arm(env.RefusedDial, c, soon)
	}
}

// endRefused tells client c that its oldest refused dial has failed. Any other refused dials are reported in later
// steps.
func (cs *Clients) endRefused(c int) {
	var oldest *connection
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

// Deliver passes a network event to the client that dialed the connection. Events can still arrive after the client
// closes the connection, until the network reports EventClosed.
func (cs *Clients) Deliver(e *network.Event) {
	dialer := cs.env.DialerOf(e.Conn)
	c := int(dialer.Client)
	k := cs.connOf(c, dialer.ID)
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
func (cs *Clients) opened(c int, k *connection) {
	k.opened = true
	cs.Begin(trace.ConnOpened, c).Conn = k.id
	cs.env.Emit()
	cs.Step(c, &adapter.Input{Kind: adapter.Opened, Conn: k.id})
}

// close closes one of client c's connections, aborting the dial if necessary. The connection is not freed until the
// client has been told that the connection has ended.
func (cs *Clients) close(c int, e *adapter.Effect) {
	v := cs.Begin(trace.ConnClosed, c)
	v.Conn = e.Conn
	v.Reason = e.Reason
	v.HalfClose = e.HalfClose
	cs.env.Emit()

	k := cs.connOf(c, e.Conn)
	if k == nil || k.closed {
		Breach("the client closes a connection that is not dialing or open")
	}
	k.closed = true
	if k.refused {
		return // The dial never reached the network, and endRefused will clean it up.
	}

	// Count cases where the client times out while a partition is blocking the node's replies.
	node := network.Host(cs.servers.NodeOf(int32(k.conn)))
	if e.Reason == demux.ReasonDeadline.String() && cs.env.Net.Partitioned(node, cs.env.ClientHost(c)) {
		cs.env.Probes.Hit(probeCutOff)
	}
	cs.env.Net.Close(&cs.env.Queue, cs.env.Source, k.conn, network.Dialer)
}

// ended tells client c that connection k has ended. The failed flag indicates that the connection was refused or reset.
// If a write is still in progress, all of its bytes are assumed to have been sent.
func (cs *Clients) ended(c int, k *connection, failed bool) {
	k.ending = true
	if k.writing {
		cs.endWrite(c, k, len(k.outgoing)-k.carried)
	}
	id := k.id
	k.clear()

	v := cs.Begin(trace.ConnEnded, c)
	v.Conn = id
	v.Failed = failed
	cs.env.Emit()
	cs.Step(c, &adapter.Input{Kind: adapter.Ended, Conn: id, Failed: failed})
}
